import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace

final class PowerOff: InjectedFault {
    override func begin() async { run.sampler.powerOff(record.nodes) }

    override func noteEnd() {
        super.noteEnd()
        run.sampler.powerOn(record.nodes)
    }
}

/// A kill on other machines. Only its service manager can start a node again, so the driver measures when that is.
final class RemoteKill: InjectedFault {
    override var awaitsHealing: Bool { false }

    override func begin() async {
        record.mechanism = "request"
        record.evidence.append("\(record.nodes.named): connection ended")
        record.downtimes = record.nodes.map { .init(of: $0) }
    }

    override func end() async -> FaultEvent? { nil }

    override func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        let plannedEnd: Double = record.begin + step.seconds
        guard record.end == nil else {
            let event: FaultEvent? = try await super.watch(sample, claimed: claimed)
            // A node that is back early must not bring later faults together that the scenario keeps apart.
            return if case .recovered = event { .recovered(notBefore: plannedEnd) } else { event }
        }
        guard sample.time > run.clock.seconds(at: active.applied) else { return nil }
        record.measureDowntimes(sample.status, at: sample.time)
        // A node that is back is no reason to exclude an outage.
        let back: [String] = (record.downtimes ?? []).filter(\.isOver).map { Child.node($0.node).name }
        active.holds.removeAll(where: back.contains)
        if record.end != nil { return .ended }
        let isLate: Bool = sample.time > max(plannedEnd, run.clock.resumed) + Run.timeout
        return isLate ? .failed("a node of fault \(record.number) was not started again in time") : nil
    }
}

/// A rolling restart. It ends by itself, and waits for each of its nodes.
final class Restart: InjectedFault {
    override var stopsProcesses: Bool { true }
    override var recoveryWait: (begin: Double, timeout: Double)? {
        (record.end ?? record.begin, Run.timeout * Double(record.nodes.count))
    }

    override func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        guard !isOver, record.end == nil, case let now = try run.testbed.supervision(),
            now?.faults.contains(where: { $0.number == active.number }) != true
        else { return try await super.watch(sample, claimed: claimed) }
        let running: [Int32] = now?.children.filter(\.isRunning).map(\.pid) ?? []
        let left: [NodeID] = processes.filter { running.contains($0.pid) }.compactMap(\.node)
        if let program = active.program, !left.isEmpty {
            run.record.failures.append("fault \(record.number) did not restart \(left.named) with \(program)")
        }
        noteEnd()
        return nil
    }

    override func collectLastEvidence(_ status: ClusterStatus) throws {
        note("process replaced", try run.testbed.children()) { $0?.isRunning != true }
    }
}

/// The loss of disks. A node on an empty disk has no vote until it is refilled.
final class Wipe: InjectedFault {
    override var lasts: Bool { record.end == nil || record.caughtUp == nil }

    /// For a moment, a node on an empty disk is a member of nothing, and so lags behind nothing.
    override func hasRecovered(_ status: ClusterStatus) async -> Bool {
        guard status.areBack(record.nodes), let census = try? await MapEditor(run.testbed.workspace.admin).census()
        else { return false }
        return record.nodes.allSatisfy {
            census.report(of: $0) != nil && census.map.shards(of: $0).allSatisfy(census.isSettled)
        }
    }
}

final class LinkFault: InjectedFault {
    override var counters: [String: KeyPath<NodeFaultReport, UInt64>] {
        record.kind == .reset ? ["broken connection": \.brokenConnections] : ["delayed byte": \.delayedBytes]
    }
}

final class DiskFault: InjectedFault {
    override var counters: [String: KeyPath<NodeFaultReport, UInt64>] {
        ["delayed disk operation": \.delayedOperations, "failed disk operation": \.failedOperations]
    }

    /// A failing disk ends the process, and with it the counter. Of a remote node, only the connection shows that.
    override func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        if record.end == nil, stopsProcesses, processes.isEmpty, record.evidence.isEmpty,
            sample.time > run.clock.seconds(at: active.applied)
        {
            let ended = nodes(in: sample.status).filter { $0.before.state != .stopped && $0.now.state == .stopped }
            if !ended.isEmpty { record.evidence.append("\(ended.map(\.now.id).named): connection ended") }
        }
        return try await super.watch(sample, claimed: claimed)
    }

    override func collectEvidence() async {
        await super.collectEvidence()
        for (_, node) in nodes(in: run.sampler.last.status) where node.freeBytes ?? .max < Limits.diskReserveBytes {
            record.evidence.append("node \(node.id): disk full")
        }
    }
}

final class ClockFault: InjectedFault {
    override func collectLastEvidence(_ status: ClusterStatus) {
        let changed = nodes(in: status).filter { $0.before.faults?.revision != $0.now.faults?.revision }
        if !changed.isEmpty { record.evidence.append("\(changed.map(\.now.id).named): clock changed") }
    }
}
