import ClearingModel

extension Scenario.Step {
    /// Whether both steps are planned for the same time, although a cluster cannot have both faults at once. Steps that
    /// wait for different steps are not compared, because nobody knows when they begin.
    func contradicts(_ other: Scenario.Step, in cluster: Scenario.Cluster?) -> Bool {
        guard awaited == other.awaited, fault.contradicts(other.fault, in: cluster) else { return false }
        return delay == other.delay || (delay < other.delay + other.seconds && other.delay < delay + seconds)
    }

    /// The step that this one waits for; 0 = the beginning of the load.
    private var awaited: Int {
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
        if let links { return kind == other.kind && links == other.links }
        guard let target, let theirs = other.target else { return false }
        return target.meets(theirs, in: cluster)
    }

    /// `nil` = the fault is in the links.
    private var target: Target? {
        switch self {
        case .kill(let target), .pause(let target), .powerOff(let target), .restart(let target), .wipe(let target):
            target
        case .disk(let target, _): target
        case .clock(let target, milliseconds: _): target
        case .partition, .slow, .reset: nil
        }
    }

    private var links: Links? {
        switch self {
        case .partition(let links), .reset(let links): links
        case .slow(let links, _): links
        case .kill, .pause, .powerOff, .restart, .wipe, .disk, .clock: nil
        }
    }
}

extension Fault.Kind {
    enum Part { case process, links, disk, clock }

    /// What the fault affects.
    var part: Part {
        switch self {
        case .kill, .pause, .powerOff, .restart, .wipe: .process
        case .partition, .slow, .reset: .links
        case .disk: .disk
        case .clock: .clock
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
