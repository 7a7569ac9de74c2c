import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

/// What a step with the user's commands adds to the life cycle of a fault. The supervisor executes none of them. It
/// only notes the fault, and lets the named nodes run again when it ends.
extension Run {
    /// Returns `nil` if the fault has no command.
    func startCommand(of fault: Fault, on ids: [NodeID], _ children: [ChildStatus]) async throws -> UserCommand? {
        guard case .command(_, let command) = fault else { return nil }
        let nodes = try testbed.workspace.topology().nodes.filter { ids.contains($0.id) }
        let pids = nodes.compactMap { node in children.first { $0.node == node.id && $0.isRunning }?.pid }
        func list(_ values: [some CustomStringConvertible]) -> String {
            values.map(\.description).joined(separator: " ")
        }
        let variables: [String: String?] = [
            "SUANPAN_DIR": testbed.workspace.root,
            "SUANPAN_NODE_IDS": list(nodes.map(\.id)),
            "SUANPAN_NODE_HOSTS": list(nodes.map(\.address)),
            "SUANPAN_NODE_PORTS": list(nodes.map(\.port)),
            "SUANPAN_NODE_PIDS": testbed.isElsewhere ? nil : list(pids),
        ]
        return try await UserCommand(command, variables: variables)
    }

    /// Notes what the commands do to the nodes. A node that they hit last may show that only after they have ended.
    func watchVictims(_ sample: ClusterSampler.Sample) {
        for position in faults.indices where faults[position].command != nil {
            let fault = faults[position].record
            guard sample.time > fault.begin, !faults[position].isOver || sample.time < (fault.end ?? 0) + 1 else {
                continue
            }
            // A node that another step names is that step's business.
            let named = (faults.filter { !$0.isOver }.map(\.record) + changes.map(\.record)).flatMap(\.nodes)
            for node in faults[position].followCommand(sample.status, named: named + fault.nodes) {
                record.failures.append("node \(node) went down during fault \(fault.number), which does not name it")
            }
        }
    }

    /// Ends the fault when its undoing has ended.
    func watchCommand(_ position: Int, _ sample: ClusterSampler.Sample) async throws {
        guard let command = faults[position].command, sample.time > faults[position].record.begin else { return }
        let number = faults[position].record.number
        guard faults[position].record.end == nil else { return try await restartLateVictims(position) }
        guard command.state.ended != nil else { return }
        timeline.end(number)
        try await endCommand(position)
        guard faults[position].record.end != nil else { return }
        try await supervisor.end(faults[position].active)
        updateExcuses()
    }

    /// Undoes all commands at once, and waits for that. Those that still run are killed first.
    func abortCommands() async {
        let open = faults.indices.filter { faults[$0].command != nil && faults[$0].record.end == nil }
        for position in open { faults[position].command?.abort() }
        for position in open where !faults[position].isOver {
            try? await experiment.progress(.undoing(faults[position].record))
            await faults[position].command?.awaitEnd()
            try? await endCommand(position)
        }
    }

    /// If the undoing has failed, nobody knows the state of the cluster. So the run ends, and injects nothing more.
    private func endCommand(_ position: Int) async throws {
        faults[position].noteUndoing(clock)
        let fault = faults[position].record
        if fault.end == nil { record.lastingOutage = "fault \(fault.number) was not undone" }
        try await experiment.progress(.ended(fault))
    }

    /// A signal from the user's commands may take effect only after the fault has ended. A node whose new process ends
    /// too stays down.
    private func restartLateVictims(_ position: Int) async throws {
        let held = try await supervisor.faults().flatMap(\.holds)
        for victim in faults[position].ended(among: try await supervisor.children()) where !held.contains(victim.name) {
            try await supervisor.start(victim.child)
        }
    }
}
