import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanWire
import SuanpanWorkspace

/// Starts a cluster, and waits for it.
extension SupervisorClient {
    /// Starts what does not run, and waits until the cluster can clear payments. A new cluster is bootstrapped, and
    /// imports its generated participants with these net debit caps. Returns the time until every shard had a leader.
    ///
    /// - Parameter day: today's date, if the user has typed it.
    @discardableResult
    package func up(
        caps: Population.Caps = .realistic, day: BusinessDay? = nil, timeout: Duration = .seconds(30)
    ) async throws -> Duration {
        let began = ContinuousClock.now
        try await startAll()
        let isNew = try await workspace.admin.bootstrap(timeout: timeout) {
            let failed = try failedNodes().map { $0.failure("while starting", in: workspace) }
            if !failed.isEmpty { throw Failure.several(failed) }
        }
        try await awaitLeaders(timeout: timeout)
        let led = ContinuousClock.now
        // The cluster may have been stopped for days. Its nodes have the clock of this machine, which the user trusts.
        if !isNew {
            try await followClock(timeout: timeout)
            try await workspace.admin.confirm(date: day.map { .typed($0) } ?? .clock, timeout: timeout)
        }
        try await importParticipants(caps: caps, timeout: timeout)
        try await awaitBanks()
        try await awaitGateways()
        return led - began
    }

    /// Restarts the nodes that ignore a jump of this machine's clock, because a node trusts its clock at its start.
    private func followClock(timeout: Duration) async throws {
        let nodes = try await workspace.nodesBehindClock()
        guard !nodes.isEmpty else { return }
        progress("this machine's clock has jumped ahead of \(nodes.named): a restart lets them follow it")
        _ = try await restart(nodes)
        try await awaitLeaders(timeout: timeout)
    }

    /// Waits until the gateways and the card link are ready. If one is not, only says so: nodes work without it.
    private func awaitGateways() async throws {
        let link = try workspace.supervisedCards() == nil ? [] : [Child.cardLink]
        for child in try workspace.supervisedGateways().map(Child.gateway) + link {
            let status = try await poll(every: .milliseconds(10), for: .startTimeout) {
                try workspace.supervision()?[child.name].flatMap { $0.isRunning && $0.report == nil ? nil : $0 }
            }
            if status == nil { progress("\(child.title) is not ready: see \(child.log(in: workspace))") }
            if let status, status.hasFailed { progress(status.failure("while starting", in: workspace).description) }
        }
    }

    /// Waits until every group has a leader, including the directory, and every shard an open business day.
    package func awaitLeaders(timeout: Duration = .seconds(30)) async throws {
        try await awaitStatus("a leader and a business day for every shard", timeout) { status in
            // A shard of which nothing is left never gets a leader.
            let hasLostShard = status.blockers?.contains { $0.reason.kind == .shardLost } == true
            if status.leaderless.isEmpty || hasLostShard { return status.dayReasons }
            let absent = status.nodes.filter { $0.state != .running }.map { "node \($0.id) is \($0.state.rawValue)" }
            return ["no leader for \(ShardList(status.leaderless.map(\.id)).named)"] + absent
        }
    }

    /// Waits until every replica is in sync.
    package func awaitHealth(timeout: Duration = .seconds(30)) async throws {
        let topology = try workspace.topology()
        if try await waitUntil(for: timeout, { try await workspace.survey(topology).isOperational }) { return }
        throw Failure.timeout(
            waitingFor: "a healthy cluster", timeout, state: "\n" + (try await status().health.text(in: workspace)))
    }

    /// Waits until the banks respond for all generated participants. If they do not, only says so: nodes work without
    /// them, but then authorisation requests time out.
    package func awaitBanks() async throws {
        let state = try workspace.state()
        guard state.hasBanks else { return }
        let atGateway = GatewayParticipants(workspace).now.count { $0.rawValue <= state.participants }
        let isReady = try await poll(every: .milliseconds(10), for: .startTimeout) { () -> Bool? in
            guard let banks = try workspace.supervision()?[Child.banks().name], banks.isRunning else { return false }
            return banks.report?.participants ?? -1 >= state.participants - atGateway ? true : nil
        }
        guard isReady != true else { return }
        progress(
            "the simulated banks are not ready: see 'suanpan cluster status' and \(workspace.bankLog)")
    }

    private func importParticipants(caps: Population.Caps, timeout: Duration) async throws {
        guard let version = try await workspace.admin.importGenerated(caps: caps, progress: progress) else { return }
        try await awaitStatus("directory version \(version) on every shard", timeout) { status in
            status.groups(behind: version).map { "\([$0.id].named) has version \($0.directoryVersion)" }
        }
    }

    private func failedNodes() throws -> [ChildStatus] {
        guard let now = try workspace.supervision() else { throw Failure.notRunning(workspace: workspace.root) }
        return now.children.filter { $0.node != nil && $0.hasFailed }.sorted { $0.node! < $1.node! }
    }

    /// Waits until nothing is missing. If nodes end meanwhile, throws an error with the ends of their logs.
    private func awaitStatus(_ what: String, _ timeout: Duration, missing: (ClusterStatus) -> [String]) async throws {
        let topology = try workspace.topology()
        var lacks: [String] = []
        try await waitUntil(every: .milliseconds(25), for: timeout) {
            lacks = missing(try await workspace.survey(topology))
            return try lacks.isEmpty || !failedNodes().isEmpty
        }
        if try !failedNodes().isEmpty {
            // A node that does not respond yet may end too. Wait a moment for it, to name all of them at once.
            try await waitUntil(for: .seconds(2)) {
                try await !workspace.survey(topology).nodes.contains { [.starting, .unresponsive].contains($0.state) }
            }
            throw Failure.several(try failedNodes().map { $0.failure("while starting", in: workspace) })
        }
        if !lacks.isEmpty { throw Failure.timeout(waitingFor: what, timeout, state: lacks.joined(separator: "; ")) }
    }
}
