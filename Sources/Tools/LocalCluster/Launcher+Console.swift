import Glibc

/// The console of a detached cluster. It survives killed nodes, so that it can restart them, and ends when the cluster
/// is stopped.
extension Launcher {
    /// Starts `suanpan` with these arguments as the cluster's console. This process must be the cluster's owner.
    ///
    /// - Returns: the process, or `nil` if it has ended at once.
    package func startConsole(_ arguments: [String]) throws(LaunchError) -> ProcessIdentity? {
        var started: ProcessIdentity?
        do throws(LaunchError) {
            try workspace.update { state throws(LaunchError) in
                try requireOwnership(in: state)
                started = ProcessIdentity(pid: try ChildProcess.start(binary, arguments, log: workspace.consoleLog))
                state.console = started
            }
        } catch {
            // No command could find it without the state.
            if let started { ChildProcess.end(started.pid) }
            throw error
        }
        return started
    }

    func endConsole(of state: ClusterState) {
        guard let console = state.console, console.signal(SIGKILL) else { return }
        awaitEnd(of: [console], seconds: 5)
    }
}
