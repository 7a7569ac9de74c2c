import SuanpanClearingModel
import SuanpanFiles
import SuanpanWorkspace

extension Supervisor {
    /// Makes the workspace follow the maps in the nodes' files, and stops the nodes that the cluster has dropped. It
    /// ends with its task.
    func followMap() async {
        var seen: [[Int]] = []
        while (try? await Task.sleep(for: .milliseconds(250))) != nil {
            let stamps = now.runningNodes.map { FileStore.stamp(workspace.mapFile($0)) }
            guard now.phase == .running, stamps != seen else { continue }
            // If the disk is full, the next round tries again.
            let dropped = try? await onThread { [workspace] in
                if let map = try workspace.storedMaps().first?.map { try workspace.follow(map) }
                return try workspace.state().dropped
            }
            guard let dropped else { continue }
            seen = stamps
            for node in dropped where now[node] != nil {
                try? await retire(node)
                progress("node \(node) has left the cluster; its data stays in \(workspace.dataDirectory(node))")
            }
        }
    }

    /// Stops a node that the map does not have, and forgets its process. No fault starts it again.
    func retire(_ node: NodeID) async throws {
        try await change { supervisor in
            guard try supervisor.workspace.state().node(node) == nil else { return }
            supervisor.takeFromFaults([Child.node(node).name]) { _ in }
            _ = await supervisor.terminate([node])
            supervisor.now.children.removeAll { $0.node == node }
        }
    }
}
