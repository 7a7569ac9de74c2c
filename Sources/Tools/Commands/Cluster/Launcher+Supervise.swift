import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster

extension Launcher {
    /// Watches the nodes and the banks in the foreground until Ctrl-C. Then stops everything. Throws an error if all
    /// nodes have ended by themselves.
    ///
    /// If another command has stopped the cluster, this one leaves it alone, because it may run again.
    ///
    /// - Parameters:
    ///   - started: when the cluster started.
    ///   - next: what the user can type meanwhile. It is printed last.
    func supervise(since started: UInt64, next: String? = nil) throws {
        Terminal.note("running in the foreground; Ctrl-C stops the cluster")
        if let next { Terminal.out(next) }
        let killed: [NodeID]
        do throws(LaunchError) {
            try watchUntilInterrupt()
            Terminal.note("stopping; Ctrl-C again kills")
            killed = try drain { Interrupts.count > 1 }
        } catch {
            guard case .takenOver = error else { throw error }
            return Terminal.note("another command has stopped the cluster")
        }
        let seconds = (Deadline.now() - started) / 1_000_000_000
        Terminal.note(
            "ran \(seconds) s; " + (killed.isEmpty ? "every node stopped gracefully" : "killed: \(killed.named)"))
        throw ExitCode(ExitStatus.interrupted)
    }

    private func watchUntilInterrupt() throws(LaunchError) {
        var ended: Set<ClusterProgram> = []
        while true {
            // A fault that has killed all nodes starts them again when it ends. It requests their start, and then it
            // leaves the list. So this has to read the list before the requests.
            let wereHeld = areNodesHeld
            for (program, how) in try superviseOnce(ended: &ended) { Terminal.note("\(program) \(how)") }
            let state = try workspace.state()
            try requireOwnership(in: state)
            if state.running.isEmpty, !state.isRestarting, !wereHeld, !areNodesHeld {
                // Without an owner, the nodes have ended because another command has stopped them.
                guard state.owner != nil else { throw .takenOver(workspace: workspace.root) }
                _ = try drain { true }
                throw .failed("no node runs any more: 'suanpan cluster logs\(workspace.flag)' shows why")
            }
            if Interrupts.count > 0 { return }
            Deadline.pause(milliseconds: 100)
        }
    }

    /// Whether a fault keeps nodes from running.
    private var areNodesHeld: Bool { ((try? workspace.activeFaults()) ?? []).contains(where: \.stopsNodes) }
}
