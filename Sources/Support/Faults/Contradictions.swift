import SuanpanClearingModel

extension Scenario.Step {
    /// Whether both steps are planned for the same time, although a cluster cannot have both faults at once. Steps that
    /// wait for different steps are not compared, because nobody knows when they begin.
    func contradicts(_ other: Scenario.Step, in scenario: Scenario) -> Bool {
        guard awaited == other.awaited, fault.contradicts(other.fault, in: scenario) else { return false }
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

extension Scenario {
    /// Why a step cannot follow the steps of this scenario, which add and remove nodes. `nil` = it can.
    func obstacle(to step: Step) -> (problem: String, remedy: String)? {
        guard let cluster else { return nil }
        var whole = self
        whole.steps.append(step)
        let plan = whole.plan
        let awaited = whole.awaited(by: step)
        let named = step.fault.targets.map { $0.nodes(in: self) ?? [] }
        var count = cluster.nodes
        var leaving = Set<NodeID>()
        for other in steps {
            switch other.fault {
            case .addNode(let cities, _):
                let new = count + 1...count + cities.count
                count = new.upperBound
                // Nodes get their numbers when they are added.
                let needsIt = step.fault.kind == .addNode || named.joined().contains { new.contains(Int($0.rawValue)) }
                if needsIt, plan[step.number]?.lowerBound ?? 0 < plan[other.number]?.lowerBound ?? 0 {
                    return (
                        "fault \(step.number) begins before fault \(other.number) adds node \(new.lowerBound)",
                        "write 'after: \(other.number)'"
                    )
                }
            case .decommission(let target):
                let gone = target.nodes(in: self) ?? []
                leaving.formUnion(gone)
                guard awaited.contains(other.number) || step.fault.kind == .decommission else { continue }
                for (target, nodes) in zip(step.fault.targets, named) {
                    // A city, data centre or machine means the nodes that are left there.
                    if target.isPlace, !nodes.allSatisfy(gone.contains) { continue }
                    guard let node = nodes.first(where: gone.contains) else { continue }
                    return ("fault \(other.number) has decommissioned node \(node)", "choose other nodes")
                }
            default: break
            }
        }
        switch step.fault {
        case .addNode(let cities, _) where count - leaving.count + cities.count > Limits.maximumNodes:
            return ("a cluster has at most \(Limits.maximumNodes) nodes", "add fewer")
        case .decommission where count - leaving.union(named.joined()).count < cluster.replicas:
            return ("too few nodes would be left for \(cluster.replicas) replicas", "add nodes first, with 'add-node'")
        default: return nil
        }
    }

    /// The steps that are over when this one begins.
    private func awaited(by step: Step) -> [Int] {
        sequence(first: step) { step in steps.first { $0.number == step.awaited } }.dropFirst().map(\.number)
    }
}

extension Fault {
    /// Whether both faults affect the same target: they stop the same process, or disturb the same disk, clock or links
    /// in two ways. If nobody knows yet which nodes are meant, there is no contradiction.
    fileprivate func contradicts(_ other: Fault, in scenario: Scenario) -> Bool {
        guard kind.part == other.kind.part, kind.part != .unknown else { return false }
        return switch (scope, other.scope) {
        case (.nodes(let mine), .nodes(let theirs)): mine.meets(theirs, in: scenario)
        case _ where stoppedGateway != nil: stoppedGateway == other.stoppedGateway
        case _ where kind == .addNode: false
        default: kind == other.kind && scope == other.scope
        }
    }
}

extension Target {
    /// Whether both certainly mean a common node.
    fileprivate func meets(_ other: Target, in scenario: Scenario) -> Bool {
        if self == .all || other == .all { return true }
        if let mine = nodes(in: scenario), let theirs = other.nodes(in: scenario) {
            return mine.contains { theirs.contains($0) }
        }
        return isPlace && self == other
    }

    fileprivate var isPlace: Bool {
        switch self {
        case .city, .dataCentre, .machine: true
        default: false
        }
    }

    /// `nil` = the nodes are known only when the scenario runs.
    fileprivate func nodes(in scenario: Scenario) -> [NodeID]? {
        switch self {
        case .node(let node): [node]
        case .list(let nodes): nodes
        case .city(let name): scenario.cluster?.nodes(inCity: name, adding: scenario.addedCities)
        case .dataCentre(let name): scenario.cluster?.nodes(inDataCentre: name)
        case .machine(let name): scenario.cluster?.nodes(onMachine: name)
        case .all, .leader, .follower, .busiest, .random: nil
        }
    }
}
