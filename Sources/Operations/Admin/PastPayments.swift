import AsyncAlgorithms
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire
import SuanpanWorkspace

/// Where a replay of notifications begins. It may begin somewhat earlier.
package enum ReplayStart: Sendable {
    /// The oldest payment that the shards keep.
    case oldest
    case window(WindowID)
    /// So many records before the end of each log.
    case lastRecords(UInt64)
    /// So much ledger time before the last payments of each log.
    case last(Duration)
}

extension SuanpanClient {
    /// A search ends when so few records are left, because to read them costs about as much as one more step.
    private static let searchResolution: UInt64 = 16_384

    /// Replays the notifications of shards, from `since` to where their logs end now. That takes seconds for millions
    /// of payments, so look up a single one with `payment`.
    ///
    /// - Parameters:
    ///   - participant: whose payments to receive; `none` = all that the certificate may see.
    ///   - isComplete: whether nothing more is wanted; `nil` = everything is wanted.
    /// - Returns: `isExpired` says that payments may be missing, because the cluster no longer keeps their day. Later
    ///   payments follow from `cursor` on.
    /// - Throws: `Failure` if a shard has no leader, or `CancellationError`.
    package func pastPayments<Collected>(
        of participant: ParticipantID, _ filter: FeedFilter, from shards: [ShardID], since: ReplayStart,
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
        cursor = try await seek(since, from: cursor, to: ends, in: shards)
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

    private func seek(
        _ target: ReplayStart, from start: FeedCursor, to ends: [ShardID: Ordinal], in shards: [ShardID]
    ) async throws -> FeedCursor {
        func last(_ count: UInt64) -> FeedCursor {
            var cursor: FeedCursor = start
            for shard in shards { cursor[shard] = Ordinal(ends[shard]!.rawValue - min(ends[shard]!.rawValue, count)) }
            return cursor
        }
        switch target {
        case .oldest: return start
        case .window(let window): return try await search(from: start, to: ends, in: shards) { $0.window < window }
        case .lastRecords(let count): return last(count)
        case .last(let duration):
            let recent: [ShardID: Decision] = try await probe(last(Self.searchResolution), to: ends, in: shards)
            return try await search(from: start, to: ends, in: shards) { decision in
                guard let time = recent[decision.shard]?.ledgerTime else { return false }
                return .microseconds(decision.ledgerTime.rawValue) + duration < .microseconds(time.rawValue)
            }
        }
    }

    /// A binary search of all shards at once, for a cursor shortly before the first payment that is not too early.
    /// In a log, the windows and times of accepted payments never decrease.
    private func search(
        from start: FeedCursor, to ends: [ShardID: Ordinal], in shards: [ShardID], isTooEarly: (Decision) -> Bool
    ) async throws -> FeedCursor {
        var low: FeedCursor = start
        var high: [ShardID: Ordinal] = ends
        while true {
            let open: [ShardID] = shards.filter { high[$0]!.rawValue > low[$0].rawValue + Self.searchResolution }
            if open.isEmpty { return low }
            var middle: FeedCursor = start
            for shard in shards { middle[shard] = Subscribe.now }
            for shard in open { middle[shard] = Ordinal((low[shard].rawValue + high[shard]!.rawValue) / 2) }
            let firsts: [ShardID: Decision] = try await probe(middle, to: high, in: open)
            for shard in open {
                if firsts[shard].map(isTooEarly) == true {
                    low[shard] = middle[shard]
                } else {
                    high[shard] = middle[shard]
                }
            }
        }
    }

    /// The decision of each shard's first accepted payment from a cursor on. The search gives up at `ends`.
    private func probe(
        _ cursor: FeedCursor, to ends: [ShardID: Ordinal], in shards: [ShardID]
    ) async throws -> [ShardID: Decision] {
        var firsts: [ShardID: Decision] = [:]
        var open: Set<ShardID> = Set(shards)
        try await read(events(filter: .debits, from: cursor), from: shards) { batch in
            guard let batch, open.contains(batch.shard) else { return false }
            let shard: ShardID = batch.shard
            firsts[shard] =
                batch.events.first { $0.decision.outcome == .accepted && $0.payment.kind?.isPayment == true }?.decision
            if firsts[shard] != nil || batch.cursor[shard] >= ends[shard]! { open.remove(shard) }
            return open.isEmpty
        }
        return firsts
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
