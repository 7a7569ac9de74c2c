import ClearingModel
import Glibc
import Wire

/// Signals, restarts, stops and deletes the nodes of a cluster that was started before.
extension Launcher {
    /// The processes that run these nodes now. A command reads them once. If it read them again later, it could find
    /// the processes that a newer command has started.
    private func processes(of nodes: [NodeID], in state: ClusterState) -> [ClusterState.Node] {
        nodes.compactMap(state.node).filter(\.isRunning)
    }

    /// Sends a signal to nodes. Returns the nodes that were alive and got the signal.
    @discardableResult
    private func signal(_ nodes: [ClusterState.Node], _ number: Int32) -> [NodeID] {
        nodes.filter { $0.process?.signal(number) ?? false }.map(\.nodeID)
    }

    /// Sends SIGKILL, which ends the processes at once, like a crash. Waits until they have ended. The banks end with
    /// the last node.
    package func kill(_ nodes: [NodeID]) throws(LaunchError) -> [NodeID] {
        try kill(processes: processes(of: nodes, in: workspace.state()))
    }

    private func kill(processes nodes: [ClusterState.Node]) throws(LaunchError) -> [NodeID] {
        let killed = signal(nodes, SIGKILL)
        try requireEnd(of: nodes, seconds: 5)
        try endBanksWithoutNodes()
        return killed
    }

    /// Sends SIGSTOP. The processes pause, and their connections stay open.
    package func pause(_ nodes: [NodeID]) throws(LaunchError) -> [NodeID] {
        signal(processes(of: nodes, in: try workspace.state()), SIGSTOP)
    }

    /// Sends SIGCONT. Paused processes continue. The signals that they have missed reach them now.
    package func unpause(_ nodes: [NodeID]) throws(LaunchError) -> [NodeID] {
        signal(processes(of: nodes, in: try workspace.state()), SIGCONT)
    }

    /// Says in which state an interrupted command leaves the nodes, and which command continues. `nil` = there is
    /// nothing left to do.
    package func explainInterruption(_ groups: [(state: String, nodes: [NodeID])] = [], next: String?) {
        let states = groups.filter { !$0.nodes.isEmpty }.map { "\($0.state): \($0.nodes.named)" }
        let command = next.map { ["to continue: suanpan cluster \($0)\(workspace.flag)"] } ?? []
        progress((states + command).joined(separator: "\n"))
    }

    /// Starts a program, and does not wait for it. If a launcher runs in the foreground, that launcher starts it.
    func bringUp(_ program: ClusterProgram) throws(LaunchError) {
        let state = try workspace.state()
        let launcher = state.launcher
        if let launcher, launcher.isAlive, launcher != ProcessIdentity.current {
            // The launcher must start the process itself. Only then does the process end together with the launcher.
            try FileStore.makeDirectory(workspace.requestDirectory)
            try FileStore.replace(workspace.request(program), with: "\(stops ?? state.stops ?? 0)")
        } else {
            try launch(program, foreground: launcher != nil && launcher == ProcessIdentity.current)
        }
    }

    /// The programs that the launcher in the foreground should start.
    private var requests: [ClusterProgram] {
        // A request that is still being written has a longer name.
        (FileStore.names(workspace.requestDirectory) ?? []).compactMap { ClusterProgram(name: $0.dropFirst(6)) }
    }

    /// Waits until the launcher in the foreground has started what other commands have requested, at most a second.
    func awaitRequests() throws(LaunchError) {
        let launcher = try workspace.state().launcher
        guard launcher != ProcessIdentity.current, launcher?.isAlive == true else { return }
        _ = Deadline(seconds: 1).await(every: 5) { requests.isEmpty ? true : nil }
    }

    /// Starts one node and waits until it responds. Returns `false` if a fault stops the node.
    package func startOne(_ node: NodeID) throws(LaunchError) -> Bool {
        let state = try workspace.state()
        // A fault that has just ended may have started the node already.
        let dead = state.node(node)?.process.flatMap { $0.isAlive ? nil : $0 }
        try requireUsableData(node, in: state)
        guard try bringUpUnlessStopped(node) else { return false }
        let deadline = Deadline(seconds: startSeconds)
        while true {
            let state = try workspace.state()
            try requireNoStop(in: state)
            if let entry = state.node(node), let process = entry.process, process != dead {
                guard process.isAlive else { throw ClusterProgram.node(node).death(process.pid, in: workspace) }
                if NodeStatus.fetch(entry) != nil { return true }
            }
            try keepWaiting(
                deadline,
                orThrow: .timeout(
                    waitingFor: "a response from node \(node)", seconds: startSeconds,
                    state: "see \(workspace.logFile(node))"))
        }
    }

