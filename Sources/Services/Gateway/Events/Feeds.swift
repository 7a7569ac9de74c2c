import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import Synchronization

/// Keeps a ``MemberFeed`` for each of the gateway's certificates, and deletes what they have brought when it is old.
final class Feeds: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let authorisations: Authorisations
    private let feeds = Mutex<[MemberFeed]>([])

    init(context: GatewayContext, lookups: Lookups, authorisations: Authorisations) {
        self.context = context
        self.lookups = lookups
        self.authorisations = authorisations
    }

    /// Runs until the task is cancelled.
    func follow() async {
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
    }

    /// The seconds since the inbox was last known to have all events; 0 while it keeps up.
    var inboxLag: Double {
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

    /// The lines of one shard that go into the inbox. While the store is down, all do.
    ///
    /// If the store lacks the message of a notice, it has lost it, or the sender has gone round the gateway's quota.
    /// Nobody can tell which, so such notices are delivered within a quota of their own.
    func admitted(_ lines: [PaymentNotification], within quota: inout NoticeQuota) async -> [PaymentNotification] {
        let notices = lines.filter { $0.payment.kind == .notice }
        guard !notices.isEmpty, let views = try? await lookups.views(of: notices) else { return lines }
        var dropped: Set<TransactionID> = []
        for (line, view) in zip(notices, views) where view.message == nil {
            if NoticeView(view)?.status == .sent, quota.take(logged: line) { continue }
            dropped.insert(line.payment.id)
        }
        return lines.filter { !dropped.contains($0.payment.id) }
    }

    /// Runs until the task is cancelled.
    func deleteOldDays() async {
        while !Task.isCancelled {
            do {
                // This machine's clock may be wrong, and so may one shard's. So the earliest of all days counts.
                var day = today
                for shard in try await reader.livingShards() {
                    day = min(day, try await openDays(of: shard)?.lowerBound ?? .none)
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
