import ClearingModel
import Text

/// The ports of a cluster that exists already. Its nodes and clients read them from `topology.yaml`.
extension Launcher {
    /// Gives the nodes of a stopped cluster new ports, which they use from the next `start` on. Changes nothing if one
    /// of the ports is in use.
    ///
    /// - Parameter base: the value of `--ports`.
    package func changePorts(base: UInt16) throws(LaunchError) {
        var topology = try workspace.topology()
        let block: PortBlock
        do {
            block = try PortBlock(flag: base, nodes: topology.nodes.count)
        } catch {
            throw .usage("\(error)")
        }
        for index in topology.nodes.indices {
            topology.nodes[index].port = block.port(index)
            topology.nodes[index].adminPort = block.adminPort(index)
        }
        try checkPorts(of: topology.nodes.map { ClusterState.Node($0) })
        try FileStore.replace(workspace.topologyFile, with: TopologyFile.text(topology))
    }

    /// Copies the addresses and ports of the stopped nodes from `topology.yaml` to `cluster.json`. They differ after
    /// `changePorts`, or if the user has changed the file.
    func readTopology() throws(LaunchError) {
        let topology = try workspace.topology()
        // The workspace may have moved since the cluster was created.
        KnownClusters.add(workspace, topology.cluster)
        try workspace.update { state in
            for node in topology.nodes where state.node(node.id)?.isRunning == false {
                state.update(node.id) { entry in
                    entry.address = node.address
                    entry.port = node.port
                    entry.admin = node.adminPort
                }
            }
        }
    }

    /// Writes where the nodes serve their metrics, in the form that Prometheus reads with `file_sd_configs`.
    func writeTargets() throws(LaunchError) {
        let nodes = try workspace.topology().metricTargets(isHere: true)
        try FileStore.replace(workspace.targetFile, with: JSON.text(nodes) + "\n")
    }
}
