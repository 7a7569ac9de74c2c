import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayStore
import SuanpanSQL
import SuanpanWire
import Synchronization

/// Follows the cluster for the members of one certificate.
///
/// ```
///  authorisation requests, from now on ──▶ polls, stand-in         never waits for the inbox
///  all events, from the newest cursor  ──▶ agreements, inbox
///  all events, from the oldest cursor  ──▶ agreements, inbox       only until new members have their history
/// ```
final class MemberFeed: Sendable {
    /// What the subscription to authorisation requests knows of a shard. It has no backlog, so it sees the log's end.
    private struct Head {
        let first: Ordinal
        let epoch: EpochID
        var next: Ordinal
        var heardAt: ContinuousClock.Instant
    }

    /// The inbox has entered a shard's new epoch, so its subscriptions begin again.
    private struct NewEpoch: Error {}

    private struct State {
        var heads: [ShardID: Head] = [:]
        /// How far the subscription from the newest cursor has come.
        var front: [Ordinal] = []
        var currentAt = ContinuousClock.now
        /// The last error of each job, so that the log has it once.
        var errors: [String: String] = [:]
    }

    let client: SuanpanClient
    let participants: Set<ParticipantID>
    private let owner: Feeds
    private let state = Mutex(State())

    init(_ client: SuanpanClient, participants: Set<ParticipantID>, of owner: Feeds) {
        self.client = client
        self.participants = participants
        self.owner = owner
    }

    /// The inbox has all that was decided before this time.
    var currentAt: ContinuousClock.Instant { state.withLock { $0.currentAt } }

