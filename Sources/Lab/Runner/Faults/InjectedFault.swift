import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkspace

/// A fault that a run has injected, and what the run knows about it.
struct InjectedFault {
    private(set) var active: ActiveFault
    var record: RunRecord.Fault
    /// The user's command, if the step has one.
    let command: UserCommand?
    /// Whether everything that the fault has broken has caught up, or has run out of time to do so.
    var isOver = false
    /// `nil` = nobody waits for its nodes yet.
    var wait: CatchUpWait?
    /// When the scenario wants it to end.
    let plannedEnd: Double
    /// The last window that the fault has kept from being settled.
    var heldWindow = WindowID.zero
    /// The most that the counters of its nodes have grown, by what they count.
    private var counted: [String: UInt64] = [:]
    /// In how many samples in a row each node was down that no step names.
    private var unexplained: [NodeID: Int] = [:]
    private let downBefore: [NodeID]
    /// The state of the nodes and processes just before the fault.
    private let before: [ClusterStatus.Node]
    private let processes: [ChildStatus]

    /// - Parameters:
    ///   - step: its fault must name its nodes (`Fault.fixed`).
    ///   - status: the cluster just before the fault.
    init(
        _ step: Scenario.Step, _ active: ActiveFault, _ status: ClusterStatus, _ children: [ChildStatus],
        _ clock: RunClock, command: UserCommand?
    ) {
        let kind = step.fault.kind
        self.active = active
        self.command = command
        before = status.nodes.filter { active.nodes.contains($0.id) }
        downBefore = status.nodes.filter { $0.state == .stopped }.map(\.id)
        processes = children.filter { child in
            child.isRunning && (active.holds.contains(child.name) || child.node.map(active.nodes.contains) == true)
        }
        let led = status.shards.count { active.nodes.contains($0.leader ?? .zero) }
        let text = active.text(lasting: step.seconds, led: led)
        record = RunRecord.Fault(
            number: step.number, kind: kind, text: text, mechanism: active.way, nodes: active.nodes,
            begin: clock.seconds(at: command?.state.began ?? active.since))
        plannedEnd = record.begin + step.seconds
        // Nobody here can see their processes. The fault has begun only because their connections have ended.
        if kind == .kill, status.isElsewhere == true {
            record.mechanism = "request"
            record.evidence.append("\(active.nodes.named): connection ended")
            record.downtimes = active.nodes.map { .init(of: $0) }
        }
    }

    /// Follows nodes on other machines, whose processes nobody here can see.
    mutating func followElsewhere(_ sample: ClusterSampler.Sample, _ clock: RunClock) {
        guard record.end == nil, sample.time > clock.seconds(at: active.applied) else { return }
        record.measureDowntimes(sample.status, at: sample.time)
        // A node that is back excuses no outage.
        for back in record.downtimes ?? [] where back.isOver {
            active.holds.removeAll { $0 == Child.node(back.node).name }
        }
        // A failing disk ends the process, and with it the counter of its failures.
        guard record.kind == .disk, !active.holds.isEmpty, record.evidence.isEmpty else { return }
        let ended = zip(before, now(sample.status)).filter { $0.state != .stopped && $1.state == .stopped }
        if !ended.isEmpty { record.evidence.append("\(ended.map(\.0.id).named): connection ended") }
    }

    /// Whether what the fault has stopped cannot work yet. A node on an empty disk has no vote until it is refilled.
    var lasts: Bool { record.end == nil || [.wipe, .bank].contains(record.kind) && record.caughtUp == nil }

    /// The nodes that still have the process that they had before the fault.
    func unreplaced(among children: [ChildStatus]) -> [NodeID] {
        processes.filter { old in children.contains { $0.pid == old.pid && $0.isRunning } }.compactMap(\.node)
    }

    /// The processes from before the fault that have ended, and have no successor.
    func ended(among children: [ChildStatus]) -> [ChildStatus] {
        processes.filter { old in children.contains { $0.pid == old.pid && !$0.isRunning } }
    }

    // MARK: - The user's commands

