import ClearingModel

/// What a fault of a scenario targets. Faults without an aim draw this from their seed.
public struct FaultAim: Sendable, CustomStringConvertible {
    /// The world finds the leaders when the fault begins.
    public enum Nodes: Sendable, CustomStringConvertible {
        case these([NodeID])
        case leader(ShardID)
        /// The node that leads the most shards.
        case busiest

        public var description: String {
            switch self {
            case .these(let nodes): nodes.map { "node \($0)" }.joined(separator: ", ")
            case .leader(.directory): "the leader of the directory"
            case .leader(let shard): "the leader of shard \(shard)"
            case .busiest: "the busiest leader"
            }
        }
    }

    /// The other ends of links.
    public enum Peers: Sendable {
        case nodes(Nodes)
        /// All nodes but those at the first end.
        case others
        /// All nodes but the two neighbours in the order of the numbers.
        case distant
        case clients
    }

    public var nodes: Nodes
    /// Only faults of links have peers.
    public var peers: Peers?
    /// Only what goes from `nodes` to `peers` is hit.
    public var isOneWay = false
    /// By how much a clock is ahead, a message is late, or a sync takes longer.
    public var microseconds: Int64 = 0

    public init(_ nodes: Nodes, peers: Peers? = nil, isOneWay: Bool = false, microseconds: Int64 = 0) {
        self.nodes = nodes
        self.peers = peers
        self.isOneWay = isOneWay
        self.microseconds = microseconds
    }

    public var description: String {
        switch peers {
        case nil: "\(nodes)"
        case .others?: "\(nodes) and the others"
        case .distant?: "distant nodes"
        case .clients?: "\(nodes) and the clients"
        case .nodes(let others)?: "\(nodes) \(isOneWay ? "to" : "and") \(others)"
        }
    }
}
