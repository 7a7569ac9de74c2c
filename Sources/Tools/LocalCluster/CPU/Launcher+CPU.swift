/// Gives each node a CPU limit, as if it had a small machine of its own. So the others do not
/// profit when a node is dead.
///
/// `DIR/cluster.json` has the limit before the first cgroup exists, and until all cgroups are removed. So no command
/// that is killed leaves cgroups behind that the next `up`, `down` or `purge` does not find.
extension Launcher {
    /// Limits all nodes, those that run and those that start later. Replaces earlier limits. They last until
    /// `Workspace.removeCPULimits`, or until the cluster stops.
    ///
    /// - Parameter onlyOwn: whether this process must be the cluster's owner.
    package func limitCPU(cpus: Double, onlyOwn: Bool = false) throws(LaunchError) {
        let quota = try CPUQuota(cpus: cpus)
        let machine = try CPUCgroups.usable()
        try workspace.update { state throws(LaunchError) in
            if onlyOwn { try requireOwnership(in: state) }
            state.cpus = cpus
        }
        let state = try workspace.state()
        do throws(LaunchError) {
            for node in state.nodes {
                let group = try machine.limit(node.nodeID, of: state.cluster, to: quota)
                if let process = node.process, process.isAlive { try machine.move(process.pid, to: group) }
            }
        } catch {
            try? workspace.removeCPULimits()
            throw error
        }
        if quota.microseconds * state.nodes.count > CPUQuota.period * CPUQuota.cores {
            progress(
                "warning: this machine has fewer cores (\(CPUQuota.cores)) than \(state.nodes.count) "
                    + "nodes with \(cpus) each may use. So the others still profit when a node is dead")
        }
    }
}

extension Workspace {
    /// Removes the limits of all nodes, and their cgroups. Nodes that run continue without limits.
    package func removeCPULimits() throws(LaunchError) { try update { $0.removeCPULimits() } }
}

extension ClusterState {
    mutating func removeCPULimits() {
        guard cpus != nil else { return }
        CPUCgroups.ofThisMachine?.remove(cluster)
        cpus = nil
    }
}

extension ClusterProgram {
    /// The cgroup in which the program must start; `nil` if it has no CPU limit. Makes the cgroup if it is missing, for
    /// example because the machine was restarted.
    func cpuCgroup(in state: ClusterState) throws(LaunchError) -> String? {
        guard case .node(let node) = self, let cpus = state.cpus else { return nil }
        return try CPUCgroups.usable().limit(node, of: state.cluster, to: CPUQuota(cpus: cpus))
    }
}