    /// Sends SIGTERM. The nodes hand over their leadership and end. If some nodes do not end in time, the error names
    /// them. If `hurry` returns true, the wait ends with `LaunchError.interrupted`.
    package func stop(_ nodes: [NodeID], hurry: () -> Bool = { false }) throws(LaunchError) {
        let state = try workspace.state()
        try requireNoStop(in: state)
        let running = processes(of: nodes, in: state)
        terminate(running)
        try requireEnd(of: running, seconds: stopSeconds, hurry: hurry)
    }

    private func terminate(_ nodes: [ClusterState.Node]) {
        // A paused process receives SIGTERM only after it continues.
        signal(nodes, SIGCONT)
        signal(nodes, SIGTERM)
    }

    private func requireEnd(
        of nodes: [ClusterState.Node], seconds: Int, hurry: () -> Bool = { false }
    ) throws(LaunchError) {
        awaitEnd(of: nodes.compactMap(\.process), seconds: seconds, hurry: hurry)
        let left = nodes.filter(\.isRunning)
        guard let first = left.first else { return }
        if hurry() { throw .interrupted }
        let names = left.map { "node \($0.id) (pid \($0.process!.pid))" }.joined(separator: ", ")
        throw .failed(
            "still there after \(seconds) s: \(names); 'suanpan cluster kill \(first.id)\(workspace.flag)' ends it")
    }

    /// Waits until these processes have ended, the time is over, or `hurry` returns true.
    func awaitEnd(of processes: [ProcessIdentity], seconds: Int, hurry: () -> Bool = { false }) {
        let deadline = Deadline(seconds: seconds)
        while processes.contains(where: \.isAlive), !deadline.hasPassed, !hurry() { Deadline.pause(milliseconds: 20) }
        for process in processes { _ = ChildProcess.reap(process.pid) }
    }

    /// Finds the processes that are missing in the cluster's state, because a command was killed right after it had
    /// started them.
    private func findLostProcesses(_ state: inout ClusterState) {
        for program in state.programs where state[program]?.isAlive != true {
            if let process = program.find(in: workspace) { state[program] = process }
        }
    }

    /// Ends all faults. From now on, no command that runs already starts a node (`untilStopped`).
    ///
    /// Returns the state of that moment. Its processes are the ones that must end.
    ///
    /// - Parameter onlyOwn: whether this process must be the cluster's owner.
    private func beginStop(onlyOwn: Bool) throws(LaunchError) -> ClusterState {
        var stopped = try workspace.state()
        if onlyOwn { try requireOwnership(in: stopped) }
        try despiteFullDisk { () throws(LaunchError) in try forgetFaults(onlyOwn: onlyOwn) }
        try despiteFullDisk { () throws(LaunchError) in
            try workspace.update { state throws(LaunchError) in
                if onlyOwn { try requireOwnership(in: state) }
                findLostProcesses(&state)
                stopped = state
                state.stops = (state.stops ?? 0) + 1
                if state.owner != ProcessIdentity.current { state.owner = nil }
            }
        }
        return stopped
    }

    /// Only reports the error of a step. A full disk cannot take new files, but that must not keep the nodes running.
    private func despiteFullDisk(_ step: () throws(LaunchError) -> Void) throws(LaunchError) {
        do {
            try step()
        } catch {
            if case .takenOver = error { throw error }
            progress("\(error)")
        }
    }

    /// Ends the console and the banks, and forgets the processes that have ended. What newer commands have started
    /// stays.
    ///
    /// - Parameter stopped: the result of `beginStop`.
    private func endStop(of stopped: ClusterState) throws(LaunchError) {
        endConsole(of: stopped)
        try endBanksWithoutNodes()
        // If a full disk cannot take this, the next start does it.
        try? workspace.update { state in
            guard state.owner == nil || state.owner == stopped.owner else { return }
            state.removeCPULimits()
            for index in state.nodes.indices where !state.nodes[index].isRunning { state.nodes[index].process = nil }
            if state.running.isEmpty { state.launcher = nil }
        }
    }

    /// Ends all faults, and stops all nodes and then the banks. Returns whether any node was running.
    package func down() throws(LaunchError) -> Bool {
        let stopped = try beginStop(onlyOwn: false)
        let running = stopped.running
        terminate(running)
        do throws(LaunchError) {
            try requireEnd(of: running, seconds: stopSeconds, hurry: shouldStop)
        } catch {
            if case .interrupted = error { try explainDown() }
            throw error
        }
        try endStop(of: stopped)
        return !running.isEmpty
    }

    private func explainDown() throws(LaunchError) {
        let nodes = try workspace.state().nodes
        let stopping = nodes.filter(\.isRunning).map(\.nodeID)
        let stopped = nodes.map(\.nodeID).filter { !stopping.contains($0) }
        explainInterruption([("stopped", stopped), ("still stopping", stopping)], next: "down")
    }

