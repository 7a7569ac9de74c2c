import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanTestAccounts

extension Gateway {
    /// Fills the inbox, responds to authorisation requests, runs the FX provider and deletes what is old, until the
    /// task is cancelled.
    package func follow() async {
        async let deleting: Void = deleteOldDays()
        async let providing: Void = FXProvider.run(in: self)
        var running: [(feed: MemberFeed, task: Task<Void, Never>)] = []
        while !Task.isCancelled {
            var wanted = Dictionary(grouping: members) { ObjectIdentifier($0.value.client) }
            running.removeAll { feed, task in
                let isWanted = Set(wanted[ObjectIdentifier(feed.client)]?.map(\.key) ?? []) == feed.participants
                if isWanted { wanted[ObjectIdentifier(feed.client)] = nil } else { task.cancel() }
                return !isWanted
            }
            for group in wanted.values {
                let feed = MemberFeed(group[0].value.client, participants: Set(group.map(\.key)), of: self)
                running.append((feed, Task { await feed.run() }))
            }
            feeds.withLock { $0 = running.map(\.feed) }
            try? await Task.sleep(for: .milliseconds(100))
        }
        for (_, task) in running { task.cancel() }
        for (_, task) in running { await task.value }
        feeds.withLock { $0 = [] }
        _ = await (deleting, providing)
    }

    /// The seconds since the inbox was last known to have all events; 0 while it keeps up.
    package var inboxLag: Double {
        let lag = feeds.withLock { $0 }.map { $0.currentAt.duration(to: .now) / .seconds(1) }.max() ?? 0
        // A quiet feed reports its cursor only once a second.
        return lag < 3 ? 0 : lag
    }

    /// Waits some seconds until the inbox has all events of a member that were decided before this call.
    func awaitInbox(of member: ParticipantID) async throws {
        // The feed of a new member begins a moment after it was added.
        for _ in 0..<10 {
            if let feed = feeds.withLock({ $0.first { $0.participants.contains(member) } }) {
                if try await feed.awaitInbox(for: .seconds(5)) { return }
                break
            }
            try await Task.sleep(for: .milliseconds(100))
        }
        throw Problem(.unavailable, "the gateway still lacks some of your events: send the same request again")
    }

    /// Sends the gateway's own responses to these requests to its members. The members respond to the others.
    func respond(to requests: [PaymentNotification], with client: SuanpanClient) async {
        let members = members
        let views = try? await views(of: requests)
        // An institution that speaks the client protocol has passed no gateway's check.
        let ended = (try? await messages.ended(among: requests.compactMap(\.payment.usedAgreement))) ?? []
        let responses = requests.indices.compactMap { at -> Instruction? in
            let request = requests[at].payment
            // The FX provider responds for its participants. It needs no message.
            if exchange?.participants.contains(request.authoriser ?? .none) == true { return nil }
            if request.usedAgreement.map(ended.contains) == true { return request.rejecting(.agreementMissing) }
            let standsIn = members[request.authoriser ?? .none]?.standsIn == true
            let isCreditWithMessage = request.authorisedBy == .creditor && request.messageDigest != nil
            if standsIn, !isCreditWithMessage {
                return standIn(for: request, usually: request.rejecting(.debitDeclined), with: client)
            }
            // While the store is down, a request times out. Unlike a decline, that lets the sender try again.
            guard let view = views?[at] else { return nil }
            if view.isMessageMissing { return request.rejecting(.debitDeclined) }
            return standsIn ? standIn(for: request, usually: request.accepting, with: client) : nil
        }
        _ = try? await client.submit(responses)
    }

    /// What the stand-in sends at once: its usual response, unless a test account asks for something else.
    private func standIn(for request: Instruction, usually response: Instruction, with client: SuanpanClient)
        -> Instruction
    {
        switch testAccounts?.account(in: request) {
        case nil: return response
        case .declining(let reason): return request.rejecting(reason)
        case .silent: return TestAccount.signOfLife(for: request)
        case .slow:
            Task {
                try? await Task.sleep(for: .milliseconds(TestAccount.slowMilliseconds(for: request)))
                _ = try? await client.submit([response])
            }
            return TestAccount.signOfLife(for: request)
        }
    }

    private func deleteOldDays() async {
        while !Task.isCancelled {
            do {
                // This machine's clock may be wrong, and so may one shard's. So the earliest of all days counts.
                var day = today
                for shard in try await reader.livingShards() {
                    day = min(day, try await reader.openDays(of: shard)?.lowerBound ?? .none)
                }
                let first = day.before(UInt16(MessageStore.keptDays))
                // An event may have the id of the day before.
                try await messages.delete(before: first.before(1))
                try await inbox.delete(before: first)
            } catch {
                if !Task.isCancelled { log.write(.jobFailed, ["job": "retention", "error": "\(error)"]) }
            }
            try? await Task.sleep(for: .seconds(600))
        }
    }
}
