import ClearingModel
import Glibc

/// The simulated banks of a cluster. One process responds for all participants except FX providers.
///
/// It starts after the first node, and ends with the last one. Nodes work without it, but then authorisation requests
/// time out.
extension Launcher {
    /// Starts the banks, unless they were started since the cluster runs. Banks that have crashed, or that somebody has
    /// killed, do not come back by themselves.
    func startBanks() {
        do throws(LaunchError) {
            let state = try workspace.state()
            guard let banks = state.banks, banks.process == nil, !state.running.isEmpty else { return }
            try bringUp(.banks)
        } catch {
            progress("the simulated banks were not started: \(error)")
        }
    }

    /// Kills the banks if no node runs any more. Nothing of them is needed later.
    func endBanksWithoutNodes() throws(LaunchError) {
        let state = try workspace.state()
        guard state.running.isEmpty, let process = state.banks?.process else { return }
        _ = killBanks(process)
        // Meanwhile another command may have started the cluster with new banks. If a full disk cannot take this, the
        // next start does it.
        try? workspace.update { state in
            if state.banks?.process == process { state.banks = ClusterState.Banks() }
        }
    }

    /// Kills the banks. Returns whether they were running.
    package func killBanks() throws(LaunchError) -> Bool {
        guard let process = try workspace.state().banks?.process else { return false }
        return killBanks(process)
    }

    func killBanks(_ process: ProcessIdentity) -> Bool {
        let wasRunning = process.signal(SIGKILL)
        awaitEnd(of: [process], seconds: 5)
        return wasRunning
    }

    /// Starts the banks again, also if they run. If they are not ready in time, throws an error.
    package func restartBanks() throws(LaunchError) {
        let state = try workspace.state()
        guard let banks = state.banks, try !workspace.isElsewhere() else {
            throw .usage(
                "this cluster has no banks of its own: 'suanpan simulate bank\(workspace.flag)' simulates some")
        }
        guard !state.running.isEmpty else { throw .notRunning(workspace: workspace.root) }
        try requireNoStop(in: state)
        if let process = banks.process { _ = killBanks(process) }
        try bringUp(.banks)
        guard try areBanksReady(after: banks.process) else { throw .failed(banksNotReady) }
    }

    /// Waits until the banks are ready for all generated participants. If they do not, only says so.
    package func awaitBanks() throws(LaunchError) {
        if try !areBanksReady() { progress(banksNotReady) }
    }

    private var banksNotReady: String {
        "the simulated banks are not ready yet: see 'suanpan cluster status\(workspace.flag)' and \(workspace.bankLog)"
    }

    /// Waits until the banks are ready for all generated participants. Returns `false` if they do not in time, or if
    /// they have ended.
    ///
    /// - Parameter earlier: a process of the banks that has ended. The wait is for the next one.
    private func areBanksReady(after earlier: ProcessIdentity? = nil) throws(LaunchError) -> Bool {
        let deadline = Deadline(seconds: startSeconds)
        while true {
            let state = try workspace.state()
            guard let banks = state.banks else { return true }
            let isNew = banks.process != nil && banks.process != earlier
            if isNew, let authorising = banks.authorising, authorising >= state.participants { return true }
            if deadline.hasPassed || (isNew && !banks.isRunning) { return false }
            if shouldStop() { throw .interrupted }
            Deadline.pause(milliseconds: 50)
        }
    }
}
