import SuanpanClearingModel
import SuanpanText
import SuanpanWorkspace

/// What a run's figures depend on in its cluster, besides the numbers of nodes and shards.
package struct ClusterLayout: Codable, Hashable, Sendable {
    package struct Distance: Codable, Hashable, Sendable {
        let between: [String]
        let milliseconds: UInt32
    }

    /// Of each shard.
    let replicas: Int
    /// The number of nodes in each city, and that of the shards whose preferred leader is there.
    let nodes, leaders: [String: Int]
    /// The simulated one-way latencies.
    let distances: [Distance]

    package init(_ topology: ClusterTopology) {
        func counts(_ cities: [String]) -> [String: Int] { Dictionary(grouping: cities) { $0 }.mapValues(\.count) }
        replicas = topology.placements.map(\.nodes.count).max() ?? 0
        nodes = counts(topology.nodes.map(\.city))
        leaders = counts(topology.placements.dropFirst().compactMap { topology.node($0.preferredLeader)?.city })
        distances = topology.withUsedDistances.distances.map {
            Distance(between: [$0.from, $0.to].sorted(), milliseconds: $0.milliseconds)
        }.sorted { $0.between.lexicographicallyPrecedes($1.between) }
    }

    /// The longest distance, in milliseconds.
    var farthest: UInt32 { distances.map(\.milliseconds).max() ?? 0 }

    /// `5 replicas, 14 to 20 ms apart, leaders in Beijing`
    var text: String {
        let nearest: UInt32 = distances.map(\.milliseconds).min() ?? 0
        let apart: String = farthest == 0 ? "" : ", \(nearest == farthest ? "" : "\(nearest) to ")\(farthest) ms apart"
        let city: String = leaders.count == 1 && nodes.count > 1 ? ", leaders in \(leaders.keys.joined())" : ""
        return replicas.counted("replica") + apart + city
    }

    /// The layout as conditions of a comparison.
    package var conditions: [String: String] {
        func list(_ counts: [String: Int], _ noun: String) -> String {
            counts.sorted(by: <).map { "\($0.key) (\($0.value.counted(noun)))" }.joined(separator: ", ")
        }
        let apart: [String] = distances.map { "\($0.between.joined(separator: "-")) \($0.milliseconds) ms" }
        return [
            "replicas": "\(replicas)", "cities": list(nodes, "node"), "leaders": list(leaders, "shard"),
            "distances": apart.isEmpty ? "none" : apart.joined(separator: ", "),
        ]
    }
}
