import SuanpanAdmin
import SuanpanClearingModel
import SuanpanWire
import SuanpanWorkload

/// A Raft term in which a node has led a shard. The nodes' status shows that it has ended, and the load shows when the
/// payers got decisions again. All times are in seconds of the run.
package struct Leadership: Codable, Hashable, Sendable {
    package var shard: ShardID
    package var term: UInt64
    package var leader: NodeID
    /// The nodes that have had a replica of the shard in this term.
    package var replicas: [NodeID]
    /// When the first poll ended that showed it, and when the last one began.
    package var firstSeen: Double
    package var lastSeen: Double
    /// When the first poll ended that showed it no more; `nil` = it has lasted until the end of the run.
    package var missedAt: Double?
    /// `nil` = the leader has not tried to transfer its leadership.
    package var handOver: NodeStatus.HandOver?
    /// For a term that has ended: see `DecisionGap.workedAt`. `nil` = the load does not know it.
    package var workedAt: Double?
    /// The same for the arrival of the leader's last decision.
    package var decidedAt: Double?
    /// When the payers got the first decision of a successor; `nil` = never.
    package var succeededAt: Double?

    package init(shard: ShardID, term: UInt64, leader: NodeID, replicas: [NodeID], firstSeen: Double, lastSeen: Double)
    {
        self.shard = shard
        self.term = term
        self.leader = leader
        self.replicas = replicas
        self.firstSeen = firstSeen
        self.lastSeen = lastSeen
    }
}

/// Follows the leaderships of all shards through the polls of a run.
package struct Leaderships: Sendable {
    private var ofShards: [ShardID: [Leadership]] = [:]

    package init() {}

    /// - Parameter poll: from when the nodes were asked until the last one has responded.
    package mutating func see(_ group: ClusterStatus.Group, during poll: ClosedRange<Double>) {
        var terms = ofShards.removeValue(forKey: group.id) ?? []
        defer { ofShards[group.id] = terms }
        if let handOver = group.handOver, let position = terms.lastIndex(where: { $0.term == handOver.term }) {
            terms[position].handOver = handOver
        }
        if let last = terms.indices.last {
            // A leader that has missed a poll, or has stalled for a moment, may still lead.
            if group.leader == terms[last].leader, group.term == terms[last].term {
                terms[last].replicas += group.replicas.filter { !terms[last].replicas.contains($0) }
                (terms[last].lastSeen, terms[last].missedAt) = (poll.lowerBound, nil)
                return
            }
            terms[last].missedAt = terms[last].missedAt ?? poll.upperBound
        }
        guard let leader = group.leader, group.term > terms.last?.term ?? 0 else { return }
        terms.append(
            Leadership(
                shard: group.id, term: group.term, leader: leader, replicas: group.replicas,
                firstSeen: poll.upperBound, lastSeen: poll.lowerBound))
    }

    /// All leaderships, by shard and then by time. Each one that has ended gets the times of its gap.
    package func timed(by gaps: [DecisionGap]) -> [Leadership] {
        let gaps = Dictionary(grouping: gaps.sorted { $0.end < $1.end }, by: \.shard)
        return ofShards.sorted { $0.key < $1.key }.flatMap { shard, terms in
            var later = (gaps[shard] ?? [])[...]
            return terms.indices.map { position in
                var term = terms[position]
                later = later.drop { $0.end <= term.lastSeen }
                guard term.missedAt != nil else { return term }
                let gap = Self.gap(after: term, before: terms.dropFirst(position + 1).first, among: later)
                (term.workedAt, term.decidedAt, term.succeededAt) = (gap?.workedAt, gap?.begin, gap?.end)
                return term
            }
        }
    }

    /// The gap ends when another node decides. If the same node was elected again, it is the longest gap of that time.
    private static func gap(
        after term: Leadership, before next: Leadership?, among gaps: ArraySlice<DecisionGap>
    ) -> DecisionGap? {
        // Replies of the old leader may still arrive when the nodes have long had a new one.
        let limit = (next?.leader == term.leader ? next?.firstSeen : next?.missedAt) ?? .infinity
        if let change = gaps.prefix(while: { $0.begin <= limit }).first(where: { $0.after != term.leader }) {
            return change
        }
        guard let next else { return nil }
        return gaps.prefix { $0.begin <= next.firstSeen }.max { $0.end - $0.begin < $1.end - $1.begin }
    }
}
