import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles

extension Workspace {
    /// Makes `topology.yaml` and `cluster.json` name the nodes and placements of a map, unless they have seen a newer
    /// one.
    package func follow(_ map: ClusterMap) throws(Failure) {
        guard try map.number > state().mapNumber, FileStore.exists(topologyFile) else { return }
        try update { state throws(Failure) in
            guard map.number > state.mapNumber, map.topology.cluster.description == state.cluster else { return }
            var topology = try topology()
            // The user may have written other addresses: for NAT, or for the next start.
            topology.nodes = map.topology.nodes.map { state.seeds == nil ? topology.node($0.id) ?? $0 : $0 }
            topology.placements = map.topology.placements
            topology = topology.withUsedDistances
            try FileStore.replace(topologyFile, with: TopologyFile.text(topology))
            if FileStore.exists(targetFile) { try writeTargets(of: topology) }
            state.dropped = (state.dropped + state.nodes.map(\.id)).filter { topology.node($0) == nil }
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
    package var withUsedDistances: ClusterTopology {
        var topology = self
        let cities = nodes.map(\.city)
        topology.distances.removeAll { !cities.contains($0.from) || !cities.contains($0.to) }
        return topology
    }
}
