import AsyncAlgorithms
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire
import SuanpanWorkspace

extension SuanpanClient {
    /// A search ends when so few records are left, because to read them costs about as much as one more step.
    private static let searchResolution: UInt64 = 16_384

    /// Replays the notifications of shards, from the oldest payment that they keep to where their logs end now. That
    /// takes seconds for millions of payments, so look up a single one with `payment`.
    ///
    /// - Parameters:
    ///   - participant: whose payments to receive; `none` = all that the certificate may see.
    ///   - window: most payments of earlier windows are left out.
    ///   - isComplete: whether nothing more is wanted; `nil` = everything is wanted.
    /// - Returns: `isExpired` says that payments may be missing, because the cluster no longer keeps their day. Later
    ///   payments follow from `cursor` on.
    /// - Throws: `Failure` if a shard has no leader, or `CancellationError`.
    package func pastPayments<Collected>(
        of participant: ParticipantID, _ filter: FeedFilter, from shards: [ShardID], since window: WindowID? = nil,
        into start: Collected, until isComplete: ((Collected) -> Bool)? = nil,
        _ collect: (inout Collected, [PaymentNotification]) -> Void
    ) async throws -> (collected: Collected, isExpired: Bool, cursor: FeedCursor) {
        var collected = start
        var isExpired = false
        var cursor = FeedCursor.now(of: topology)
        for shard in shards { cursor[shard] = .zero }
        if isComplete?(collected) == true { return (collected, isExpired, cursor) }

        // The first batch of a subscription from now on says where the shard's log ends.
        var ends: [ShardID: Ordinal] = [:]
        try await read(events(of: participant, filter: filter), from: shards) { batch in
            if let batch, ends[batch.shard] == nil {
                ends[batch.shard] = batch.cursor[batch.shard]
                cursor.set(batch.shard, to: cursor[batch.shard], in: batch.cursor.epochID(of: batch.shard))
            }
            return shards.allSatisfy { ends[$0] != nil }
        }
        if let window { cursor = try await search(window, from: cursor, to: ends, in: shards) }
        var grace: ContinuousClock.Instant?
        try await read(events(of: participant, filter: filter, from: cursor), from: shards) { batch in
            guard let batch else {
                let all = shards.reduce(0) { $0 + ends[$1]!.rawValue }
                let read = shards.reduce(0) { $0 + min(ends[$1]!, cursor[$1]).rawValue }
                Terminal.note("reading the payments that the cluster keeps: \(read * 100 / max(all, 1))%")
                return false
            }
            guard !shards.contains(batch.shard) || batch.cursor.epoch(of: batch.shard) == cursor.epoch(of: batch.shard)
            else { throw Failure(.unavailable, "the cluster was recovered from a loss meanwhile: repeat the command") }
            collect(&collected, batch.events)
            isExpired = isExpired || batch.mayHaveGaps
            cursor = batch.cursor
            let isAtEnd = shards.allSatisfy { cursor[$0] >= ends[$0]! }
            guard let isComplete else { return isAtEnd }
            // The replica that has reported where its log ends may lag a little.
            if isAtEnd, grace == nil { grace = .now + .seconds(3) }
            return isComplete(collected) || grace.map { $0 < .now } == true
        }
        return (collected, isExpired, cursor)
    }

    /// Returns a cursor shortly before the payments of a window. It is a binary search of all shards at once: in a log,
    /// the windows of accepted payments never decrease.
    private func search(
        _ window: WindowID, from start: FeedCursor, to ends: [ShardID: Ordinal], in shards: [ShardID]
    ) async throws -> FeedCursor {
        var low: FeedCursor = start
        var high: [ShardID: Ordinal] = ends
        while true {
            var open: [ShardID] = shards.filter { high[$0]!.rawValue > low[$0].rawValue + Self.searchResolution }
            if open.isEmpty { return low }
            var middle: FeedCursor = start
            for shard in shards { middle[shard] = Subscribe.now }
            for shard in open { middle[shard] = Ordinal((low[shard].rawValue + high[shard]!.rawValue) / 2) }
            try await read(events(filter: .debits, from: middle), from: open) { batch in
                guard let batch, open.contains(batch.shard) else { return false }
                let shard: ShardID = batch.shard
                let first: PaymentNotification? = batch.events.first {
                    $0.decision.outcome == .accepted && $0.payment.kind?.isPayment == true
                }
                guard first != nil || batch.cursor[shard] >= high[shard]! else { return false }
                if let first, first.decision.window < window {
                    low[shard] = middle[shard]
                } else {
                    high[shard] = middle[shard]
                }
                open.removeAll { $0 == shard }
                return open.isEmpty
            }
        }
    }

    /// Passes each batch to `isDone`, and `nil` every three seconds, until it returns `true`.
    private func read(
        _ stream: EventStream, from shards: [ShardID],
        until isDone: (EventBatch?) throws -> Bool
    ) async throws {
        // A node that serves a subscription sends a batch every second.
        var silent = Set(shards)
        let ticks = AsyncTimerSequence(interval: .seconds(3), clock: .continuous).map { _ in EventBatch?.none }
        for try await batch in merge(stream.map { Optional($0) }, ticks) {
            if let batch {
                silent.remove(batch.shard)
            } else {
                let statuses = silent.isEmpty ? [] : try await windowStatuses()
                let leaderless = statuses.filter { $0.reply == nil && silent.contains($0.shard) }.map(\.shard)
                guard leaderless.isEmpty else {
                    throw Failure.unavailable("no leader in \(leaderless.named)")
                }
                silent = Set(shards)
            }
            if try isDone(batch) { return }
        }
        throw CancellationError()
    }
}
