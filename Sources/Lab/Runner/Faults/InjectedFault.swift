import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkspace

/// The driver of a fault that the supervisor injects. It is enough for a kill or a pause of nodes. The subclasses have
/// the evidence and the recovery of the other families.
class InjectedFault: FaultDriver {
    let run: RunContext
    let step: Scenario.Step
    var active: ActiveFault
    var record: RunRecord.Fault
    /// Whether everything that the fault has broken has recovered, or has run out of time to do so.
    var isOver: Bool = false
    /// The state of the nodes, and the fault's running processes, just before it.
    let before: [ClusterStatus.Node]
    let processes: [ChildStatus]
    private var wait: CatchUpWait?
    /// The most that the counters of its nodes have grown, by what they count.
    private var counted: [String: UInt64] = [:]

    required init(_ step: Scenario.Step, _ status: ClusterStatus, _ run: RunContext) async throws {
        let children: [ChildStatus] = try run.testbed.children()
        await run.save(step.fault.fixedNodes(of: status.nodes.map(\.id)), status)
        let active: ActiveFault
        do {
            active = try await run.testbed.inject(step.fault, acceptsLoss: run.experiment.scenario.acceptsLoss)
        } catch let error as Failure {
            throw RefusedFault(reason: "\(error)")
        }
        (self.run, self.step, self.active, before) = (run, step, active, status.nodes)
        processes = children.filter { child in
            child.isRunning && (active.holds.contains(child.name) || child.node.map(active.nodes.contains) == true)
        }
        let led: Int = status.shards.count { active.nodes.contains($0.leader ?? .zero) }
        record = RunRecord.Fault(
            number: step.number, kind: step.fault.kind, text: active.text(lasting: step.seconds, led: led),
            mechanism: active.way, nodes: active.nodes, begin: run.clock.seconds(at: active.since))
        try await begin()
    }

    var claimedNodes: [NodeID] { isOver ? [] : record.nodes }
    /// Whether what the fault has stopped cannot work yet.
    var lasts: Bool { record.end == nil }
    /// Whether the supervisor has yet to end it.
    var awaitsHealing: Bool { record.end == nil }

    /// The family's own part of the beginning.
    func begin() async throws {}
    /// The family's way to end the fault.
    func undo() async throws { try await run.testbed.end(active) }
    func noteEnd() { record.end = run.clock.now }
    func cancel() {}
    func awaitCancellation() async {}
    /// Whether the fault itself has made this request to the supervisor.
    func explains(_ intervention: Intervention) -> Bool { false }

    func end() async throws -> FaultEvent? {
        await collectEvidence()
        do { try await undo() } catch let error as Failure {
            // After the last step, the run tries again to end this fault.
            return .failed("fault \(record.number) did not end: \(error)")
        }
        noteEnd()
        return .ended
    }

    // MARK: - Recovery

    /// The beginning of the wait for the recovery, and its limit in seconds without progress; `nil` = not yet.
    var recoveryWait: (begin: Double, timeout: Double)? { record.end.map { ($0, Run.timeout) } }

    func hasRecovered(_ status: ClusterStatus) async throws -> Bool { status.areBack(record.nodes) }

    func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async throws -> FaultEvent? {
        guard !isOver else {
            // Nodes that the run has given up may still catch up, for example when another fault ends.
            if record.caughtUp == nil, record.end != nil, !record.nodes.isEmpty, sample.status.areBack(record.nodes) {
                record.caughtUp = sample.time
            }
            return nil
        }
        guard let (begin, timeout) = recoveryWait, sample.time > begin else { return nil }
        let isBack: Bool = record.end == nil ? false : try await hasRecovered(sample.status)
        var wait: CatchUpWait = wait ?? CatchUpWait(from: begin, timeout: timeout)
        let isLate: Bool = wait.isOver(record.nodes, in: sample.status, at: sample.time, resumed: run.clock.resumed)
        // The wait for a fault to end by itself is another one than the wait for its nodes afterwards.
        if record.end != nil { self.wait = wait }
        guard isBack || isLate else { return nil }
        try collectLastEvidence(sample.status)
        isOver = true
        guard isBack else {
            return .failed("no recovery from fault \(record.number), and no progress for \(Int(timeout)) s")
        }
        record.caughtUp = sample.time
        return .recovered(notBefore: 0)
    }

    // MARK: - Evidence that the fault was there

    /// The nodes' counters that show the fault, each with what it counts.
    var counters: [String: KeyPath<NodeFaultReport, UInt64>] { [:] }
    /// Whether the fault stops its processes. What another fault does to them is no evidence of this one.
    var stopsProcesses: Bool { !active.holds.isEmpty }

    /// The fault's nodes just before it, and in this status.
    func nodes(in status: ClusterStatus) -> [(before: ClusterStatus.Node, now: ClusterStatus.Node)] {
        status.nodes.filter { record.nodes.contains($0.id) }.compactMap { now in
            before.first { $0.id == now.id }.map { ($0, now) }
        }
    }

    /// Reads the `counters`, which are lost when a process ends. A node that has started again counts from zero.
    func readCounters(_ status: ClusterStatus) {
        for (name, counter) in counters {
            let growth: UInt64 = nodes(in: status).reduce(0) { sum, node in
                let (old, new) = (node.before.faults?[keyPath: counter] ?? 0, node.now.faults?[keyPath: counter] ?? 0)
                return sum + (new >= old ? new - old : new)
            }
            if growth > counted[name] ?? 0 { counted[name] = growth }
        }
    }

    /// The evidence just before the fault ends. What cannot be found out is left out.
    func collectEvidence() async {
        guard stopsProcesses, let children = try? run.testbed.children() else { return }
        note("process gone", children) { $0?.isRunning != true }
        note("process paused", children) { $0?.isPaused == true }
    }

    /// The evidence when the nodes are back, or the run ends.
    func collectLastEvidence(_ status: ClusterStatus) throws {
        readCounters(status)
        record.evidence += counted.sorted(by: <).map { $0.value.counted($0.key) }
    }

    /// - Parameter isSo: gets what has become of a process; `nil` = another one has taken its place.
    func note(_ what: String, _ children: [ChildStatus], where isSo: (ChildStatus?) -> Bool) {
        let found: [ChildStatus] = processes.filter { old in isSo(children.first { $0.pid == old.pid }) }
        guard let first = found.first else { return }
        record.evidence.append("\(first.node == nil ? first.name : found.compactMap(\.node).named): \(what)")
    }
}
