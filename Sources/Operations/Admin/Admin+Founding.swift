import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire

/// Founds the cluster, once in its life. If it were founded again after the loss of all disks, old payment ids would
/// get new decisions.
extension Workspace {
    /// Gives all nodes the first map, or continues an interrupted attempt. Returns `false` if the cluster exists.
    ///
    /// - Parameters:
    ///   - timeout: how long a node may take to reply.
    ///   - whileWaiting: is called while a node does not reply. An error ends the wait.
    package func found(timeout: Duration, whileWaiting: () throws -> Void = {}) async throws -> Bool {
        let hadBegun = try state().founding == .begun
        guard try state().founding != .done else { return false }
        let (topology, probe) = (try topology(), try NodeProbe(self))
        var founding = Founding(topology, number: .random(in: 1 ... .max))
        var states: [FoundReply.State] = []
        while case .send(let request) = founding.step {
            if request.step == .prepare, hadBegun { throw allDisksLost }
            if request.step == .start { try update { if $0.founding == .pending { $0.founding = .begun } } }
            var reason = ""
            let reply = try await poll(for: timeout) { () -> FoundReply? in
                do throws(NodeProbe.Failure) {
                    return try await probe.send(request, to: topology.node(request.node)!)
                } catch {
                    guard case .unreachable = error else { throw LaunchError.configuration("\(error)") }
                    reason = "\(error)"
                }
                try whileWaiting()
                return nil
            }
            guard let reply else {
                throw LaunchError.timeout(
                    waitingFor: "all nodes of the new cluster", timeout,
                    state: "\(reason). Start it, and type the same command again")
            }
            states.append(reply.state)
            founding.heard(reply)
        }
        if case .refused(let reason) = founding.step, !states.contains(.started) { throw LaunchError.failed(reason) }
        try update { $0.founding = .done }
        return founding.step == .done
    }

    /// A restored cluster is founded, and has its participants.
    package func noteRestored() throws { try update { ($0.founding, $0.isImported) = (.done, true) } }

    /// Puts the generated participants into the directory. Returns `nil` if there are none, or if that was done before.
    package func importGenerated(
        caps: Population.Caps = .realistic, progress: (String) -> Void
    ) async throws -> DirectoryVersion? {
        let state = try state()
        guard state.participants > 0, !state.isImported else { return nil }
        let population = Population.generate(count: state.participants, banksAuthorise: state.hasBanks, caps: caps)
        progress("importing \(population.participants.count) participants, \(population.permissions.count) permissions")
        var changes: [DirectoryChange] = population.participants.map { .participant($0) }
        changes += population.permissions.map { .permission($0) }
        changes += population.profiles.map { .profile($0) }
        changes += Population.merchants.map { .merchant($0) }
        if try state.foreign != nil || gatewayBanks() != nil {
            let banks = Population.gatewayBanks(beside: state.participants, caps: caps)
            changes += banks.participants.map { .participant($0) } + banks.profiles.map { .profile($0) }
            changes += state.foreign?.changes(gatewayBanks: banks.participants.map(\.id), caps: caps) ?? []
            let known = Set((population.participants + banks.participants).map(\.id) + (state.foreign?.ids ?? []))
            let covered = try gatewayFile().participants.filter { $0.standsIn && known.contains($0.id) }
            changes += covered.map { .standIn($0.id, true) }
        }
        let version = try await change(changes)
        try update { $0.isImported = true }
        return version
    }

    /// Throws an error if the cluster was founded, and no node on this machine has any data left. A workspace of
    /// `cluster connect` never had any.
    package func requireData() throws(LaunchError) {
        let state = try state()
        guard state.founding == .done, state.seeds == nil else { return }
        if !state.nodes.contains(where: { hasData($0.nodeID) }) { throw allDisksLost }
    }

    private var allDisksLost: LaunchError {
        .configuration(
            "the cluster in \(root) was founded before, and no node has its data any more. It is never founded again. "
                + "Bring the data directories back, or restore a backup: 'suanpan cluster init --restore DIR\(flag)'. "
                + "Without both, the payments are lost: 'suanpan cluster purge\(flag)' makes room for a new cluster, "
                + "which has another id")
    }
}
