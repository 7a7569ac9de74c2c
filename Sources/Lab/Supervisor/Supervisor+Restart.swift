import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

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
        _ nodes: [NodeID], program: String?, overridesFaults: Bool, progress: @escaping @Sendable (String) -> Void
    ) async throws -> [NodeID] {
        now.changes += 1
        defer { now.changes -= 1 }
        if overridesFaults {
            try await change { $0.takeFromFaults(nodes.map { Child.node($0).name }, progress: progress) }
        }
        noteStartByUser()
        let running = now.runningNodes
        var left = nodes.filter { !running.contains($0) } + nodes.filter(running.contains)
        var started: [NodeID] = []
        var errors: [Failure] = []
        defer {
            if !left.isEmpty, now.phase == .running {
                progress("not restarted: \(left.named)")
                let option = program.map { " --program \($0.shellWord)" } ?? ""
                progress("to continue: suanpan cluster restart \(left.target)\(option)")
            }
        }
        while let node = left.first {
            try Task.checkCancellation()
            let runs = now.runningNodes.contains(node)
            if runs, !errors.isEmpty { break }
            if runs { try await awaitTurn(of: node, progress: progress) }
            defer { if runs { now.restarting = nil } }
            try workspace.install(program, for: [.node(node)])
            left.removeFirst()
            do {
                // An unstructured task does not inherit cancellation, so the node's restart is not interrupted halfway.
                if try await Task(operation: { try await self.replace(node, runs: runs, progress) }).value {
                    started.append(node)
                    progress("node \(node): started")
                }
            } catch let error as Failure {
                try requireRunning()
                errors.append(error)
            }
        }
        guard errors.isEmpty else { throw Failure.several(errors) }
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
            let behind = status.nodes.filter { $0.state == .starting || status.isBehind($0) }.map(\.id)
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
            throw Failure.timeout(
                waitingFor: "the return of \(awaited.named)", Self.catchUpTimeout,
                state: "'suanpan cluster status' says why; node \(node) was not stopped")
        }
    }

    /// Stops the node if it runs, starts it, and waits until it responds. Returns `false` if a fault stops the node.
    private func replace(_ node: NodeID, runs: Bool, _ progress: @Sendable (String) -> Void) async throws -> Bool {
        let child = Child.node(node)
        guard try workspace.state().node(node) != nil else { throw Failure.usage("there is no node \(node)") }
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
        let responds = try await waitUntil(for: .startTimeout) {
            try requireRunning()
            if now.fault(stopping: child.name) != nil { return true }
            if let status = now[node], !status.isRunning { throw status.failure("while starting", in: workspace) }
            guard let seen = try await workspace.survey().nodes.first(where: { $0.id == node }) else { return false }
            // A node on an empty disk has no status before its shards have leaders. It says why it waits.
            return seen.accepted != nil || seen.why != nil && !workspace.hasData(node)
        }
        guard responds else {
            throw Failure.timeout(
                waitingFor: "a response from node \(node)", .startTimeout, state: "see \(workspace.logFile(node))")
        }
        return true
    }

    // MARK: - With an empty disk

    /// Stops a node if it runs, empties its data directory, and starts it.
    func wipe(_ node: NodeID, progress: @escaping @Sendable (String) -> Void) async throws {
        try requireRunning()
        now.changes += 1
        defer { now.changes -= 1 }
        // Two wipes at once could each count on the disk of the other.
        try await change { supervisor in
            let workspace = supervisor.workspace
            let name = Child.node(node).name
            try await workspace.survey().requireRuns(without: [node])
            let ran = supervisor.now.runningNodes.contains(node)
            _ = await supervisor.terminate([node])
            do {
                if workspace.hasData(node) { try await workspace.awaitQuorum(without: node, progress: progress) }
                try await workspace.requireUnusedDisks(of: [node])
                try workspace.wipe(node)
            } catch {
                if ran, supervisor.now.fault(stopping: name) == nil { try await supervisor.launch([.node(node)]) }
                throw error
            }
            progress("node \(node): its disk is empty")
            supervisor.takeFromFaults([name], progress: progress)
            try await supervisor.launch([.node(node)])
        }
        _ = try await replace(node, runs: false, progress)
    }
}

extension Workspace {
    /// Waits until all Raft groups of a node whose process has ended have a quorum without it.
    ///
    /// A leader without a quorum steps down within `Limits.electionTimeoutMaximum`. So a leader that leads for longer
    /// has a quorum, and the ended node is not part of it.
    func awaitQuorum(without node: NodeID, progress: (String) -> Void) async throws {
        progress("checking that every shard has a quorum without node \(node); this takes up to 10 s")
        var since: [ShardID: (term: UInt64, at: MonotonicTime)] = [:]
        var waiting: [ShardID] = []
        let hasQuorum = try await waitUntil(for: .seconds(10)) {
            let groups = try await survey().groups
            let led = groups.filter { $0.leader != nil && $0.leader != node }
            let now = Clocks.monotonic()
            since = since.filter { id, first in led.contains { $0.id == id && $0.term == first.term } }
            since.merge(led.map { ($0.id, ($0.term, now)) }) { first, _ in first }
            waiting = groups.filter { group in
                group.replicas.contains(node)
                    && now <= (since[group.id]?.at ?? now) + Limits.electionTimeoutMaximum * 2
            }.map(\.id)
            return waiting.isEmpty
        }
        if hasQuorum { return }
        throw Failure(
            .wouldLoseData,
            "no quorum for \(waiting.named) without node \(node). Nothing was removed. Bring the other nodes back "
                + "first: see 'suanpan cluster status'. If their data is permanently lost, see 'suanpan admin "
                + "recover'")
    }
}

extension ClusterStatus {
    /// Throws an error if only these nodes have runs or old entries that others still need, or one side of a fork.
    func requireRuns(without nodes: [NodeID]) throws(Failure) {
        let isContradicting = self.nodes.contains { node in
            nodes.contains(node.id)
                && node.notVoting.contains { $0.reason.why.hasPrefix(NodeStatus.NotVoting.contradiction) }
        }
        if isContradicting || blockers?.contains(where: { $0.reason.kind == .forked }) == true {
            throw Failure(
                .wouldLoseData,
                "replicas differ, and this disk may have the only copy of payments: move its data away instead")
        }
        let needed = shards(wholeOnlyOn: nodes)
        guard needed.isEmpty else {
            throw Failure(
                .wouldLoseData,
                "old payments would be lost: the other replicas of \(needed.named) still fetch them. Wait")
        }
    }
}
