import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanWorkspace

extension Scenario.Cluster {
    /// A topology file that describes the cluster.
    package struct Topology: Codable, Hashable, Sendable {
        struct Place: Codable, Hashable, Sendable {
            let city, dataCentre: String
            let machine: String?
        }

        package var name: String
        let text: String
        /// Of its nodes, in the order of their numbers.
        let places: [Place]
    }

    /// Takes nodes, shards, replicas and distances from a topology file.
    package mutating func read(topology text: String, file: String) throws(ConfigurationError) {
        let plan: TopologyPlan = try TopologyFile.plan(text: text, file: file)
        guard plan.nodes.last?.id == NodeID(UInt32(plan.nodes.count)) else {
            throw ConfigurationError(
                file: file, problem: "the ids of the nodes have gaps", remedy: "number them 1, 2, 3 and so on")
        }
        topology = Topology(
            name: file.split(separator: "/").last.map(String.init) ?? file, text: text,
            places: plan.nodes.map { .init(city: $0.city, dataCentre: $0.dataCentre, machine: $0.machine) })
        (nodes, shards, replicas) = (plan.nodes.count, plan.shards, plan.replicas)
        (cities, nodesPerMachine, latency, leaders) = (nil, nil, nil, nil)
    }

    /// The plan of a new cluster on this machine.
    package func plan() throws -> TopologyPlan {
        var plan: TopologyPlan =
            try topology.map(plan(of:))
            ?? TopologyPlan(
                nodes: nodes, shards: shards, replicas: replicas, cities: cities, nodesPerMachine: nodesPerMachine ?? 1)
        if let latency { plan.setLatency(milliseconds: latency) }
        if let leaders, let (problem, remedy) = plan.setLeaders(in: leaders) {
            throw ConfigurationError(file: "leaders", problem: problem, remedy: remedy)
        }
        return plan
    }

    /// The file's addresses, ports and cluster id are left out, because they may be those of a real cluster. What it
    /// says of single shards holds only for its own numbers.
    private func plan(of topology: Topology) throws -> TopologyPlan {
        var plan: TopologyPlan = try TopologyFile.plan(text: topology.text, file: topology.name)
        if plan.shards != shards { (plan.slots, plan.pins) = (nil, nil) }
        if (plan.nodes.count, plan.shards, plan.replicas) != (nodes, shards, replicas) { plan.placements = nil }
        (plan.cluster, plan.shards, plan.replicas) = (nil, shards, replicas)
        plan.nodes = zip(1..., zip(places, machines)).map {
            PlannedNode(id: NodeID($0), city: $1.0.city, dataCentre: $1.0.dataCentre, machine: $1.1)
        }
        return plan
    }
}
