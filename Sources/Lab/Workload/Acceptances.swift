import SuanpanClearingModel

/// When shards accepted payments, as a load has observed it. It is exact to a millisecond.
package struct Acceptances: Sendable {
    /// The payments of one shard whose acceptance the load observed within one millisecond.
    package struct Row: Hashable, Sendable {
        package var shard: ShardID
        package var count: UInt16
        /// Since the beginning of the recording.
        package var millisecond: UInt32
        /// The latest ledger time among these payments.
        package var ledgerTime: WallTime

        package init(shard: ShardID, millisecond: UInt32, count: UInt16, ledgerTime: WallTime) {
            self.shard = shard
            self.count = count
            self.millisecond = millisecond
            self.ledgerTime = ledgerTime
        }
    }

    private let start: MonotonicTime
    private let rows: [ShardID: [Row]]

    /// - Parameters:
    ///   - start: the beginning of the recording.
    ///   - rows: in the order of time, at least those of the same shard.
    package init(start: MonotonicTime, rows: [Row]) {
        self.start = start
        self.rows = Dictionary(grouping: rows) { $0.shard }
    }

    static func milliseconds(from start: MonotonicTime, to time: MonotonicTime) -> UInt32 {
        UInt32(clamping: (time - start).nanoseconds / 1_000_000)
    }

    private func milliseconds(_ time: MonotonicTime) -> UInt32 { Self.milliseconds(from: start, to: time) }

    /// The number of payments that a shard accepted from one moment to the other.
    package func count(of shard: ShardID, from begin: MonotonicTime, to end: MonotonicTime) -> UInt64 {
        let range = milliseconds(begin)..<max(milliseconds(begin), milliseconds(end))
        return (rows[shard] ?? []).reduce(0) { $0 + (range.contains($1.millisecond) ? UInt64($1.count) : 0) }
    }

    /// The number of accepted payments in each hundredth of a second.
    package func hundredths(of shard: ShardID, from begin: MonotonicTime, to end: MonotonicTime) -> [UInt32] {
        let (first, last) = (milliseconds(begin), milliseconds(end))
        var counts = [UInt32](repeating: 0, count: Int(max(first, last) - first) / 10)
        for row in rows[shard] ?? [] where row.millisecond >= first {
            let position = Int(row.millisecond - first) / 10
            if position < counts.count { counts[position] += UInt32(row.count) }
        }
        return counts
    }

    /// When the load observed the first payment that a shard decided after a moment, and accepted. `nil` = of none.
    package func first(of shard: ShardID, decidedAfter time: WallTime) -> MonotonicTime? {
        rows[shard]?.first { $0.ledgerTime > time }.map { start + .milliseconds(UInt64($0.millisecond) + 1) }
    }

    // MARK: - Gaps

    /// How long a shard accepted nothing because of a fault that stopped it at once: the longest gap between
    /// `begin` and the first payment that the shard decided after `time`, and accepted. In milliseconds; `nil` = there
    /// is no such payment.
    ///
    /// Nobody knows exactly when a fault begins. So `begin` is a moment just before, and `time` a moment just after.
    package func gap(of shard: ShardID, from begin: MonotonicTime, toDecisionAfter time: WallTime) -> Double? {
        // If the clock of the old leader was ahead, its last decisions seem to be later than `time`. But the load has
        // received all of them after 100 ms.
        let lastReply = milliseconds(begin) + 100
        return gap(of: shard, from: begin) { $0.ledgerTime > time && $0.millisecond >= lastReply }
    }

    /// The longest gap that begins between the two moments. In milliseconds; `nil` = the shard accepted nothing
    /// more from `end` on.
    package func gap(of shard: ShardID, from begin: MonotonicTime, to end: MonotonicTime) -> Double? {
        let end = milliseconds(end)
        return gap(of: shard, from: begin) { $0.millisecond >= end }
    }

    private func gap(of shard: ShardID, from begin: MonotonicTime, until isLast: (Row) -> Bool) -> Double? {
        var last = milliseconds(begin)
        var longest: UInt32 = 0
        for row in rows[shard] ?? [] where row.millisecond >= last {
            longest = max(longest, row.millisecond - last)
            if isLast(row) { return Double(longest) }
            last = row.millisecond
        }
        return nil
    }

    /// The median of the gaps between the two moments, in milliseconds; 0 if there are none.
    package func usualGap(of shard: ShardID, from begin: MonotonicTime, to end: MonotonicTime) -> Double {
        let range = milliseconds(begin)...max(milliseconds(begin), milliseconds(end))
        let moments = (rows[shard] ?? []).map(\.millisecond).filter { range.contains($0) }
        let gaps = zip(moments, moments.dropFirst()).map { $1 - $0 }.filter { $0 > 0 }.sorted()
        return gaps.isEmpty ? 0 : Double(gaps[gaps.count / 2])
    }
}
