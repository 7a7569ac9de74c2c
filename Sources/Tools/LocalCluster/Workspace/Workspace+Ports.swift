import ClearingModel
import Configuration
import Text

/// The ports of a cluster that exists already. Its nodes and clients read them from `topology.yaml`.
extension Workspace {
    /// Gives the nodes of a stopped cluster new ports, which they use from their next start on. Changes nothing if one
    /// of the ports is in use.
    ///
    /// - Parameter base: the value of `--ports`.
    package func changePorts(base: UInt16) throws {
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

    /// Copies the addresses and ports of the stopped nodes from `topology.yaml` to `cluster.json`. They differ after
    /// `changePorts`, or if the user has changed the file. Also writes them for Prometheus (`file_sd_configs`).
    func readTopology(exceptFor running: [NodeID]) throws(LaunchError) {
        let topology = try topology()
        // The workspace may have moved since the cluster was created.
        KnownClusters.add(self, topology.cluster)
        try update { state in
            for node in topology.nodes where !running.contains(node.id) {
                state.update(node.id) { ($0.address, $0.port, $0.admin) = (node.address, node.port, node.adminPort) }
            }
        }
        try writeTargets(of: topology)
    }

    func writeTargets(of topology: ClusterTopology) throws(LaunchError) {
        let targets = try topology.metricTargets(isHere: true) + gatewayTargets(of: topology)
        try FileStore.replace(targetFile, with: JSON.text(targets) + "\n")
    }

    package func gatewayTargets(of topology: ClusterTopology) throws(LaunchError) -> [MetricTarget] {
        var targets = try zip(supervisedGateways(), state().gateways).map { ("\($0)", "127.0.0.1:\($1.admin)") }
        if let cards = try cards() { targets.append((Child.cardLink.name, "\(Self.cardHost):\(cards.admin)")) }
        return targets.map { name, address in
            MetricTarget(targets: [address], labels: ["cluster": topology.cluster.description, "gateway": name])
        }
    }
}
