import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkspace

/// The steps of a `GatewayLoad` in a run.
final class HTTPSWorkload: Workload {
    let load: GatewayLoad
    private let gateways: Scenario.Gateways
    private var clock: any RunClock = SystemClock()
    private var observed: GatewayObservations?

    init(_ gateways: Scenario.Gateways, of scenario: Scenario, in workspace: Workspace) {
        self.gateways = gateways
        load = GatewayLoad(workspace, expectsPauses: scenario.steps.contains { $0.fault.kind == .pauseGateway })
    }

    var isSteady: Bool { get async { await load.isSteady } }

    func start() async throws { try await load.start(rate: gateways.rate) }
    func begin(_: RunRecord, _ clock: any RunClock) { self.clock = clock }
    func stop() async { await load.stop() }

    func check(_ record: inout RunRecord, _ checks: Checks) async throws {
        if checks.mayPerform(.gateways, after: record) {
            let kills: Int = (record.faults.map(\.kind) + (record.foreignFaults ?? []).map(\.kind)).count {
                $0 == .gateway
            }
            observed = try await checks.perform("closing the books of the gateways", for: .gateways) {
                [load, gateways] _ in try await load.finish(processes: gateways.count + kills)
            }
        }
        record.add(await load.waits(on: clock))
    }

    func audit(_ record: inout RunRecord, _ checks: Checks) async throws {
        guard let observed else { return }
        record.gateways = try await checks.perform("searching the files for personal data", for: .gateways) {
            [load] _ in try await load.workspace.check(observed)
        }
    }
}