    /// Stops all nodes and the banks when the launcher itself ends. Kills the nodes that take too long; if `hurry`
    /// returns true, kills all that still run.
    ///
    /// Returns the nodes that were killed.
    ///
    /// - Parameter onlyOwn: whether this process must be the cluster's owner. Then a cluster that another command has
    ///   stopped or claimed stays as it is, and the error is `LaunchError.takenOver`.
    package func drain(onlyOwn: Bool = true, hurry: () -> Bool) throws(LaunchError) -> [NodeID] {
        let stopped = try beginStop(onlyOwn: onlyOwn)
        let running = stopped.running
        terminate(running)
        awaitEnd(of: running.compactMap(\.process), seconds: stopSeconds, hurry: hurry)
        let killed = try kill(processes: running)
        try endStop(of: stopped)
        return killed
    }

    /// Deletes the cluster with its data, also if its creation was interrupted. Throws an error if a node still runs.
    ///
    /// - Parameters:
    ///   - onlyOwn: whether this process must be the cluster's owner.
    ///   - keepsDirectory: whether the workspace stays, even if it is empty.
    package func purge(onlyOwn: Bool = false, keepsDirectory: Bool = false) throws(LaunchError) {
        // A cluster that is half created has no owner yet.
        let wasUnfinished = try onlyOwn ? false : removeUnfinished()
        if !wasUnfinished { try removeFiles(onlyOwn: onlyOwn) }
        // This removes the workspace only if it is empty. Other files of the user stay, for example journals.
        if !keepsDirectory { rmdir(workspace.root) }
    }

    private func removeFiles(onlyOwn: Bool) throws(LaunchError) {
        guard workspace.hasCluster else { throw .noCluster(workspace: workspace.root) }
        // Nobody can start a node meanwhile. Nothing is written, because the disk may be full.
        let lock = try workspace.lock(workspace.lockFile)
        defer { close(lock) }
        var state = try workspace.state()
        if onlyOwn { try requireOwnership(in: state) }
        findLostProcesses(&state)
        let running = state.running
        guard running.isEmpty else {
            throw .failed(
                "still running: \(running.map(\.nodeID).named). 'suanpan cluster down\(workspace.flag)' stops them")
        }
        if let banks = state.banks?.process { _ = killBanks(banks) }
        endConsole(of: state)
        if state.cpus != nil { CPUCgroups.ofThisMachine?.remove(state.cluster) }
        for node in state.nodes { try FileStore.removeAll(workspace.nodeDirectory(node.nodeID)) }
        for path in [
            workspace.certificates.directory, workspace.topologyFile, workspace.requestDirectory, workspace.bankLog,
            workspace.faultFile, workspace.faultLock, workspace.faultLog, workspace.centralBankFile,
            workspace.consoleLog, workspace.targetFile, workspace.agreementFile, workspace.codeDirectory,
            workspace.settlementRefusalFile, workspace.centralBankRevisionFile,
        ] {
            try FileStore.removeAll(path)
        }
        // What killed commands have half written.
        let temporary = #/((cluster|faults|central-bank|prometheus-targets)\.json|topology\.yaml)\.[0-9]+\.tmp/#
        for name in FileStore.names(workspace.root) ?? [] where name.wholeMatch(of: temporary) != nil {
            try FileStore.removeAll("\(workspace.root)/\(name)")
        }
        // Remove this file last. If the command is interrupted before this point, the user can repeat it.
        try FileStore.removeAll(workspace.stateFile)
        try FileStore.removeAll(workspace.lockFile)
    }

    // MARK: - In the foreground

    /// Checks once for programs that have ended, and starts those that other commands have requested. Call this a few
    /// times a second.
    ///
    /// Returns the programs that have ended since the last call, and how each ended.
    package func superviseOnce(
        ended: inout Set<ClusterProgram>
    ) throws(LaunchError) -> [(program: ClusterProgram, how: String)] {
        var events: [(program: ClusterProgram, how: String)] = []
        for program in requests {
            var launcher = self
            launcher.stops = FileStore.read(workspace.request(program)).flatMap { Int($0) }
            do throws(LaunchError) {
                try launcher.launch(program, foreground: true)
            } catch {
                // The request is meant for a newer launcher.
                if case .takenOver = error { break }
                // Report the error and continue. An error thrown here would end this process, and all other nodes with
                // it.
                events.append((program, "was not started: \(error)"))
            }
            // Whoever sees no request finds the process in the cluster's state.
            unlink(workspace.request(program))
        }
        let state = try workspace.state()
        for program in state.programs {
            guard let process = state[program], !process.isAlive else {
                if state[program] != nil { ended.remove(program) }
                continue
            }
            let how = ChildProcess.reap(process.pid)
            if ended.insert(program).inserted { events.append((program, how?.description ?? "ended")) }
        }
        return events
    }
}
