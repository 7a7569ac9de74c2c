import Glibc
import ServiceLifecycle
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFaults
import SuanpanFiles
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkspace

/// A new cluster with its own supervisor. Its processes end with this process, whatever happens to that.
package struct OwnCluster: Testbed {
    package static let participants: Int = 3_000

    package let supervisor: SupervisorClient
    package let topology: ClusterTopology
    package let isDisposable: Bool = true
    package let seenIntervention: Int = 0
    /// The task that runs the supervisor until it is cancelled.
    private let owner: Task<Void, any Error>

    /// Makes the cluster of a scenario, with generated participants, and returns when it is healthy. An earlier testbed
    /// in this workspace is removed. If the start fails, the logs stay.
    ///
    /// - Parameters:
    ///   - cpus: how many CPUs each node may use; `nil` = as the scenario says.
    ///   - program: another version of this program, which the processes run.
    ///   - yieldsToLoad: whether the nodes run at a lower priority than the load generator.
    package static func start(
        for scenario: Scenario, in workspace: Workspace, cpus: Double? = nil, gateways: Int = 0,
        allowFaults: Bool = false, program: String? = nil, yieldsToLoad: Bool = false, log: @escaping Log = { _ in }
    ) async throws -> OwnCluster {
        Terminal.workspace = workspace.explicitPath
        try await removeEarlier(in: workspace)
        let shape = scenario.cluster ?? Scenario.Cluster()
        let cpus = cpus ?? shape.cpus
        if let cpus { try CPULimits.check(cpus: cpus) }
        var plan: TopologyPlan = try shape.plan()
        let banks: [Participant] = try scenario.bankTable?.newParticipants() ?? []
        if let table = scenario.bankTable, plan.pins == nil {
            var population: Population = .generate(count: participants)
            population.banks = table.shares
            plan.pins = SlotMap(shardCount: plan.shards, largest: population.largest).pins
        }
        let needsGateway = scenario.steps.contains(where: \.fault.kind.needsGateways)
        var new = try NewCluster(
            plan: plan,
            allowFaults: allowFaults || scenario.traps != nil
                || scenario.steps.contains { $0.fault.kind.isInsideNode || $0.fault.kind.isInsideGateway },
            participants: participants,
            banksAuthorise: scenario.load.mix == .clearing && scenario.load.authorise != .never,
            gateways: scenario.gateways?.count ?? max(gateways, needsGateway ? 1 : 0))
        new.hasSmallDisks = scenario.load.isIdle
        let (clients, sink) = AsyncStream.makeStream(of: SupervisorClient.self)
        let owner = Task { [new] in
            defer { sink.finish() }
            var children = program.map { Supervisor.Program(path: $0) } ?? .own
            children.yieldsToLoad = yieldsToLoad
            try await Supervisor.run(workspace, creating: new, cpus: cpus, program: children, progress: log) { client in
                // The files of an earlier testbed outlast 'cluster purge', and would be judged against this cluster.
                if FileStore.exists(mark(workspace)) { removeRunFiles(in: workspace) }
                try FileStore.replace(mark(workspace), with: try workspace.state().cluster)
                sink.yield(client)
                try await Task.sleep(for: .seconds(Int32.max))
            }
        }
        do {
            return try await cancelWhenGracefulShutdown {
                // The supervisor may wait for a lock that another command holds.
                guard let supervisor = await clients.first(where: { _ in true }) else {
                    try Task.checkCancellation()
                    try await owner.value
                    throw CancellationError()
                }
                for case .restart(_, let later) in scenario.steps.map(\.fault) {
                    _ = try await workspace.checked(program: later)
                }
                let first = try await workspace.checked(program: scenario.cluster?.program)
                try workspace.install(first, for: workspace.state().nodes.map { .node($0.id) })
                // A node with a part of a core starts slowly, above all beside other programs.
                let timeout = Duration.seconds(cpus == nil ? 30 : 120)
                try await supervisor.up(caps: .ample, timeout: timeout)
                try await supervisor.awaitHealth(timeout: timeout)
                if !banks.isEmpty { try await workspace.changeDirectory(banks.map { .participant($0) }) }
                return OwnCluster(supervisor: supervisor, topology: try workspace.topology(), owner: owner)
            }
        } catch {
            owner.cancel()
            _ = await owner.result
            guard Task.isShuttingDownGracefully else { throw error }
            await purge(workspace)
            throw Failure.interrupted
        }
    }

    /// Stops and removes the testbed of an earlier run. Throws an error if the workspace has any other cluster.
    private static func removeEarlier(in workspace: Workspace) async throws {
        guard workspace.hasCluster else { return }
        guard try isMarked(workspace) else {
            throw Failure.configuration(
                "the cluster in \(workspace.root) was not made by an experiment: give it another --dir")
        }
        try await workspace.remove()
    }

    /// This file has the name of the cluster that a testbed has made. No other one is ever removed.
    private static func mark(_ workspace: Workspace) -> String { "\(workspace.root)/testbed" }

    private static func isMarked(_ workspace: Workspace) throws -> Bool {
        try FileStore.read(mark(workspace)) == workspace.state().cluster
    }

    /// Stops all nodes and starts them again. Returns the seconds from their start until every shard has a leader.
    package func restart() async throws -> Double {
        try await supervisor.stopAll()
        // This time is measured, so the usual limit does not apply.
        return try await supervisor.up(timeout: .seconds(600)) / .seconds(1)
    }

    package func stopNodes(_ record: inout RunRecord, _ checks: Checks) async throws {
        let killed = try await checks.perform("stopping the nodes", for: nil) { _ in try await supervisor.stopAll() }
        for node in killed ?? [] where record.lastingOutage == nil && !record.isCutOff {
            record.failures.append("node \(node) did not shut down cleanly and had to be killed")
        }
    }

    package func close(keepingFiles: Bool) async {
        owner.cancel()
        // The files of a cluster that another command has stopped may belong to the next run by now.
        guard case .failure(is CancellationError) = await owner.result, !keepingFiles else { return }
        Self.removeRunFiles(in: workspace)
        await Self.purge(workspace)
    }

    private static func removeRunFiles(in workspace: Workspace) {
        for path in [workspace.runJournal, workspace.runNotifications, workspace.runBackup] {
            try? FileStore.removeAll(path)
        }
    }

    private static func purge(_ workspace: Workspace) async {
        // While the start waited for the lock, another command may have made a cluster here.
        if workspace.hasCluster, (try? isMarked(workspace)) != true { return }
        guard (try? await workspace.purge()) != nil else { return }
        unlink(mark(workspace))
        rmdir(workspace.root)
    }
}

extension BankTable {
    /// The banks as participants of an `OwnCluster`.
    ///
    /// - Throws: an error if a bank has the id of another kind of participant there.
    package func newParticipants() throws(Failure) -> [Participant] {
        let others: [ParticipantID] = Population.generate(count: OwnCluster.participants).certified + GatewayLoad.banks
        if let taken = banks.first(where: { others.contains($0.id) || (3_001...3_006).contains($0.id.rawValue) }) {
            throw .configuration(
                "\(name): a new cluster needs the id \(taken.id) for a participant of its own: give the banks other ids "
                    + "than 1 to 16, 3000 to 3006, and 4001 to 4003")
        }
        return banks.map { .bank($0.id, responseTimeout: $0.responseTimeout ?? Participant.defaultResponseTimeout) }
    }
}
