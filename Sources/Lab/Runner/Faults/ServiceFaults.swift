import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanText

/// A fault outside the nodes. It is enough for a kill or a pause of a gateway.
class ServiceFault: InjectedFault {
    override func hasRecovered(_ status: ClusterStatus) async throws -> Bool {
        try run.testbed.children().filter { active.holds.contains($0.name) }
            .allSatisfy { $0.isRunning && $0.report != nil }
    }

    /// The cluster's health shows a node that is not back, but no bank, and no unsettled window. So the run fails here.
    override func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        let event: FaultEvent? = try await super.watch(sample, claimed: claimed)
        if case .failed(let why) = event, !run.record.scenario.mayStop { run.record.failures.append(why) }
        return event
    }
}

final class BankOutage: ServiceFault {
    override var lasts: Bool { record.end == nil || record.caughtUp == nil }

    /// A bank without a process of its own is left out by the process of all banks.
    override func collectEvidence() async {
        await super.collectEvidence()
        let isStopped: Bool? = try? run.testbed.children().contains { $0.report?.stoppedBanks.isEmpty == false }
        if isStopped == true { record.evidence.append("bank stopped") }
    }
}

final class CentralBankOutage: ServiceFault {
    /// The last window that the fault has kept from being settled.
    private var heldWindow: WindowID = .zero

    override func hasRecovered(_ status: ClusterStatus) async -> Bool { status.settledWindow ?? .zero >= heldWindow }

    override func collectEvidence() async {
        guard let windows = try? await run.workloads.settlement?.windows(), windows.open > windows.settled.next
        else { return }
        heldWindow = WindowID(windows.open.rawValue - 1)
        record.evidence.append("\((heldWindow.rawValue - windows.settled.rawValue).counted("window")) not settled")
    }
}

final class DayChange: ServiceFault {
    override func begin() async { await run.workloads.https?.beginNextDay() }

    override func undo() async throws {
        try await super.undo()
        if let day = try await run.workloads.https?.openDay() {
            record.evidence.append("day \(day.compactText) opened")
        }
    }
}

/// A fault injected into every gateway's responses or events. It ends early when its count is used up.
final class ResponseFault: ServiceFault {
    override func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        guard !isOver, let fault = active.insideGateways else { return nil }
        let files = run.testbed.workspace.gatewayFaults
        guard let end = record.end else {
            return files.hitCount(of: active.number) >= fault.count ?? .max ? .usedUp : nil
        }
        let hits: [String] = files.hits(of: active.number, atMost: fault.count)
        (record.payments, record.evidence) = (hits, hits.isEmpty ? [] : [fault.text(count: hits.count)])
        // A response may still be held. A gateway that is killed notes no release.
        if run.clock.now < end + fault.delay, files.releaseCount(of: active.number) < hits.count { return nil }
        return try await super.watch(sample, claimed: claimed)
    }
}
