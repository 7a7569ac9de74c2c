import FoundationEssentials
import Glibc
import SuanpanConfiguration
import SuanpanFaults
import SuanpanSimulation

/// A scenario for real processes, as a simulated world.
struct SimScenario {
    /// Larger clusters are too slow to simulate.
    private static let mostNodes = 9
    private static let mostShards = 16

    let file: String
    let scenario: Scenario
    let cluster: Scenario.Cluster
    /// The cluster and its faults. Only the seed is still to be chosen.
    private(set) var world = WorldParameters(seed: 1)
    /// What is different from a run with real processes, a line each.
    private(set) var differences: [String] = []

    init(path: String) throws(ConfigurationError) {
        let whole = try ScenarioFile.read(Self.text(of: path), file: path)
        let leftOut = whole.steps.filter(\.fault.kind.needsGateways).map(\.number)
        scenario = whole.selecting(only: nil, without: Set(leftOut))
        file = path
        // Without a cluster of its own, the scenario is for any cluster.
        cluster = scenario.cluster ?? Scenario.Cluster()
        try setCluster(isGiven: scenario.cluster != nil)
        setLoad(scenario)
        if !scenario.limits.isEmpty || scenario.leastAvailability != nil || scenario.longestP99 != nil {
            differences.append("expect: not checked, because simulated times say nothing about real ones")
        }
        if cluster.latency != nil { differences.append("latency: left out, because each seed draws its own") }
        if scenario.gateways != nil { differences.append("gateways: left out, with their load") }
        differences += leftOut.map { "fault \($0): left out with the gateways" }
        var faults: [PlannedFault] = []
        for step in scenario.steps {
            faults.append(try planned(step))
            if let difference = step.fault.difference { differences.append("fault \(step.number): \(difference)") }
        }
        world.scenario = faults
        world.isBeyondBudget = scenario.mayStop
        world.mayLoseNodes = false
        world.hasBackup = scenario.hasBackup
        // Nodes may need ten seconds to catch up. They restart one after the other, and replicas move so.
        let pauses = scenario.steps.map { [cluster] step in
            step.fault.kind.part == .map
                ? 10 + 3 * cluster.shards : step.fault.kind == .restart ? 5 * cluster.nodes : 10
        }
        world.seconds = Int(scenario.plannedEnd) + pauses.reduce(10, +)
    }

    private static func text(of path: String) throws(ConfigurationError) -> String {
        do {
            return try String(contentsOfFile: path, encoding: .utf8)
        } catch {
            let reason = access(path, R_OK) != 0 ? String(cString: strerror(errno)) : "it is not a text file"
            throw ConfigurationError(
                file: path, problem: "the scenario cannot be read: \(reason)", remedy: "check the path")
        }
    }

    private mutating func setCluster(isGiven: Bool) throws(ConfigurationError) {
        let added = scenario.addedCities
        let shape = "\(cluster.nodes + added.count) nodes, \(cluster.shards) shards and \(cluster.replicas) replicas"
        guard cluster.nodes + added.count <= Self.mostNodes, cluster.shards <= Self.mostShards else {
            throw ConfigurationError(
                file: file, problem: "a cluster with \(shape) is too large for the simulator",
                remedy: "give 'cluster' at most \(Self.mostNodes) nodes and \(Self.mostShards) shards")
        }
        if !isGiven { differences.append("cluster: the file has none. The simulated one has \(shape)") }
        world.nodes = cluster.nodes
        world.shards = cluster.shards
        world.replicas = cluster.replicas
        world.spares = added.count
        world.machineNames = cluster.machines + added.map { _ in nil }
        world.sites = cluster.places + added.map { (city: $0, dataCentre: $0) }
        // Enough participants that every shard has some.
        world.participants = max(world.participants, 5 * cluster.shards)
    }

    private mutating func setLoad(_ scenario: Scenario) {
        world.rate = SimWorlds.usualRate
        world.banks = scenario.banks == nil ? 0 : 1
        differences.append("load: 200 TPS instead of \(scenario.load.rateText), because every step is checked")
        if scenario.subscribers != nil || scenario.windows != nil {
            differences.append("subscribers, windows: the simulated world has its own")
        }
    }
}
