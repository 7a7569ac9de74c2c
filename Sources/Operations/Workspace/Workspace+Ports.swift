import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFileFormats
import SuanpanFiles
import SuanpanText
import SuanpanWire

/// The addresses and ports of a cluster that exists already. While it is stopped, `topology.yaml` may change them.
extension Workspace {
    /// Gives the nodes of a stopped cluster new ports, which they use from their next start on. Changes nothing if one
    /// of the ports is in use.
    ///
    /// - Parameter base: the value of `--ports`.
    package func changePorts(base: UInt16) throws {
        try requireKnownVersion()
        var topology = try topology()
        let block = try PortBlock(flag: base, nodes: topology.nodes.count)
        for index in topology.nodes.indices {
            topology.nodes[index].port = block.port(index)
            topology.nodes[index].adminPort = block.adminPort(index)
        }
        try checkPorts(of: topology.nodes.map { ClusterState.Node($0) })
        try FileStore.replace(topologyFile, with: TopologyFile.text(topology))
        try update { $0.gateways = block.gateways($0.gateways.count) }
    }

    /// Copies the addresses and ports of a stopped cluster from `topology.yaml` to `cluster.json`, `node.yaml` and the
    /// maps. They differ after `changePorts`, or if the user has changed the file. Also writes them for Prometheus
    /// (`file_sd_configs`).
    package func readTopology(isStopped: Bool) throws(Failure) {
        if isStopped { try requireKnownVersion() }
        if !FileStore.exists(topologyFile), let map = try storedMaps().first?.map {
            try FileStore.replace(topologyFile, with: TopologyFile.text(map.topology))
        }
        let topology = try topology()
        try requireUnchanged(topology)
        // The workspace may have moved since the cluster was created.
        KnownClusters.add(self, topology.cluster)
        guard isStopped else { return try writeTargets(of: topology) }
        try readdressMaps(topology)
        for node in topology.nodes {
            guard let old = FileStore.read(nodeFile(node.id)) else { continue }
            let new = NodeFile.readdress(old, to: node)
            if new != old { try FileStore.replace(nodeFile(node.id), with: new) }
        }
        try update { state in
            for node in topology.nodes {
                state.update(node.id) {
                    $0.address = node.address
                    $0.port = node.port
                    $0.admin = node.adminPort
                }
            }
        }
        try writeTargets(of: topology)
    }

    /// Throws an error if `topology.yaml` has changed a key that must never change.
    package func requireUnchanged(_ topology: ClusterTopology) throws(Failure) {
        guard let stored = try storedMaps().first?.map.topology else { return }
        let fixed = TopologyDigest.Key.routing + [.retainedDays]
        let keys =
            topology.cluster == stored.cluster
            ? TopologyDigest(topology).difference(from: TopologyDigest(stored), in: fixed) : "'cluster'"
        guard let keys else { return }
        throw .configuration(
            "\(topologyFile) has changed \(keys), which must never change: undo that, or remove the file. Then "
                + "'suanpan cluster up' writes it again from the nodes' map")
    }

    package func mapFile(_ node: NodeID) -> String { "\(dataDirectory(node))/\(FileName.map)" }

    /// The readable maps of this cluster in the data directories, the newest first.
    package func storedMaps() throws(Failure) -> [(path: String, map: ClusterMap)] {
        let state = try state()
        return state.nodes.compactMap { node -> (path: String, map: ClusterMap)? in
            let path = mapFile(node.id)
            return (try? FileStore.bytes(path)).flatMap { $0.withUnsafeBytes { MapFile($0) } }.map { (path, $0.map) }
        }.filter { $0.map.topology.cluster.description == state.cluster }.sorted { $0.map.number > $1.map.number }
    }

    /// The cluster version that the nodes' maps require. This program may be too old to read them.
    package func requiredVersion() throws(Failure) -> ClusterVersion {
        let files: [[UInt8]] = try state().nodes.compactMap { try? FileStore.bytes(mapFile($0.id)) }
        return files.compactMap { $0.withUnsafeBytes { MapFile.neededVersion($0) } }.max() ?? .first
    }

    private func requireKnownVersion() throws(Failure) {
        if let error = try requiredVersion().error(in: "the cluster in \(root)") { throw .configuration("\(error)") }
    }

    /// Nodes with new addresses would not find each other, to agree on a new map. So it goes into their files.
    private func readdressMaps(_ topology: ClusterTopology) throws(Failure) {
        // Each disk stays in its epoch. It may be given up, or of another history.
        for stored in Dictionary(grouping: try storedMaps(), by: \.map.lineage).values {
            try readdress(stored, topology)
        }
    }

    private func readdress(_ stored: [(path: String, map: ClusterMap)], _ topology: ClusterTopology) throws(Failure) {
        let newest = stored[0].map
        var map = newest
        map.topology.nodes = map.topology.nodes.map { topology.node($0.id) ?? $0 }
        map.topology.distances = topology.distances
        // If this was interrupted, the nodes with the new map dial the others, and pass it on.
        guard map != newest else { return }
        if let conflict = map.topology.machineConflict {
            throw .configuration("with \(topologyFile), \(conflict): undo that change")
        }
        guard try state().bootstrap == .done else {
            throw .configuration(
                "the bootstrap of the cluster was interrupted: start it once with its old addresses, or remove it with "
                    + "'suanpan cluster purge'")
        }
        // The directory's log may hold a few maps that no file has yet.
        map.number += 100
        for (path, _) in stored { try FileStore.replace(path, with: MapFile(map).encoded, mode: 0o600) }
    }

    package func writeTargets(of topology: ClusterTopology) throws(Failure) {
        let targets = try topology.metricTargets(isHere: true) + gatewayTargets(of: topology)
        try FileStore.replace(targetFile, with: JSON.text(targets) + "\n")
    }

    private func gatewayTargets(of topology: ClusterTopology) throws(Failure) -> [MetricTarget] {
        var targets = try zip(supervisedGateways(), state().gateways).map { ("\($0)", "127.0.0.1:\($1.admin)") }
        if let cards = try supervisedCards() { targets.append(("card-link", "\(Self.cardHost):\(cards.admin)")) }
        return targets.map { name, address in
            MetricTarget(targets: [address], labels: ["cluster": topology.cluster.description, "gateway": name])
        }
    }
}
