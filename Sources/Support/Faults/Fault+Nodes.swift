import SuanpanClearingModel

extension Fault {
    /// The same fault with the numbers of its nodes, so that it hits the same nodes when it is repeated.
    ///
    /// - Parameter resolve: returns the nodes that a target means now. If it has a choice, it avoids the nodes in its
    ///   second argument, which are at the other end of a link.
    package func fixed(_ resolve: (Target, _ taken: [NodeID]) throws -> [NodeID]) throws -> Fault {
        var taken = try targets.filter { !$0.isChoice }.flatMap { try resolve($0, []) }
        return try replacingTargets { target in
            let nodes = try resolve(target, taken)
            taken += nodes
            return nodes.count == 1 ? .node(nodes[0]) : .list(nodes)
        }
    }

    /// The nodes that a fixed fault names, each once.
    ///
    /// - Parameter all: the nodes of the cluster.
    package func fixedNodes(of all: [NodeID]) -> [NodeID] {
        let named: [NodeID] = targets.flatMap(\.numbers)
        return scope == .links(.ring) ? all : all.filter { named.contains($0) }
    }
}

extension Target {
    /// Whether the target means any one of several nodes.
    fileprivate var isChoice: Bool { if case .follower = self { true } else { self == .random } }

    /// The nodes of a fixed target.
    fileprivate var numbers: [NodeID] {
        switch self {
        case .node(let node): [node]
        case .list(let nodes): nodes
        case .all, .city, .dataCentre, .machine, .leader, .follower, .busiest, .random: []
        }
    }
}
