import ClearingModel
import Wire

/// A rolling restart: nodes restart one at a time, so that a shard is interrupted only for as long as an election
/// takes. That also holds for several restarts at once.
extension Supervisor {
    /// How long a restarted node may take to catch up with its shards.
    private static let catchUpTimeout = Duration.seconds(600)

    /// Starts the nodes that do not run, and then restarts the others. A running node stops only after all other nodes
    /// have caught up.
    ///
    /// If a node cannot start, the other stopped nodes are started all the same. But no running node is stopped then,
    /// because its shards could lose their quorum.
    ///
    /// A cancellation never leaves a node stopped that was running: a node that got SIGTERM is started first.
    ///
    /// - Parameter overridesFaults: otherwise nodes that a fault stops are left alone.
    /// - Returns: the nodes that were started.
    func restart(
        _ nodes: [NodeID], overridesFaults: Bool, progress: @escaping @Sendable (String) -> Void
    ) async throws -> [NodeID] {
        now.changes += 1
        defer { now.changes -= 1 }
        if overridesFaults {
            try await change { $0.takeFromFaults(nodes.map { Child.node($0).name }, progress: progress) }
        }
        let running = now.runningNodes
        var left = nodes.filter { !running.contains($0) } + nodes.filter(running.contains)
        var started: [NodeID] = []
        var errors: [LaunchError] = []
        defer {
            if !left.isEmpty, now.phase == .running {
                progress("not restarted: \(left.named)")
                progress("to continue: suanpan cluster restart \(left.target)\(workspace.flag)")
            }
        }
        while let node = left.first {
            try Task.checkCancellation()
            let runs = now.runningNodes.contains(node)
            if runs, !errors.isEmpty { break }
            if runs { try await awaitTurn(of: node, progress: progress) }
            defer { if runs { now.restarting = nil } }
            left.removeFirst()
            do {
                // A task of its own is not cancelled.
                if try await Task(operation: { try await self.replace(node, runs: runs, progress) }).value {
                    started.append(node)
                    progress("node \(node): started")
                }
            } catch let error as LaunchError {
                try requireRunning()
                errors.append(error)
            }
        }
        guard errors.isEmpty else { throw LaunchError.several(errors) }
        return started.sorted()
    }

    /// Waits until no other node restarts, and all others have caught up. Then it is this node that restarts.
    private func awaitTurn(of node: NodeID, progress: (String) -> Void) async throws {
        var awaited: [NodeID] = []
        let isFree = try await waitUntil(for: Self.catchUpTimeout) {
            try requireRunning()
            guard now.restarting == nil else { return false }
            now.restarting = node
            var isFree = false
            defer { if !isFree { now.restarting = nil } }
            let status = try await workspace.survey()
            let behind = status.nodes.filter { $0.state == .starting || status.isBehind($0) }.map { NodeID($0.id) }
                .filter { $0 != node }
            if behind != awaited, !behind.isEmpty {
                progress("node \(node): stops when the others have caught up: \(behind.named)")
            }
            awaited = behind
            try Task.checkCancellation()
            isFree = behind.isEmpty || now.fault(stopping: Child.node(node).name) != nil
            return isFree
        }
        guard isFree else {
            throw LaunchError.timeout(
                waitingFor: "the return of \(awaited.named)", Self.catchUpTimeout,
                state: "'suanpan cluster status\(workspace.flag)' says why; node \(node) was not stopped")
        }
    }

    /// Stops the node if it runs, starts it, and waits until it responds. Returns `false` if a fault stops the node.
    private func replace(_ node: NodeID, runs: Bool, _ progress: @Sendable (String) -> Void) async throws -> Bool {
        let child = Child.node(node)
        guard let entry = try workspace.state().node(node) else { throw LaunchError.usage("there is no node \(node)") }
        if runs, now.fault(stopping: child.name) == nil {
            progress("node \(node): stopping")
            if await !terminate([node]).isEmpty { progress("node \(node): killed, because it did not stop in time") }
        }
        let fault = try await change { supervisor -> ActiveFault? in
            if let fault = supervisor.now.fault(stopping: child.name) { return fault }
            try await supervisor.launch([child])
            return nil
        }
        if let fault {
            progress("node \(node): left alone, because of the \(fault.text)")
            return false
        }
        let responds = try await waitUntil(for: Self.startTimeout) {
            try requireRunning()
            if now.fault(stopping: child.name) != nil { return true }
            if let status = now[node], !status.isRunning { throw status.failure("while starting", in: workspace) }
            return await NodeStatus.fetch(entry) != nil
        }
        guard responds else {
            throw LaunchError.timeout(
                waitingFor: "a response from node \(node)", Self.startTimeout, state: "see \(workspace.logFile(node))")
        }
        return true
    }

    // MARK: - With an empty disk

    /// Gives a stopped node an empty disk and starts it, or continues an earlier attempt. Returns its incarnation.
    func rejoin(
        _ node: NodeID, wipe: Bool, overridesFaults: Bool, _ timeout: Duration,
        progress: @escaping @Sendable (String) -> Void
    ) async throws -> Incarnation {
        let isResumed = try await workspace.checkRejoin(node, wipe: wipe)
        guard now.runningNodes.contains(where: { $0 != node }) else {
            throw LaunchError.notRunning(workspace: workspace.root)
        }
        if !isResumed { try await workspace.awaitQuorum(without: node, timeout, progress: progress) }
        let replica = try await change { supervisor in
            // Another command may have started the node meanwhile.
            _ = try await supervisor.workspace.checkRejoin(node, wipe: wipe)
            if overridesFaults { supervisor.takeFromFaults([Child.node(node).name], progress: progress) }
            return try await supervisor.workspace.beginRejoin(node)
        }
        progress("node \(node) has an empty disk, incarnation \(replica.incarnation)")
        guard try await replace(node, runs: false, progress) else {
            throw LaunchError.failed("node \(node) has to wait until that fault ends: then the same command continues")
        }
        return replica.incarnation
    }
}
