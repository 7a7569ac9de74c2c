import ClearingModel

/// A rolling restart: nodes restart one at a time, so that a shard is interrupted only for as long as an election
/// takes.
extension Launcher {
    /// Starts the nodes that do not run, and then restarts the others. A running node stops only after all other nodes
    /// have caught up.
    ///
    /// If a node cannot start, the other stopped nodes are started all the same. But no running node is stopped then,
    /// because its shards could lose their quorum.
    ///
    /// Nodes that a fault stops are left alone (`takeFromFaults` frees them first).
    ///
    /// An interruption never leaves a node stopped that was running: a node that got SIGTERM is started first.
    ///
    /// If the whole cluster was stopped, the banks start too. The restart ends if another command stops the cluster.
    package func restart(_ nodes: [NodeID]) throws(LaunchError) {
        let launcher = try untilStopped()
        try endBanksWithoutNodes()
        defer { launcher.startBanks() }
        let running = try workspace.state().running.map(\.nodeID)
        var left = nodes.filter { !running.contains($0) } + nodes.filter { running.contains($0) }
        var started: [NodeID] = []
        var errors: [LaunchError] = []
        defer { try? workspace.update { if $0.restart?.process == ProcessIdentity.current { $0.restart = nil } } }
        do throws(LaunchError) {
            while let node = left.first {
                if try workspace.state().node(node)?.isRunning ?? false {
                    guard errors.isEmpty else { break }
                    try launcher.stopAfterCatchUp(node)
                }
                left.removeFirst()
                started.append(node)
                do throws(LaunchError) {
                    if try launcher.startOne(node) { progress("node \(node): started") } else { started.removeLast() }
                } catch {
                    switch error {
                    case .interrupted, .notRunning: throw error
                    default: break
                    }
                    started.removeLast()
                    errors.append(error)
                }
            }
        } catch {
            if case .interrupted = error { try explainRestart(started: started, left: left) }
            throw error
        }
        guard !errors.isEmpty else { return }
        if !left.isEmpty {
            progress(
                "not restarted, because another node is missing: \(left.named). To restart anyway: "
                    + "suanpan cluster restart \(left.target)\(workspace.flag)")
        }
        throw .several(errors)
    }

    /// Waits until all other nodes have caught up, then stops this one. Leaves it alone if a fault stops it, or begins
    /// to during the wait.
    private func stopAfterCatchUp(_ node: NodeID) throws(LaunchError) {
        if shouldStop() { throw .interrupted }
        // From now on `cluster status` says that the node is starting, even while it does not run.
        let restart = ProcessIdentity.current.map { ClusterState.Restart(process: $0, node: node.rawValue) }
        try workspace.update { state throws(LaunchError) in
            try requireNoStop(in: state)
            state.restart = restart
        }
        let topology = try workspace.topology()
        let deadline = Deadline(seconds: catchUpSeconds)
        var awaited: [NodeID] = []
        while true {
            if try workspace.fault(stopping: node) != nil { return }
            let status = try workspace.status(topology)
            let behind = status.nodes.filter { $0.state == .starting || status.isBehind($0) }.map { NodeID($0.id) }
                .filter { $0 != node }
            try requireNoStop(in: workspace.state())
            if behind.isEmpty { break }
            if behind != awaited { progress("node \(node): stops when the others have caught up: \(behind.named)") }
            awaited = behind
            try keepWaiting(
                deadline,
                orThrow: .timeout(
                    waitingFor: "the return of \(behind.named)", seconds: catchUpSeconds,
                    state: "'suanpan cluster status\(workspace.flag)' says why; node \(node) was not stopped"))
        }
        progress("node \(node): stopping")
        try stop([node])
    }

    private func explainRestart(started: [NodeID], left: [NodeID]) throws(LaunchError) {
        let state = try workspace.state()
        let running = left.filter { state.node($0)?.isRunning ?? false }
        let stopped = left.filter { !running.contains($0) }
        explainInterruption(
            [("stopped", stopped), ("started", started), ("not restarted yet", running)],
            next: left.isEmpty ? nil : "restart \(left.target)")
    }
}
