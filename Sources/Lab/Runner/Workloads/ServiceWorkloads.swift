import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults
import SuanpanFiles
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkspace

/// The simulated banks. They have processes of their own, so that their CPU time stands apart, and they can fail.
final class SimulatedBanks: Workload {
    private let scenario: Scenario
    private let testbed: any Testbed
    private var started: [String] = []
    /// Whether the scenario's banks have replaced those of a cluster that outlives the run, and which ran before.
    private var hasReplaced: Bool = false
    private var earlier: Child?

    init(of scenario: Scenario, on testbed: any Testbed) { (self.scenario, self.testbed) = (scenario, testbed) }

    func start() async throws {
        let hasBanks: Bool = try testbed.workspace.state().hasBanks && !testbed.isRemote
        var options: [String] = try testbed.workspace.bankOptions(table: scenario.bankTable, city: scenario.load.city)
        guard testbed.isDisposable || !hasBanks else {
            if !options.isEmpty { (earlier, hasReplaced) = (try await testbed.supervisor.replaceBanks(options), true) }
            return
        }
        if scenario.banks == .instant { options += ["--latency", "0", "--decline", "0", "--bookings"] }
        let failing: [String] = scenario.failingBanks.map(\.description)
        let others: [String] = options + (failing.isEmpty ? [] : ["--except", failing.joined(separator: ",")])
        // The cluster's own banks are the usual ones. Others take their place.
        let children: [Child] =
            (others.isEmpty && hasBanks ? [] : [.banks(others)])
            + failing.map { .banks(name: "bank-\($0)", options + ["--participants", $0]) }
        for child in children {
            started.append(child.name)
            try await testbed.supervisor.start(child)
        }
    }

    /// If this fails, the supervisor has ended, and its children with it.
    func stop() async {
        for name in started { try? await testbed.supervisor.stop(name) }
        if hasReplaced { try? await testbed.supervisor.restoreBanks(earlier) }
    }
}

extension Workspace {
    /// The options with which simulated banks follow a table, or stand in a city.
    package func bankOptions(table: BankTable?, city: String?) throws -> [String] {
        let place: [String] = city.map { ["--city=\($0)"] } ?? []
        guard let table else { return place }
        let file: String = "\(logDirectory)/banks.csv"
        try FileStore.makeDirectory(logDirectory, mode: 0o700, in: root)
        try FileStore.replace(file, with: table.csv)
        return place + ["--banks", file]
    }
}

extension SupervisorClient {
    /// Starts the simulated banks with these options. Returns those that ran before; `nil` = none did.
    package func replaceBanks(_ options: [String]) async throws -> Child? {
        let earlier: Child? = try await children().first { $0.isRunning && $0.name == Child.banks().name }?.child
        try await start(.banks(options))
        return earlier
    }

    /// This has a task of its own, because the caller's may be cancelled.
    package func restoreBanks(_ earlier: Child?) async throws {
        try await Task { if let earlier { try await start(earlier) } else { try await stop(Child.banks().name) } }.value
    }
}

/// A schedule of windows, and the process that settles them.
final class SettlementAgent: Workload {
    private static let child: Child = Child(name: "settle", arguments: ["settle", "--follow"])
    private let seconds: Int
    private let testbed: any Testbed
    /// The time since the schedule began.
    private var scheduled: SystemClock?

    init(everySeconds seconds: Int, on testbed: any Testbed) { (self.seconds, self.testbed) = (seconds, testbed) }

    func start() async throws {
        let client: SuanpanClient = try testbed.workspace.admin.asOperator()
        defer { client.close() }
        _ = try await client.windows(.schedule(seconds: UInt32(seconds)))
        scheduled = SystemClock()
        try await testbed.supervisor.start(Self.child)
    }

    func windows() async throws -> RunRecord.Windows {
        let client: SuanpanClient = try testbed.workspace.admin.asRegulator()
        defer { client.close() }
        let state = try await client.windows()
        return RunRecord.Windows(seconds: scheduled?.now ?? 0, settled: state.settled, open: state.open)
    }

    func check(_ record: inout RunRecord, _ checks: Checks) async throws {
        if record.lastingOutage == nil, !record.isCutOff { record.windows = try await windows() }
    }

    func stop() async { if scheduled != nil { try? await testbed.supervisor.stop(Self.child.name) } }
}

/// The continuous backup that a step recovers from. If it fails, the restore says what it lacks.
final class RunBackup: Workload {
    private let workspace: Workspace
    private var task: Task<Void, any Error>?

    init(_ workspace: Workspace) { self.workspace = workspace }

    func begin(_: RunRecord, _ clock: any RunClock) throws {
        try FileStore.removeAll(workspace.runBackup)
        task = Task { [workspace] in try await BackupService(workspace, target: workspace.runBackup).run { _ in } }
    }

    func check(_ record: inout RunRecord, _ checks: Checks) { stop() }
    func stop() { task?.cancel() }
}
