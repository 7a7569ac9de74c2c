import SuanpanFaults

extension Scenario {
    /// Of the steps that are planned for the same time, although a cluster cannot have both faults at once, the pair
    /// that is complete first in the file. Steps that wait for different steps are not compared, because nobody knows
    /// when they begin.
    var firstContradiction: (earlier: Int, later: Int)? {
        let layout: NodeLayout = NodeLayout(cluster: cluster, addedCities: addedCities)
        var first: (later: Int, earlier: Int)?
        var lasting: [Step] = []
        for step in steps.sorted(by: { ($0.awaited, $0.delay, $0.number) < ($1.awaited, $1.delay, $1.number) }) {
            lasting.removeAll { $0.awaited != step.awaited || $0.delay < step.delay && $0.end <= step.delay }
            for other in lasting where step.fault.contradicts(other.fault, in: layout) {
                let pair: (later: Int, earlier: Int) = (max(step.number, other.number), min(step.number, other.number))
                if first.map({ pair < $0 }) ?? true { first = pair }
            }
            lasting.append(step)
            if let first { lasting.removeAll { $0.number > first.later } }
        }
        return first.map { ($0.earlier, $0.later) }
    }
}

extension Scenario.Step {
    /// The step that this one waits for; 0 = the beginning of the load.
    var awaited: Int {
        switch begins {
        case .at: 0
        case .after(let earlier): earlier
        }
    }

    /// The time from there until this step begins.
    fileprivate var delay: Double {
        switch begins {
        case .at(let seconds): seconds
        case .after: wait
        }
    }

    fileprivate var end: Double { delay + seconds }
}

extension Fault {
    /// Whether both faults affect the same target: they stop the same process, or disturb the same disk, clock or links
    /// in two ways. If nobody knows yet which nodes are meant, there is no contradiction.
    fileprivate func contradicts(_ other: Fault, in layout: NodeLayout) -> Bool {
        guard kind.part == other.kind.part, kind.part != .unknown else { return false }
        return switch (scope, other.scope) {
        case (.nodes(let mine), .nodes(let theirs)): mine.meets(theirs, in: layout)
        case _ where stoppedGateway != nil: stoppedGateway == other.stoppedGateway
        case _ where kind == .addNode: false
        default: kind == other.kind && scope == other.scope
        }
    }
}

extension Target {
    /// Whether both certainly mean a common node.
    fileprivate func meets(_ other: Target, in layout: NodeLayout) -> Bool {
        if self == .all || other == .all { return true }
        if let mine = layout.nodes(of: self), let theirs = layout.nodes(of: other) {
            return mine.contains { theirs.contains($0) }
        }
        return isPlace && self == other
    }
}
