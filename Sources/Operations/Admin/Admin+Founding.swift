import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanWire
import SuanpanWorkspace

/// Founds the cluster, exactly once. If it were founded again after the loss of all disks, old payment ids would
/// get new decisions.
extension Admin {
    /// Gives all nodes the first map, or continues an interrupted attempt. Returns `false` if the cluster exists.
    ///
    /// - Parameters:
    ///   - timeout: how long a node may take to reply.
    ///   - whileWaiting: is called while a node does not reply. An error ends the wait.
    package func found(timeout: Duration, whileWaiting: () throws -> Void = {}) async throws -> Bool {
        let hadBegun = try workspace.state().founding == .begun
        guard try workspace.state().founding != .done else { return false }
        let topology = try workspace.topology()
        let probe = try NodeProbe(workspace)
        var founding = Founding(topology, number: .random(in: 1 ... .max))
        var states: [FoundReply.State] = []
        while case .send(let request) = founding.step {
            if request.step == .prepare, hadBegun { throw workspace.allDisksLost }
            if request.step == .start { try workspace.update { if $0.founding == .pending { $0.founding = .begun } } }
            var reason = ""
            let reply = try await poll(for: timeout) { () -> FoundReply? in
                do throws(Failure) {
                    return try await probe.call(request, to: topology.node(request.node)!).get()
                } catch {
                    guard error.code == .nodeUnreachable else { throw Failure.configuration("\(error)") }
                    reason = "\(error)"
                }
                try whileWaiting()
                return nil
            }
            guard let reply else {
                throw Failure.timeout(
                    waitingFor: "all nodes of the new cluster", timeout,
                    state: "\(reason). Start it, and type the same command again")
            }
            states.append(reply.state)
            founding.heard(reply)
        }
        if case .refused(let reason) = founding.step, !states.contains(.started) { throw Failure(.nodeRefused, reason) }
        try workspace.update { $0.founding = .done }
        return founding.step == .done
    }

    /// Puts the generated participants into the directory. Returns `nil` if there are none, or if that was done before.
    package func importGenerated(
        caps: Population.Caps = .realistic, progress: (String) -> Void
    ) async throws -> DirectoryVersion? {
        let state = try workspace.state()
        guard state.participants > 0, !state.isImported else { return nil }
        let population = Population.generate(count: state.participants, banksAuthorise: state.hasBanks, caps: caps)
        progress("importing \(population.participants.count) participants, \(population.permissions.count) permissions")
        var changes: [DirectoryChange] = population.participants.map { .participant($0) }
        changes += population.permissions.map { .permission($0) }
        changes += population.profiles.map { .profile($0) }
        changes += Population.merchants.map { .merchant($0) }
        if try state.foreign != nil || workspace.gatewayBanks() != nil {
            let banks = Population.gatewayBanks(beside: state.participants, caps: caps)
            // The first of them has wallets, so that it can pay at the tills of the second.
            var profiles = banks.profiles
            profiles[0].codePrefix = "31"
            changes += banks.participants.map { .participant($0) } + profiles.map { .profile($0) }
            changes += state.foreign?.changes(gatewayBanks: banks.participants.map(\.id), caps: caps) ?? []
            let known = Set((population.participants + banks.participants).map(\.id) + (state.foreign?.ids ?? []))
            let covered = try workspace.gatewayFile().participants.filter { $0.standsIn && known.contains($0.id) }
            changes += covered.map { .standIn($0.id, true) }
        }
        let version = try await change(changes)
        try workspace.update { $0.isImported = true }
        return version
    }
}