    /// Waits until the inbox has all that was decided before this call. Returns whether that came in time.
    func awaitInbox(for time: Duration) async throws -> Bool {
        let start = ContinuousClock.now
        // The feed may come from a follower, which is less than 400 ms behind its leader.
        while currentAt <= start + .milliseconds(500) {
            guard .now < start + time else { return false }
            try await Task.sleep(for: .milliseconds(50))
        }
        return true
    }

    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.repeating("authorisations", every: .seconds(1), self.watchRequests) }
            group.addTask { await self.repeating("inbox", every: .milliseconds(500), self.fillInbox) }
            group.addTask { await self.repeating("reports", every: .seconds(5), self.keepReports) }
            group.addTask { await self.recoverRequests() }
        }
    }

    private func repeating(_ job: String, every pause: Duration, _ work: () async throws -> Void) async {
        while !Task.isCancelled {
            do {
                try await work()
            } catch {
                let text = "\(error)"
                if !Task.isCancelled, state.withLock({ $0.errors.updateValue(text, forKey: job) }) != text {
                    owner.log.write(.jobFailed, ["job": "\(job)", "error": "\(text)"])
                }
            }
            try? await Task.sleep(for: pause)
        }
    }

    // MARK: - Authorisation requests

    private func watchRequests() async throws {
        defer { state.withLock { $0.heads = [:] } }
        for try await batch in client.events(filter: .authorisations) {
            let next = batch.cursor[batch.shard]
            state.withLock {
                // After a loss the cursor goes back.
                let first = min($0.heads[batch.shard]?.first ?? next, next)
                $0.heads[batch.shard] = Head(
                    first: first, epoch: batch.cursor.epochID(of: batch.shard), next: next, heardAt: .now)
            }
            respond(to: batch.events)
        }
    }

    /// An inbox that cannot be read is reported by the job that fills it.
    private func recoverRequests() async {
        for party in participants {
            while !Task.isCancelled, (try? await owner.authorisations.recoverRequests(to: party, with: client)) == nil {
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// Shows the requests to polls, declines those whose message is missing, and stands in. Every gateway does:
    /// responses are idempotent.
    private func respond(to lines: [PaymentNotification]) {
        owner.authorisations.open.note(lines, for: participants)
        let requests = lines.filter {
            $0.decision.outcome == .reserved && participants.contains($0.payment.authoriser ?? .none)
        }
        // The messages of one sender must not make the requests of another time out.
        for (sender, own) in Dictionary(grouping: requests, by: \.payment.id.instructing) {
            Tenant.$current.withValue(UInt64(sender.rawValue)) {
                for part in own.parts(of: 100) {
                    // The timeouts of store and client end this task.
                    Task { await owner.authorisations.respondForMembers(to: Array(part), with: client) }
                }
            }
        }
    }

    // MARK: - The inbox

    private func fillInbox() async throws {
        while true {
            let start = try await owner.inbox.coverage(of: participants)
            guard await owner.inbox.halt == nil else { return }
            state.withLock { $0.front = start.newest }
            do {
                try await withThrowingDiscardingTaskGroup { group in
                    group.addTask { try await self.copy(for: self.participants, isFront: true, start) }
                    if !start.behind.isEmpty {
                        group.addTask { try await self.copy(for: start.behind, isFront: false, start) }
                    }
                    group.addTask { try await self.watchLag() }
                }
            } catch is NewEpoch {
            } catch ClientError.refused(let refusal) where refusal.code == .cursorAhead {
                try await owner.inbox.beginHalt(in: start.epochs.max()?.number ?? .zero)
                throw ClientError.refused(refusal)
            }
        }
    }

    private func copy(for members: Set<ParticipantID>, isFront: Bool, _ start: Inbox.Coverage) async throws {
        var cursor = FeedCursor.start(of: client.topology)
        for (at, shard) in client.clearingShards.enumerated() {
            cursor.set(shard, to: isFront ? start.newest[at] : start.oldest[at], in: start.epochs[at])
        }
        var quotas: [ShardID: NoticeQuota] = [:]
        for try await batch in client.events(filter: .all, from: cursor) {
            let epoch = batch.cursor.epochID(of: batch.shard)
            guard epoch == cursor.epochID(of: batch.shard) else {
                try await owner.inbox.enter(epoch, of: batch.shard, for: participants, forks: client.fork)
                throw NewEpoch()
            }
            let ordinals = cursor[batch.shard]..<batch.cursor[batch.shard]
            cursor = batch.cursor
            let watchedFrom = state.withLock { state in
                if isFront { state.front[Int(batch.shard.rawValue) - 1] = ordinals.upperBound }
                return state.heads[batch.shard]?.first
            }
            // These requests came before the other subscription began. A backlog has only those that are still open.
            if ordinals.lowerBound < watchedFrom ?? ordinals.upperBound {
                respond(to: batch.events)
            } else {
                // Only this subscription tells of approvals, which may have gone through another gateway.
                owner.authorisations.open.note(batch.events, for: [])
            }
            let gapsThrough =
                batch.mayHaveGaps ? try await client.openDays(of: batch.shard)?.upperBound ?? owner.today : nil
            // The inbox has the cursor. So a gateway that dies between these two writes gets the batch again.
            try await keepAgreements(in: batch.events)
            var quota = quotas.removeValue(forKey: batch.shard) ?? NoticeQuota()
            let lines = await owner.admitted(batch.events, within: &quota)
            quotas[batch.shard] = quota
            try await owner.inbox.add(
                Inbox.Batch(
                    for: members, shard: batch.shard, ordinals: ordinals, lines: lines,
                    gapsThrough: gapsThrough, epoch: epoch), generation: start.generation)
            if batch.mayHaveGaps { try? await noteWholeWindows() }
            if isFront { continue }
            let reached = try await owner.inbox.coverage(of: members).oldest
            if zip(reached, state.withLock { $0.front }).allSatisfy(>=) { return }
        }
        throw CancellationError()
    }

    /// The sooner this follows a gap, the fewer statements are refused.
    private func noteWholeWindows() async throws {
        try await owner.inbox.noteWholeWindows(of: participants) { [client] shard in
            let firstOpen = try await client.openDays(of: shard)?.lowerBound ?? .none
            let now = try await client.send(WindowRequest())
            // The last day that the shard may have forgotten had closed when the third day after it began.
            let forgotten = firstOpen.before(UInt16(client.topology.retainedDays) + 1)
            let end = client.topology.calendar.start(
                of: BusinessDay(forgotten.rawValue + UInt16(Limits.maximumOpenDays)))
            return firstOpen != .none && now.cutOffAt >= end ? now.windows.open : now.windows.open.next
        }
    }

    /// Stores the signings and ends of the members' agreements, but no end of an agreement that nobody has signed.
    private func keepAgreements(in lines: [PaymentNotification]) async throws {
        let signings = lines.filter { line in
            line.signedAgreement.map { !participants.isDisjoint(with: [$0.bank, $0.institution]) } == true
        }
        let ends = lines.compactMap { line in line.payment.endedAgreement.map { (id: $0, line: line) } }
        if signings.isEmpty, ends.isEmpty { return }
        let stored = try await owner.messages.signings(of: ends.map(\.id)).keys
        var kept = signings + ends.filter { stored.contains($0.id) }.map(\.line)
        // The signing may still be on its way from another shard. If that shard does not reply, the end counts.
        for part in ends.filter({ !stored.contains($0.id) }).parts(of: 100) {
            let replies = await client.send(all: part.map { FetchRequest($0.line.payment.relatedID) })
            for (end, reply) in zip(part, replies) {
                if case .success(let found) = reply,
                    found.payment.flatMap({ PaymentNotification(found.decision, $0).signedAgreement }) != end.id
                {
                    continue
                }
                kept.append(end.line)
            }
        }
        try await owner.messages.keepAgreements(in: kept)
    }

    /// Notes where the logs end, and waits until the inbox has come so far.
    private func watchLag() async throws {
        var goal: [Head] = []
        while true {
            if goal.isEmpty {
                goal = state.withLock { state in client.clearingShards.compactMap { state.heads[$0] } }
            }
            let reached = try await owner.inbox.coverage(of: participants)
            if goal.map(\.epoch) != reached.epochs {
                goal = []
            } else if zip(reached.oldest, goal.map(\.next)).allSatisfy(>=) {
                state.withLock {
                    $0.currentAt = goal.map(\.heardAt).min() ?? .now
                    $0.errors["inbox"] = nil
                }
                goal = []
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// Copies closed reports to the inbox, so that statements can be checked as long as their events stay. A kept
    /// report also says that the inbox has followed the cluster past its window.
    private func keepReports() async throws {
        try await noteWholeWindows()
        var missing: [(shard: ShardID, members: [ParticipantID], windows: Range<UInt32>)] = []
        for (shard, members) in Dictionary(grouping: participants, by: client.topology.slots.home) {
            let closed = try await client.report(of: shard, window: .zero).closed.rawValue
            let kept = try await owner.inbox.lastReport(of: members).rawValue
            if kept < closed { missing.append((shard, members, kept..<closed)) }
        }
        guard !missing.isEmpty, try await awaitInbox(for: .seconds(600)) else { return }
        for (shard, members, windows) in missing {
            for window in windows.suffix(Limits.keptReports).map({ WindowID($0 + 1) }) {
                let report = try await client.report(of: shard, window: window)
                if report.result != .found { continue }
                let rows = members.map(report.rows(of:))
                guard try await owner.inbox.keep(rows, of: window, in: report.epoch, on: owner.today) else { break }
            }
        }
    }
}
