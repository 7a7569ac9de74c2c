import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor

/// A step with the user's commands. The supervisor executes none of them. It only notes the fault, and lets the named
/// nodes run again when it ends.
final class CommandFault: InjectedFault {
    private var command: UserCommand?
    /// In how many samples in a row each node was down that no step names.
    private var unexplained: [NodeID: Int] = [:]

    override func begin() async throws {
        guard case .command(_, let lines) = step.fault else { return }
        let nodes: [TopologyNode] = try run.testbed.workspace.topology().nodes.filter { record.nodes.contains($0.id) }
        let pids: [Int32] = nodes.compactMap { node in processes.first { $0.node == node.id }?.pid }
        func list(_ values: [some CustomStringConvertible]) -> String {
            values.map(\.description).joined(separator: " ")
        }
        let variables: [String: String?] = [
            "SUANPAN_DIR": run.testbed.workspace.root,
            "SUANPAN_NODE_IDS": list(nodes.map(\.id)),
            "SUANPAN_NODE_HOSTS": list(nodes.map(\.address)),
            "SUANPAN_NODE_PORTS": list(nodes.map(\.port)),
            "SUANPAN_NODE_PIDS": run.testbed.isRemote ? nil : list(pids),
        ]
        command = try await UserCommand(lines, variables: variables)
        if let began = command?.state.began { record.begin = run.clock.seconds(at: began) }
    }

    /// The undoing may take long. `watch` sees its end.
    override func end() async -> FaultEvent? {
        command?.undo()
        return nil
    }

    /// Only the undoing ends the fault, and `watch` collects its evidence.
    override func noteEnd() {}
    override func collectEvidence() async {}
    override func cancel() { if record.end == nil { command?.abort() } }

    override func awaitCancellation() async {
        guard record.end == nil, !isOver else { return }
        try? await run.experiment.progress(.undoing(record))
        await command?.awaitEnd()
        noteUndoing()
        try? await run.experiment.progress(.ended(record))
    }

    /// The commands may call Suanpan to hit the nodes that the step names.
    override func explains(_ intervention: Intervention) -> Bool {
        let time: Double = run.clock.seconds(at: intervention.time)
        return record.begin - 1 <= time && time <= record.end ?? .infinity && !intervention.nodes.isEmpty
            && intervention.nodes.allSatisfy(record.nodes.contains)
    }

    override func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        guard sample.time > record.begin else { return nil }
        // A node that the commands hit last may show that only after they have ended.
        if !isOver || sample.time < (record.end ?? 0) + 1 { watchVictims(sample.status, claimed + record.nodes) }
        if !isOver, record.end != nil { try await restartLateVictims() }
        guard !isOver, record.end == nil, command?.state.ended != nil else {
            return try await super.watch(sample, claimed: claimed)
        }
        noteUndoing()
        // The user must see a command's failure even if the supervisor fails too.
        try await run.experiment.progress(.ended(record))
        if record.end != nil { try await undo() }
        return nil
    }

    /// Takes the states of the named nodes as evidence. Any other node that goes down fails the run.
    private func watchVictims(_ status: ClusterStatus, _ claimed: [NodeID]) {
        for (_, node) in nodes(in: status) where node.state != .running {
            let seen: String = "node \(node.id): \(node.state.rawValue)"
            if !record.evidence.contains(seen) { record.evidence.append(seen) }
        }
        let explained: [NodeID] = claimed + before.filter { $0.state == .stopped }.map(\.id)
        let down: [NodeID] = status.nodes.filter { $0.state == .stopped && !explained.contains($0.id) }.map(\.id)
        unexplained = Dictionary(uniqueKeysWithValues: down.map { ($0, unexplained[$0, default: 0] + 1) })
        // One lost connection to another machine proves nothing.
        for node in down where unexplained[node] == 2 {
            run.record.failures.append("node \(node) went down during fault \(record.number), which does not name it")
        }
    }

    /// If the undoing has failed, nobody knows the state of the cluster. So the run ends, and injects nothing more.
    private func noteUndoing() {
        guard let state = command?.state else { return }
        // No status shows what a tool has done to a link or a processor.
        if state.hasSucceeded { record.evidence.append("command exited with code 0") }
        (record.runFailure, record.undoFailure) = (state.runFailure, state.undoFailure)
        if state.undoFailure == nil { record.end = state.ended.map(run.clock.seconds) } else { isOver = true }
        if record.end == nil { run.record.lastingOutage = "fault \(record.number) was not undone" }
    }

    /// A signal from the commands may take effect only after the fault has ended. A node whose new process ends too
    /// stays down.
    private func restartLateVictims() async throws {
        guard let now = try run.testbed.supervision() else { return }
        for child in now.children where !child.isRunning && processes.contains(where: { $0.pid == child.pid }) {
            if !now.faults.flatMap(\.holds).contains(child.name) { try await run.testbed.supervisor.start(child.child) }
        }
    }
}
