import ClearingModel

extension Scenario.Step {
    /// Whether both steps are planned for the same time, although a cluster cannot have both faults at once. Steps that
    /// wait for different steps are not compared, because nobody knows when they begin.
    func contradicts(_ other: Scenario.Step, in cluster: Scenario.Cluster?) -> Bool {
        guard awaited == other.awaited, fault.contradicts(other.fault, in: cluster) else { return false }
        return delay == other.delay || (delay < other.delay + other.seconds && other.delay < delay + seconds)
    }

    /// The step that this one waits for; 0 = the beginning of the load.
    var awaited: Int {
        switch begins {
        case .at: 0
        case .after(let earlier): earlier
        }
    }

    /// The time from there until this step begins.
    private var delay: Double {
        switch begins {
        case .at(let seconds): seconds
        case .after: wait
        }
    }
}

extension Fault {
    /// Whether both faults affect the same target: they stop the same process, or disturb the same disk, clock or links
    /// in two ways. If nobody knows yet which nodes are meant, there is no contradiction.
    fileprivate func contradicts(_ other: Fault, in cluster: Scenario.Cluster?) -> Bool {
        guard kind.part == other.kind.part else { return false }
        return switch (scope, other.scope) {
        case (.nodes(let mine), .nodes(let theirs)): mine.meets(theirs, in: cluster)
        case _ where kind == .gateway: self == other
        default: kind == other.kind && scope == other.scope
        }
    }
}

extension Target {
    /// Whether both certainly mean a common node.
    fileprivate func meets(_ other: Target, in cluster: Scenario.Cluster?) -> Bool {
        if self == .all || other == .all { return true }
        if let mine = nodes(in: cluster), let theirs = other.nodes(in: cluster) {
            return mine.contains { theirs.contains($0) }
        }
        if case .site = self { return self == other }
        return false
    }

    /// `nil` = the nodes are known only when the scenario runs.
    private func nodes(in cluster: Scenario.Cluster?) -> [NodeID]? {
        switch self {
        case .node(let node): [node]
        case .list(let nodes): nodes
        case .site(let name): cluster?.nodes(at: name)
        case .all, .leader, .busiest: nil
        }
    }
}
