import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanText
import SuanpanWorkspace

/// The numbers that describe a cluster: one that was measured, or one that is advised.
package struct ClusterShape: Codable, Hashable, Sendable {
    package var machines = 3
    package var nodes = 3
    package var cities = 3
    package var shards = 6
    /// The replicas of each shard.
    package var replicas = 3

    /// The cluster that a plan makes for itself. It is small enough for two cores.
    package init() {}

    package init(_ topology: ClusterTopology) {
        machines = topology.nodes.machineCount
        nodes = topology.nodes.count
        cities = Set(topology.nodes.map(\.city)).count
        shards = topology.shardCount
        replicas = topology.placements[0].nodes.count
    }

    package var nodesPerMachine: Int { nodes / machines }

    var shardsText: String {
        "\(shards.counted("shard")) of \(replicas.counted("replica")) in \(cities) \(cities == 1 ? "city" : "cities")"
    }

    /// The topology that `suanpan cluster create` makes of these numbers. `nil` = it would refuse them.
    var topology: ClusterTopology? {
        try? TopologyPlan(
            nodes: nodes, shards: shards, replicas: replicas, cities: "\(cities)x1", nodesPerMachine: nodesPerMachine
        ).complete(cluster: ClusterID(high: 0, low: 1), base: 1_024)
    }
}
