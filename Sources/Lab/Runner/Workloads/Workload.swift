import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanVerdicts

/// A user or an observer of the cluster beside the main load. It owns its part of the record. Each step does nothing by
/// default.
///
/// ```
/// start ──▶ (warm-up) ──▶ begin ──▶ (the faults) ──▶ end ──▶ (the load ends) ──▶ check ──▶ stop ──▶ audit
/// ```
package protocol Workload: AnyObject {
    /// Whether it is served as it is without a fault.
    var isSteady: Bool { get async }

    func start() async throws
    func begin(_ record: RunRecord, _ clock: any RunClock) async throws
    /// Called once a second, with the newest status.
    func sample(_ status: ClusterStatus, at time: Double)
    /// Reads the state of nodes that have just joined, or whose processes may end now.
    func save(_ nodes: [NodeID], _ status: ClusterStatus) async
    func end(_ record: inout RunRecord) async throws
    /// The cluster still runs, and the record has all faults.
    func check(_ record: inout RunRecord, _ checks: Checks) async throws
    /// The only step that comes also after an error, and even without `start`.
    func stop() async
    /// The nodes of an `OwnCluster` have stopped.
    func audit(_ record: inout RunRecord, _ checks: Checks) async throws
}

/// A workload that the faults wait for. Their times count from when it is no longer `starting`.
package protocol PacingWorkload: Workload {
    func advance() async -> WorkloadState
}

package enum WorkloadState: Sendable {
    case starting, active
    /// It has ended by itself, or has given no sign of life in time.
    case gone
}

extension Workload {
    package var isSteady: Bool { true }
    package func start() async throws {}
    package func begin(_: RunRecord, _ clock: any RunClock) async throws {}
    package func sample(_ status: ClusterStatus, at time: Double) {}
    package func save(_ nodes: [NodeID], _ status: ClusterStatus) async {}
    package func end(_ record: inout RunRecord) async throws {}
    package func check(_ record: inout RunRecord, _ checks: Checks) async throws {}
    package func stop() async {}
    package func audit(_ record: inout RunRecord, _ checks: Checks) async throws {}
}

/// The workloads of a run. They take each step in their order, and stop in the reverse one.
package struct Workloads {
    let all: [any Workload]
    let pacer: (any PacingWorkload)?
    private(set) var https: GatewayLoad?
    private(set) var settlement: SettlementAgent?
    private(set) var bookkeeper: Bookkeeper?

    package init(_ all: [any Workload], pacer: (any PacingWorkload)?) { (self.all, self.pacer) = (all, pacer) }

    init(of experiment: Experiment) throws {
        let (scenario, testbed): (Scenario, any Testbed) = (experiment.scenario, experiment.testbed)
        let program: ProgramRun? = try experiment.program.map { try ProgramRun($0, traps: scenario.traps, on: testbed) }
        let bookkeeper: Bookkeeper? =
            experiment.checksBooks && testbed.isDisposable ? try Bookkeeper(for: scenario, on: testbed) : nil
        https = scenario.gateways == nil ? nil : GatewayLoad(for: scenario, in: testbed.workspace)
        settlement = scenario.windows.map { SettlementAgent(everySeconds: $0, on: testbed) }
        self.bookkeeper = bookkeeper
        let parts: [(any Workload)?] = [
            RunMeter(testbed), scenario.hasBackup ? RunBackup(testbed.workspace) : nil,
            scenario.banks.map { _ in SimulatedBanks(of: scenario, on: testbed) }, settlement,
            LogReader(testbed),
            // The program's new participants make the gateways connect anew, which must not disturb their load.
            program, https,
            // The bureaus must know the banks of the gateways too.
            scenario.subscribers.map {
                Subscribers($0, banks: scenario.bankTable?.banks.map(\.id) ?? [], on: testbed, bookkeeper: bookkeeper)
            },
            scenario.load.stored.map { StoredPayments(count: $0, in: testbed.workspace) }, bookkeeper,
        ]
        (all, pacer) = (parts.compactMap { $0 }, program)
    }

    func stop() async { for workload in all.reversed() { await workload.stop() } }
}
