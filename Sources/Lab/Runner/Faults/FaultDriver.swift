import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanVerdicts

/// The life cycle of one step's fault: it begins, it ends, and it is over when what it has broken has recovered.
protocol FaultDriver: AnyObject {
    /// The fault's part of the run's record, with its evidence.
    var record: RunRecord.Fault { get }
    /// The nodes that may be down because of this step.
    var claimedNodes: [NodeID] { get }

    /// Begins a fault that names its nodes (`Fault.fixed`). `status` is the cluster just before.
    ///
    /// - Throws: `RefusedFault` if the run can go on without it.
    init(_ step: Scenario.Step, _ status: ClusterStatus, _ run: RunContext) async throws
    func end() async throws -> FaultEvent?
    /// Takes each new sample, also when the fault is over. `claimed` has the `claimedNodes` of all drivers.
    func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent?
    /// Begins to stop the driver's own tasks and processes. All drivers do so before the first one is awaited.
    func cancel()
    func awaitCancellation() async
}

/// A change in a fault's life cycle.
enum FaultEvent {
    /// It has to end before its time.
    case usedUp
    case ended
    /// The steps that wait for it begin now, but not before this time.
    case recovered(notBefore: Double)
    /// The cluster has refused it after its beginning.
    case refused
    /// The steps that wait for it never begin, for this reason.
    case failed(String)
}

struct RefusedFault: Error {
    let reason: String
}

extension Fault.Kind {
    func driver(on testbed: any Testbed) -> any FaultDriver.Type {
        switch self {
        case .kill: testbed.isRemote ? RemoteKill.self : InjectedFault.self
        case .pause: InjectedFault.self
        case .powerOff: PowerOff.self
        case .restart: Restart.self
        case .wipe: Wipe.self
        case .partition, .slow, .reset: LinkFault.self
        case .disk: DiskFault.self
        case .clock: ClockFault.self
        case .gateway, .pauseGateway: ServiceFault.self
        case .bank: BankOutage.self
        case .centralBank: CentralBankOutage.self
        case .day: DayChange.self
        case .loseResponse, .delayResponse, .repeatEvents, .refuseRequest: ResponseFault.self
        case .addNode, .decommission, .rebalance, .recover, .upgrade: MapChangeDriver.self
        case .command: CommandFault.self
        }
    }
}
