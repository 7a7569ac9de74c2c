/// Keeps an old command away from a cluster that another command has stopped, and perhaps started again.
///
/// A command can be suspended between any two of its steps, for example by Ctrl-Z, and can continue hours later. So a
/// check protects only a change under the same lock, or a signal to a process that was read together with the check.
extension Launcher {
    /// Makes this process the owner of a cluster that exists already. Throws an error if the cluster runs.
    ///
    /// A claim counts as a stop. So older commands also end if the nodes were killed, and nobody has typed `down`.
    package func claim() throws(LaunchError) {
        try workspace.update { state throws(LaunchError) in
            try requireNoNodes(in: state)
            state.owner = ProcessIdentity.current
            state.stops = (state.stops ?? 0) + 1
            // A launcher that was killed may have left its CPU limits.
            state.removeCPULimits()
        }
    }

    /// Throws an error if a node runs.
    package func requireNoNodes(in state: ClusterState) throws(LaunchError) {
        let (running, dir) = (state.running, workspace.flag)
        guard !running.isEmpty else { return }
        throw .failed(
            "the cluster in \(workspace.root) runs already (running nodes: \(running.count)): 'suanpan cluster "
                + "status\(dir)' shows it, 'suanpan cluster restart N\(dir)' starts a node that is down")
    }

    /// Throws an error if another command has stopped or claimed the cluster since this process became its owner.
    ///
    /// A stop can be interrupted. The nodes that are left still belong to their launcher in the foreground.
    package func requireOwnership(in state: ClusterState) throws(LaunchError) {
        guard state.owner ?? state.launcher == ProcessIdentity.current else {
            throw .takenOver(workspace: workspace.root)
        }
    }

    /// The same launcher, but it starts and stops no node any more after another command has stopped the whole cluster.
    package func untilStopped() throws(LaunchError) -> Launcher {
        var launcher = self
        if stops == nil { launcher.stops = try workspace.state().stops ?? 0 }
        return launcher
    }

    /// Throws an error if the whole cluster was stopped since `untilStopped`.
    func requireNoStop(in state: ClusterState) throws(LaunchError) {
        if let stops, stops != state.stops ?? 0 { throw .notRunning(workspace: workspace.root) }
    }
}