    /// Takes the states of its nodes as evidence. Returns the other nodes that have just proved to be down.
    ///
    /// - Parameter named: the nodes that may be down.
    mutating func followCommand(_ status: ClusterStatus, named: [NodeID]) -> [NodeID] {
        for node in now(status) where node.state != .running {
            let seen = "node \(node.id): \(node.state.rawValue)"
            if !record.evidence.contains(seen) { record.evidence.append(seen) }
        }
        // One lost connection to another machine proves nothing.
        let down = status.nodes.filter { $0.state == .stopped && !(named + downBefore).contains($0.id) }.map(\.id)
        unexplained = Dictionary(uniqueKeysWithValues: down.map { ($0, unexplained[$0, default: 0] + 1) })
        return down.filter { unexplained[$0] == 2 }
    }

    /// Call this when the undoing has ended. If it has failed, the fault never ends.
    mutating func noteUndoing(_ clock: RunClock) {
        guard let state = command?.state else { return }
        // No status shows what a tool has done to a link or a processor.
        if state.hasSucceeded { record.evidence.append("command exited with code 0") }
        record.runFailure = state.runFailure
        record.undoFailure = state.undoFailure
        if state.undoFailure == nil { record.end = state.ended.map(clock.seconds) } else { isOver = true }
    }

    // MARK: - Evidence that the fault was there

    /// Call this just before the fault ends.
    mutating func collectDuring(_ status: ClusterStatus, _ children: [ChildStatus]) {
        note("process gone", children) { $0?.isRunning != true }
        note("process paused", children) { $0?.isPaused == true }
        // A bank without a process of its own is left out by the process of all banks.
        if record.kind == .bank, children.contains(where: { $0.report?.stoppedBanks.isEmpty == false }) {
            record.evidence.append("bank stopped")
        }
        for node in now(status) where record.kind.part == .disk {
            guard let free = node.freeBytes, free < UInt64(Limits.diskReserveBytes) else { continue }
            record.evidence.append("node \(node.id): disk full")
        }
    }

    /// Reads the counters of its nodes. They are lost when a process ends.
    mutating func count(_ status: ClusterStatus) {
        switch record.kind.part {
        case .links where record.kind == .reset: count(\.brokenConnections, "broken connection", status)
        case .links: count(\.delayedBytes, "delayed byte", status)
        case .disk:
            count(\.delayedOperations, "delayed disk operation", status)
            count(\.failedOperations, "failed disk operation", status)
        case .clock, .process, .participant, .map, .unknown: break
        }
    }

    /// Call this when the nodes are back.
    mutating func collectAfter(_ status: ClusterStatus, _ children: [ChildStatus]) {
        count(status)
        record.evidence += counted.sorted(by: <).map { $0.value.counted($0.key) }
        switch record.kind.part {
        case .clock:
            let changed = zip(before, now(status)).filter { $0.faults?.revision != $1.faults?.revision }
            if !changed.isEmpty { record.evidence.append("\(changed.map(\.0.id).named): clock changed") }
        case .process where record.kind == .restart: note("process replaced", children) { $0?.isRunning != true }
        default: break
        }
    }

    private func now(_ status: ClusterStatus) -> [ClusterStatus.Node] {
        status.nodes.filter { active.nodes.contains($0.id) }
    }

    /// - Parameter isSo: gets what has become of a process; `nil` = another one has taken its place.
    private mutating func note(_ what: String, _ children: [ChildStatus], where isSo: (ChildStatus?) -> Bool) {
        // What another fault does to the same processes is no evidence of this one.
        guard !active.holds.isEmpty || record.kind == .restart else { return }
        let found = processes.filter { old in isSo(children.first { $0.pid == old.pid }) }
        guard let first = found.first else { return }
        record.evidence.append("\(first.node == nil ? first.name : found.compactMap(\.node).named): \(what)")
    }

    /// Notes how much a counter of the nodes has grown. A node that has started again counts from zero.
    private mutating func count(_ counter: KeyPath<NodeFaultReport, UInt64>, _ what: String, _ status: ClusterStatus) {
        let growth = zip(before, now(status)).reduce(UInt64(0)) { sum, node in
            let old = node.0.faults?[keyPath: counter] ?? 0
            let new = node.1.faults?[keyPath: counter] ?? 0
            return sum + (new >= old ? new - old : new)
        }
        if growth > counted[what] ?? 0 { counted[what] = growth }
    }
}
