import SuanpanClearingModel

extension Fault {
    /// The same fault with the numbers of its nodes, so that it hits the same nodes when it is repeated.
    ///
    /// - Parameter numbers: the nodes that a target means now.
    package func fixed(_ numbers: (Target) throws -> [UInt32]) throws -> Fault {
        try replacingTargets { target in
            let nodes = try numbers(target).map { NodeID($0) }
            return nodes.count == 1 ? .node(nodes[0]) : .list(nodes)
        }
    }

    /// The nodes that a fixed fault names, each once.
    ///
    /// - Parameter all: the nodes of the cluster.
    package func fixedNodes(of all: [UInt32]) -> [UInt32] {
        switch scope {
        case .nodes(let target), .links(.around(let target)), .links(.clients(let target)):
            all.filter(target.numbers.contains)
        case .links(.between(let one, let other, _)): all.filter((one.numbers + other.numbers).contains)
        case .links(.ring): all
        case .participant, .cluster: []
        }
    }

    /// Whether a fixed fault can affect the payments of a shard: it hits the leader, or a link from the leader to
    /// another replica. Every shard has to do with banks, and any shard may move.
    ///
    /// - Parameters:
    ///   - replicas: the nodes with a replica of the shard.
    ///   - all: the nodes of the cluster.
    package func affects(leader: UInt32, replicas: [UInt32], of all: [UInt32]) -> Bool {
        if kind.part == .map { return true }
        return switch scope {
        case .nodes(let target), .links(.clients(let target)): target.numbers.contains(leader)
        case .links(let links): replicas.contains { $0 != leader && links.hits(leader, $0, of: all) }
        case .participant, .cluster: true
        }
    }
}

extension Fault.Links {
    /// Whether the link between two nodes is hit, in one direction at least.
    fileprivate func hits(_ a: UInt32, _ b: UInt32, of all: [UInt32]) -> Bool {
        switch self {
        case .around(let target): return target.numbers.contains(a) != target.numbers.contains(b)
        case .between(let one, let other, _):
            return one.numbers.contains(a) && other.numbers.contains(b)
                || one.numbers.contains(b) && other.numbers.contains(a)
        case .ring:
            let ring = all.sorted()
            guard let first = ring.firstIndex(of: min(a, b)), let second = ring.firstIndex(of: max(a, b)) else {
                return false
            }
            return second - first > 1 && second - first < ring.count - 1
        case .clients: return false
        }
    }
}

extension Target {
    /// The nodes of a fixed target.
    fileprivate var numbers: [UInt32] {
        switch self {
        case .node(let node): [node.rawValue]
        case .list(let nodes): nodes.map(\.rawValue)
        case .all, .site, .leader, .busiest: []
        }
    }
}
