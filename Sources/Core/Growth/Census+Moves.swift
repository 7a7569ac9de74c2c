import SuanpanClearingModel
import SuanpanWire

/// A replica that goes from one node to another.
package struct Move: Hashable, Sendable {
    package var shard: ShardID
    /// `nil` = the shard has a voter too few, as after a lost disk.
    package var from: NodeID?
    package var to: NodeID
    /// An estimate of what has to be copied.
    package var bytes: UInt64
}

/// A move that the map wants, and that is not finished.
package struct MoveProgress: Hashable, Sendable {
    package var move: Move
    /// The part of the move that is done, from 0 to 1.
    package var share: Double
    /// Why the move makes no progress; `nil` = nothing blocks it.
    package var blocker: String?
}

extension Census {
    package func report(of node: NodeID) -> NodeReport? { reports.first { $0.replica.node == node } }

    /// The leader of a shard, with the highest term if several nodes claim it.
    package func leader(of shard: ShardID) -> (node: NodeReport, replica: ReplicaReport)? {
        let leaders = reports.compactMap { node in node[shard].flatMap { $0.leadsIn == nil ? nil : (node, $0) } }
        return leaders.max { $0.1.leadsIn ?? .zero < $1.1.leadsIn ?? .zero }
    }

    /// The wanted nodes that do not vote on their present disk. Empty if the shard has no leader.
    package func awaited(_ shard: ShardID) -> [NodeID] {
        guard let voters = leader(of: shard)?.replica.voters else { return [] }
        return map.wanted(shard).filter { node in
            guard let voter = voters.first(where: { $0.node == node }) else { return true }
            return voter != report(of: node)?.replica ?? voter
        }
    }

    /// Whether the shard has a leader, and its members are the voters that the map wants.
    package func isSettled(_ shard: ShardID) -> Bool {
        guard let leader = leader(of: shard)?.replica else { return false }
        return awaited(shard).isEmpty && leader.others.isEmpty && leader.voters.count == map.wanted(shard).count
    }

    /// Whether all shards are settled, and no decommission or rebalance is under way.
    package var isAtRest: Bool {
        map.leaving.isEmpty && !map.wantsRebalance && map.topology.placements.allSatisfy { isSettled($0.shard) }
    }

    /// The moves that are under way, in the order of shards.
    package var moves: [MoveProgress] {
        map.topology.placements.flatMap { placement -> [MoveProgress] in
            guard let leader = leader(of: placement.shard)?.replica else { return [] }
            var unwanted = leader.voters.map(\.node).filter { !placement.nodes.contains($0) }[...]
            return awaited(placement.shard).map { node in
                let move = Move(shard: placement.shard, from: unwanted.popFirst(), to: node, bytes: leader.diskBytes)
                let copy = report(of: node)?[placement.shard]
                let entries = Double(copy?.applied.rawValue ?? 0) - Double(copy?.missingEntries ?? 0)
                return MoveProgress(
                    move: move, share: min(1, max(0, entries) / Double(max(1, leader.applied.rawValue))),
                    blocker: blocker(of: node, leader))
            }
        }
    }

    private func blocker(of node: NodeID, _ leader: ReplicaReport) -> String? {
        guard let report = report(of: node) else { return "node \(node) is not connected" }
        let hasLaterMember = (leader.voters + leader.others).contains { $0.node == node && $0 > report.replica }
        let isReplaced = hasLaterMember || map.isReplaced(report.replica)
        return isReplaced ? "node \(node) runs on a disk that was replaced: move its data directory away" : nil
    }
}
