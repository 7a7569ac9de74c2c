import SuanpanClearingModel
import SuanpanConfiguration

extension Workspace {
    /// Makes `topology.yaml` and `cluster.json` name the nodes and placements of a map, unless they have seen a newer one.
    package func follow(_ map: ClusterMap) throws(LaunchError) {
        guard try map.number > state().mapNumber, FileStore.exists(topologyFile) else { return }
        try update { state throws(LaunchError) in
            guard map.number > state.mapNumber, map.topology.cluster.description == state.cluster else { return }
            var topology = try topology()
            // The user may have written other addresses: for NAT, or for the next start.
            topology.nodes = map.topology.nodes.map { state.seeds == nil ? topology.node($0.id) ?? $0 : $0 }
            topology.placements = map.topology.placements
            topology = topology.withUsedDistances
            try FileStore.replace(topologyFile, with: TopologyFile.text(topology))
            if FileStore.exists(targetFile) { try writeTargets(of: topology) }
            state.dropped = (state.dropped + state.nodes.map(\.nodeID)).filter { topology.node($0) == nil }
            state.nodes = map.topology.nodes.map { node in
                var entry = ClusterState.Node(node)
                entry.lostIncarnation = state.node(node.id)?.lostIncarnation
                return entry
            }
            state.mapNumber = map.number
        }
    }
}

extension ClusterTopology {
    /// Without the latencies of cities that have no node any more. A topology file must not name those.
    var withUsedDistances: ClusterTopology {
        var topology = self
        let cities = nodes.map(\.city)
        topology.distances.removeAll { !cities.contains($0.from) || !cities.contains($0.to) }
        return topology
    }
}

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
