import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanWire
import SuanpanWorkspace

/// Bootstraps the cluster, exactly once. If it were bootstrapped again after the loss of all disks, old payment ids
/// would get new decisions.
extension Admin {
    /// Gives all nodes the first map, or continues an interrupted attempt. Returns `false` if the cluster exists.
    ///
    /// - Parameters:
    ///   - timeout: how long a node may take to reply.
    ///   - whileWaiting: is called while a node does not reply. An error ends the wait.
    package func bootstrap(timeout: Duration, whileWaiting: () throws -> Void = {}) async throws -> Bool {
        let hadBegun = try workspace.state().bootstrap == .begun
        guard try workspace.state().bootstrap != .done else { return false }
        let topology = try workspace.topology()
        let probe = try NodeProbe(workspace)
        var bootstrap = ClusterBootstrap(topology, number: .random(in: 1 ... .max))
        var states: [BootstrapReply.State] = []
        while case .send(let request) = bootstrap.step {
            if request.step == .prepare, hadBegun { throw workspace.allDisksLost }
            if request.step == .start { try workspace.update { if $0.bootstrap == .pending { $0.bootstrap = .begun } } }
            var reason = ""
            let reply = try await poll(for: timeout) { () -> BootstrapReply? in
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
            bootstrap.heard(reply)
        }
        if case .refused(let reason) = bootstrap.step, !states.contains(.started) {
            throw Failure(.nodeRefused, reason)
        }
        try workspace.update { $0.bootstrap = .done }
        return bootstrap.step == .done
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
