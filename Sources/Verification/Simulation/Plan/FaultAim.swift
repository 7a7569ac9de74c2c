import SuanpanClearingModel

/// What a fault of a scenario targets. Faults without an aim draw this from their seed.
package struct FaultAim: Sendable, CustomStringConvertible {
    /// The world finds the leaders when the fault begins.
    package enum Nodes: Sendable, CustomStringConvertible {
        case these([NodeID])
        case leader(ShardID)
        /// The node that leads the most shards.
        case busiest
        case follower(ShardID)
        /// Any one of the running nodes.
        case random

        package var description: String {
            switch self {
            case .these(let nodes): nodes.map { "node \($0)" }.joined(separator: ", ")
            case .leader(.directory): "the leader of the directory"
            case .leader(let shard): "the leader of shard \(shard)"
            case .busiest: "the busiest leader"
            case .follower(let shard): "a follower of shard \(shard)"
            case .random: "any node"
            }
        }
    }

    /// The other ends of links.
    package enum Peers: Sendable {
        case nodes(Nodes)
        /// All nodes but those at the first end.
        case others
        /// All nodes but the two neighbours in the order of the numbers.
        case distant
        case clients
    }

    package var nodes: Nodes
    /// Only faults of links have peers.
    package var peers: Peers?
    /// Only what goes from `nodes` to `peers` is hit.
    package var isOneWay = false
    /// By how much a clock is ahead, a message is late, or a sync takes longer.
    package var microseconds: Int64 = 0
    /// Whether replicas move to the nodes that are added.
    package var rebalances = true

    package init(_ nodes: Nodes, peers: Peers? = nil, isOneWay: Bool = false, microseconds: Int64 = 0) {
        self.nodes = nodes
        self.peers = peers
        self.isOneWay = isOneWay
        self.microseconds = microseconds
    }

    package var description: String {
        switch peers {
        case nil: "\(nodes)"
        case .others?: "\(nodes) and the others"
        case .distant?: "distant nodes"
        case .clients?: "\(nodes) and the clients"
        case .nodes(let others)?: "\(nodes) \(isOneWay ? "to" : "and") \(others)"
        }
    }
}
