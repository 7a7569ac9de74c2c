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
            topology.nodes = map.topology.nodes.map { mapped in
                guard let own = topology.node(mapped.id) else { return mapped }
                func isAsBefore(_ node: TopologyNode) -> Bool {
                    state.node(node.id)?.listeners == ClusterState.Node(node).listeners
                }
                // The file may have other addresses than the last map: for NAT, for the next start, or from a
                // `admin readdress` that is not finished.
                guard state.seeds == nil else { return isAsBefore(mapped) ? mapped.moved(to: own) : mapped }
                return isAsBefore(own) ? own.moved(to: mapped) : own
            }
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

    /// Writes new addresses into `topology.yaml`, the seeds and the copies of `node.yaml`, before the map has them.
    package func readdress(_ moved: [TopologyNode]) throws(Failure) {
        try update { state throws(Failure) in
            let topology = try topology().moving(moved)
            try FileStore.replace(topologyFile, with: TopologyFile.text(topology))
            if let seeds = state.seeds { state.seeds = seeds + moved.map(Seed.init).filter { !seeds.contains($0) } }
            for node in moved {
                guard let old = FileStore.read(nodeFile(node.id)) else { continue }
                let new = NodeFile.readdress(old, to: node, metrics: topology.metricsAddress(of: node))
                try FileStore.replace(nodeFile(node.id), with: new)
            }
        }
    }
}

extension ClusterTopology {
    /// With the addresses and ports of these nodes.
    package func moving(_ moved: [TopologyNode]) -> ClusterTopology {
        var topology = self
        topology.nodes = nodes.map { node in moved.first { $0.id == node.id }.map(node.moved) ?? node }
        return topology
    }

    /// Without the latencies of cities that have no node any more. A topology file must not name those.
    package var withUsedDistances: ClusterTopology {
        var topology = self
        let cities = nodes.map(\.city)
        topology.distances.removeAll { !cities.contains($0.from) || !cities.contains($0.to) }
        return topology
    }
}
