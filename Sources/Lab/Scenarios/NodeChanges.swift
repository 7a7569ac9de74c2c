import SuanpanClearingModel
import SuanpanFaults

/// The nodes that the targets of a scenario mean, as far as its file says.
struct NodeLayout {
    let cluster: Scenario.Cluster?
    var addedCities: [String] = []

    /// The city of each node that is known.
    var cities: [String] { (cluster?.places.map(\.city) ?? []) + addedCities }

    /// `nil` = the nodes are known only when the scenario runs.
    func nodes(of target: Target) -> [NodeID]? {
        switch target {
        case .node(let node): [node]
        case .list(let nodes): nodes
        case .city(let name): cluster?.nodes(inCity: name, adding: addedCities)
        case .dataCentre(let name): cluster?.nodes(inDataCentre: name)
        case .machine(let name): cluster?.nodes(onMachine: name)
        case .all, .leader, .follower, .busiest, .random: nil
        }
    }
}

extension Target {
    var isPlace: Bool {
        switch self {
        case .city, .dataCentre, .machine: true
        default: false
        }
    }
}

/// The steps of a scenario that add and remove nodes, among those that have been read so far.
struct NodeChanges {
    private(set) var layout: NodeLayout
    private let steadySeconds: Double
    private var changes: [Scenario.Step] = []
    private var plan: [Int: ClosedRange<Double>] = [:]
    /// For each step, the numbers of the decommissions that are over when it has ended.
    private var decommissions: [Int: [Int]] = [:]

    init(of scenario: Scenario) {
        layout = NodeLayout(cluster: scenario.cluster)
        steadySeconds = scenario.load.steady
    }

    mutating func append(_ step: Scenario.Step) {
        plan[step.number] = step.span(in: plan, steady: steadySeconds)
        decommissions[step.number] = decommissions[step.awaited]
        if case .addNode(let cities, _) = step.fault { layout.addedCities += cities }
        if step.fault.kind == .decommission { decommissions[step.number, default: []].append(step.number) }
        if [.addNode, .decommission].contains(step.fault.kind) { changes.append(step) }
    }

    /// Why a step cannot follow these steps. `nil` = it can.
    func obstacle(to step: Scenario.Step) -> (problem: String, remedy: String)? {
        guard let cluster = layout.cluster else { return nil }
        let begin: Double = step.span(in: plan, steady: steadySeconds).lowerBound
        let awaited: [Int] = decommissions[step.awaited] ?? []
        let named: [[NodeID]] = step.fault.targets.map { layout.nodes(of: $0) ?? [] }
        var count = cluster.nodes
        var leaving = Set<NodeID>()
        for other in changes {
            switch other.fault {
            case .addNode(let cities, _):
                let new = count + 1...count + cities.count
                count = new.upperBound
                // Nodes get their numbers when they are added.
                let needsIt = step.fault.kind == .addNode || named.joined().contains { new.contains(Int($0.rawValue)) }
                if needsIt, begin < plan[other.number]?.lowerBound ?? 0 {
                    return (
                        "fault \(step.number) begins before fault \(other.number) adds node \(new.lowerBound)",
                        "write 'after: \(other.number)'"
                    )
                }
            case .decommission(let target):
                let gone = layout.nodes(of: target) ?? []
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
}
