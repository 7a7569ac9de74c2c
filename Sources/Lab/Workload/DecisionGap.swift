import SuanpanClearingModel
import SuanpanText

/// The time between two decisions that the payers have got from a shard. Unlike in an `Outage`, a reservation counts as
/// a decision, so the time that banks take plays no part. All times are in seconds from the end of the warm-up.
package struct DecisionGap: Hashable, Sendable {
    package var shard: ShardID
    /// The nodes that have sent the decision before the gap, and the one after it.
    package var before: NodeID
    package var after: NodeID
    /// When the newest payment was due that the shard had decided before the gap. The shard still worked at that time.
    /// `begin` does not show this, because a reply may be on its way when its sender fails.
    package var workedAt: Double
    package var begin: Double
    package var end: Double

    package init(shard: ShardID, before: NodeID, after: NodeID, workedAt: Double, begin: Double, end: Double) {
        self.shard = shard
        self.before = before
        self.after = after
        self.workedAt = workedAt
        self.begin = begin
        self.end = end
    }
}

/// Finds the gaps in which a shard may have got a new leader. All times are in nanoseconds from the start of the load.
package struct DecisionMeter: Sendable {
    private struct Last {
        var node = NodeID.zero
        var workedAt: UInt64 = 0
        var time: UInt64 = 0
    }

    private typealias Gap = (shard: Int, last: Last, node: NodeID, end: UInt64)

    private var last: [Last]
    /// The gaps after which another node has decided.
    private var changes: [Gap] = []
    /// Each shard's longest other gap. A node can lose its leadership, and be elected again.
    private var longest: [Gap]

    /// - Parameter shards: their number, with the directory.
    package init(shards: Int) {
        last = Array(repeating: Last(), count: shards)
        longest = Array(repeating: (0, Last(), .zero, 0), count: shards)
    }

    /// - Parameter due: when the payment was due to be sent.
    @inline(__always)
    package mutating func decided(in shard: Int, by node: NodeID, due: UInt64, at now: UInt64) {
        let before = last[shard]
        last[shard] = Last(node: node, workedAt: max(before.workedAt, due), time: now)
        if node != before.node {
            changes.append((shard, before, node, now))
        } else if now > before.time + longest[shard].end - longest[shard].last.time {
            longest[shard] = (shard, before, node, now)
        }
    }

    /// Returns the gaps that have ended since the last call: all in which the node has changed, and each shard's
    /// longest other one.
    ///
    /// - Parameter origin: the end of the warm-up.
    package mutating func take(origin: UInt64) -> [DecisionGap] {
        func seconds(_ time: UInt64) -> Double { (Double(time - min(time, origin)) / 1e9).rounded(places: 4) }
        let gaps = changes + longest.filter { $0.end > 0 }
        changes.removeAll(keepingCapacity: true)
        for shard in longest.indices { longest[shard] = (0, Last(), .zero, 0) }
        return gaps.map { gap in
            DecisionGap(
                shard: ShardID(UInt16(gap.shard)), before: gap.last.node, after: gap.node,
                workedAt: seconds(gap.last.workedAt), begin: seconds(gap.last.time), end: seconds(gap.end))
        }
    }
}
