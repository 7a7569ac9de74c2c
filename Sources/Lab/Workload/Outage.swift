import HeapModule
import SuanpanClearingModel
import SuanpanText

/// A time in which payments were offered to a shard, and it served none, whether they waited or were refused.
package struct Outage: Codable, Hashable, Sendable {
    package var shard: ShardID
    /// In seconds from the end of the warm-up.
    package var begin: Double
    package var end: Double
    /// `false` = the shard still served nothing at `end`, when the load last looked.
    package var isOver: Bool

    package init(shard: ShardID, begin: Double, end: Double, isOver: Bool = true) {
        self.shard = shard
        self.begin = begin
        self.end = end
        self.isOver = isOver
    }

    package var seconds: Double { (end - begin).rounded(places: 4) }

    package func overlaps(_ time: ClosedRange<Double>) -> Bool { begin <= time.upperBound && end > time.lowerBound }
}

/// Measures the outages of every shard from what happens to its payments. It knows nothing of faults or leaders.
///
/// All times are in nanoseconds from the start of the load.
package struct OutageMeter: Sendable {
    private struct Shard {
        /// The payments that were offered and have not ended, without those `atBanks`.
        var open = 0
        /// For each payment that waits for its bank's own response time, when that is over.
        var atBanks: Heap<UInt64> = []
        /// Since when the shard has owed a payment and served none.
        var owingSince: UInt64?
        /// When the last payment ended without being served.
        var failedAt: UInt64 = 0
        /// The longest outage that has ended since the last call of `take`.
        var longest: (begin: UInt64, end: UInt64) = (0, 0)
    }

    /// If nothing is offered for this long after a payment has failed, the outage has ended with that payment.
    private static let idle: UInt64 = 1_000_000_000

    private var shards: [Shard]
    /// Outages count from the end of the warm-up, and only if they begin while the load still offers payments.
    package var measured: Range<UInt64> = 0..<UInt64.max

    /// - Parameter shards: their number, with the directory.
    package init(shards: Int) { self.shards = Array(repeating: Shard(), count: shards) }

    @inline(__always)
    package mutating func offered(to shard: Int, at now: UInt64) {
        takeFromBanks(shard, at: now)
        owe(shard, at: now)
    }

    @inline(__always)
    private mutating func owe(_ shard: Int, at now: UInt64) {
        if shards[shard].open == 0 {
            endIfIdle(shard, at: now)
            shards[shard].owingSince = shards[shard].owingSince ?? now
        }
        shards[shard].open += 1
    }

    @inline(__always)
    package mutating func ended(in shard: Int, isServed: Bool, at now: UInt64) {
        close(in: shard, at: now)
        if isServed { endOutage(of: shard, at: now) } else { shards[shard].failedAt = now }
    }

    /// An open payment does not count after all, because a fault has touched its bank.
    package mutating func withdraw(from shard: Int, at now: UInt64) {
        close(in: shard, at: now)
        if shards[shard].open == 0 { endOutage(of: shard, at: now) }
    }

    /// An open payment is reserved, and its bank responds at `time`. Until then the shard does not owe it. Otherwise a
    /// slow bank on a quiet shard would look like an outage.
    package mutating func awaitBank(in shard: Int, until time: UInt64, at now: UInt64) {
        withdraw(from: shard, at: now)
        shards[shard].atBanks.insert(time)
    }

    @inline(__always)
    private mutating func takeFromBanks(_ shard: Int, at now: UInt64) {
        while shards[shard].atBanks.min ?? .max <= now { owe(shard, at: shards[shard].atBanks.removeMin()) }
    }

    /// A payment may end before its bank's time is over.
    @inline(__always)
    private mutating func close(in shard: Int, at now: UInt64) {
        takeFromBanks(shard, at: now)
        if shards[shard].open > 0 { shards[shard].open -= 1 } else { _ = shards[shard].atBanks.popMin() }
    }

    /// The load offers nothing now. So the outage of a shard without an open payment has ended with its last one.
    package mutating func pause() {
        for shard in shards.indices where shards[shard].open == 0 { endOutage(of: shard, at: shards[shard].failedAt) }
    }

    /// For each shard, the longest outage that has ended since the last call, and the one that lasts.
    package mutating func take(at now: UInt64) -> [Outage] {
        var outages: [Outage] = []
        for shard in shards.indices {
            takeFromBanks(shard, at: now)
            endIfIdle(shard, at: now)
            let longest = shards[shard].longest
            let since = shards[shard].owingSince ?? now
            shards[shard].longest = (0, 0)
            for (begin, end, isOver) in [(longest.begin, longest.end, true), (since, now, false)]
            where (begin..<end).overlaps(measured) {
                outages.append(
                    Outage(shard: ShardID(UInt16(shard)), begin: seconds(begin), end: seconds(end), isOver: isOver))
            }
        }
        return outages
    }

    private func seconds(_ time: UInt64) -> Double {
        (Double(time - min(time, measured.lowerBound)) / 1e9).rounded(places: 4)
    }

    private mutating func endIfIdle(_ shard: Int, at now: UInt64) {
        let failedAt = shards[shard].failedAt
        if shards[shard].open == 0, now > failedAt + Self.idle { endOutage(of: shard, at: failedAt) }
    }

    @inline(__always)
    private mutating func endOutage(of shard: Int, at now: UInt64) {
        let longest = shards[shard].longest
        if let since = shards[shard].owingSince, since < measured.upperBound, now > since + longest.end - longest.begin
        {
            shards[shard].longest = (since, now)
        }
        shards[shard].owingSince = shards[shard].open > 0 ? now : nil
    }
}
