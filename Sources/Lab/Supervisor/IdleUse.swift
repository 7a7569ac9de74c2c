import SuanpanClearingModel
import SuanpanFiles
import SuanpanText
import SuanpanWorkspace

/// What the nodes of a local cluster take of their machine without any payment. The figures are from idle clusters of 9
/// to 45 nodes, with 12 and 256 shards (docs/concepts/performance.md).
package struct IdleUse {
    /// A cluster is too large if it takes more than this share of the cores, or of the memory.
    private static let tolerated = (cores: 0.25, memory: 0.5)

    let nodes: Int
    /// The replicas of all shards together.
    let replicas: Int

    package init(nodes: Int, replicas: Int) {
        self.nodes = nodes
        self.replicas = replicas
    }

    package init(_ new: NewCluster) {
        self.init(nodes: new.plan.nodes.count, replicas: new.plan.shards * new.plan.replicas)
    }

    init(_ topology: ClusterTopology) {
        self.init(nodes: topology.nodes.count, replicas: topology.placements.flatMap(\.nodes).count)
    }

    /// Every node exchanges heartbeats with every other one.
    private var cores: Double { Double(nodes * nodes) / 1_000 }
    private var bytes: Double { 12e6 * Double(nodes) + 1.5e6 * Double(replicas) }

    /// Says why the cluster is too large for a machine, and what to do. `nil` = it fits.
    package func warning(
        cores available: Double = ResourceLimits().cores, memoryBytes: UInt64 = ResourceLimits().memoryBytes
    ) -> String? {
        // Three nodes are the fewest that survive a failure.
        let most = max(3, Int((1_000 * Self.tolerated.cores * available).squareRoot()))
        if nodes > most {
            return "warning: \(nodes) nodes are too many for the \(available.counted("core")) here. Even idle, they "
                + "take about \(cores.rounded(places: 1).counted("core")), and may not start. Choose at most \(most)"
        }
        guard bytes > Self.tolerated.memory * Double(memoryBytes) else { return nil }
        return "warning: even idle, this cluster takes about \(Int(bytes / 1e6).grouped) MB of the "
            + "\((memoryBytes / 1_000_000).grouped) MB of memory here. Choose fewer shards or nodes"
    }
}
