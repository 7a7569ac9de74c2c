import ClearingModel
import Wire

/// Finds out whether a restarted node has caught up. The node has caught up when it has applied all entries that its
/// shards had committed when it first responded.
package struct CatchUp {
    package let node: NodeID
    private var goal: [UInt16: UInt64] = [:]

    package init(node: NodeID) { self.node = node }

    /// Polls the node once. Returns the number of its shards if it has caught up with all of them, otherwise `nil`.
    package mutating func poll(_ workspace: Workspace) throws(LaunchError) -> Int? {
        let state = try workspace.state()
        guard let entry = state.node(node), let report = NodeStatus.fetch(entry) else { return nil }
        if goal.isEmpty {
            let status = ClusterStatus.take(state: state, topology: try workspace.topology())
            for group in status.groups where group.replicas.contains(node.rawValue) { goal[group.id] = group.commit }
            return nil
        }
        let isBehind = report.shards.contains { $0.applied < goal[$0.id] ?? 0 }
        return isBehind || report.shards.count < goal.count ? nil : goal.count
    }
}
