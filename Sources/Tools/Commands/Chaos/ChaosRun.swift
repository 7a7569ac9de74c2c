import ClearingModel
import CommandSupport
import Experiments
import Faults
import LocalCluster
import SuanpanClient
import Workload

/// Runs a scenario on a cluster. This thread injects the faults. The load and the status sampler have their own.
///
/// ```
/// baseline ──▶ faults begin and end ──▶ every shard accepts payments ──▶ the load ends ──▶ audit ──▶ RunRecord
/// ```
final class ChaosRun {
    /// How many seconds nodes and shards may take after a fault.
    static let timeout = 60.0

    let cluster: RunCluster
    let load: RunLoad
    let clock: RunClock
    let sampler: ClusterSampler
    /// With the nodes that were hit, instead of targets such as `leader:busiest`.
    private(set) var scenario: Scenario
    var faults: [InjectedFault] = []
    /// Faults that could not be injected.
    private(set) var missing: [RunRecord.Fault] = []
    /// Why some shard accepts no payments after the last fault.
    var lastingOutage: String?
    /// In milliseconds; payments that take longer are late. `nil` until the baseline is over.
    private(set) var lateLimit: Double?
    var logs: [(node: NodeID, lines: NodeLogs)]
    private var timeline: RunTimeline
    /// How often a step could not begin, because a shard had no leader.
    private var tries: [Int: Int] = [:]
    private var lastPoll = 0.0
    private let log: (String) -> Void

    /// Starts the load.
    ///
    /// - Parameter log: is called with a line for every second, and for every fault that begins or ends.
    init(_ scenario: Scenario, _ cluster: RunCluster, journal: String, log: @escaping (String) -> Void) throws {
        self.scenario = scenario
        self.cluster = cluster
        self.log = log
        timeline = RunTimeline(scenario.steps)
        logs = cluster.topology.nodes.map { node -> (node: NodeID, lines: NodeLogs) in
            var lines = NodeLogs([node.id], in: cluster.workspace, lines: 0)
            // From now on, it has only what is new.
            _ = lines.next()
            return (node.id, lines)
        }
        let plan = LoadPlan.rate(Double(scenario.load.rate ?? 1), seconds: RunLoad.longestSeconds)
        var configuration = try LoadSetup.configuration(cluster.workspace, plan: plan, asBureau: true)
        configuration.mix = LoadMix(rawValue: scenario.load.mix) ?? .transfers
        configuration.journalPath = journal
        let load = RunLoad(configuration, log: log)
        do {
            clock = try load.awaitStart()
            sampler = try ClusterSampler(cluster.workspace, cluster.topology, clock)
        } catch {
            _ = try? load.finish()
            throw error
        }
        self.load = load
    }

    var isInterrupted: Bool { Interrupts.count > 0 }
    /// The end of the time in which everything was normal.
    var baselineEnd: Double { min(scenario.load.steady, faults.map(\.record.begin).min() ?? .infinity) }

    /// Injects the faults, one after the other or at the same time, until the last one is over.
    func injectFaults() throws {
        while !timeline.isOver || lateLimit == nil {
            guard !isInterrupted, lastingOutage == nil, try load.isRunning() else { return }
            let now = clock.now
            if lateLimit == nil, now >= scenario.load.steady { lateLimit = load.endBaseline() }
            guard let due = timeline.due(at: now) else {
                poll()
                Deadline.pause(milliseconds: 2)
                continue
            }
            switch due.action {
            case .begin: begin(due.step, at: now)
            case .end: end(due.step.number)
            }
        }
    }

    // MARK: - Begin and end

    private func begin(_ step: Scenario.Step, at now: Double) {
        let topology = cluster.topology
        do {
            let state = try cluster.workspace.state()
            // The newest sample may be older than the newest leader.
            let status = ClusterStatus.take(state: state, topology: topology)
            var fixed = step
            do {
                fixed.fault = try step.fault.fixed { target in
                    try target.nodes(state: state, topology: topology, status: status).map(\.rawValue)
                }
            } catch {
                // An election takes a moment.
                tries[step.number, default: 0] += 1
                if tries[step.number] == 20 { throw error }
                return timeline.postpone(step.number, to: now + 0.1)
            }
            let injected = try InjectedFault(fixed, cluster.launcher, state, status, clock)
            if step.fault.kind == .powerOff { sampler.powerOff(injected.active.nodes) }
            faults.append(injected)
            if let position = scenario.steps.firstIndex(of: step) { scenario.steps[position] = fixed }
            timeline.begin(step.number, at: injected.record.begin)
            logEvent("fault \(step.number) begins: \(injected.record.text)")
        } catch {
            miss(step, "\(error)")
            timeline.finish(step.number, at: now)
        }
    }

    private func end(_ number: Int) {
        timeline.end(number)
        guard let position = faults.firstIndex(where: { $0.record.number == number }) else { return }
        faults[position].evidence.collectDuring(sampler.last.status)
        let moment = Clocks.monotonic()
        do {
            try cluster.launcher.end(faults[position].active)
            noteEnd(of: position, at: moment)
            logEvent("fault \(number) ends")
        } catch {
            // When the run ends, it tries again to end this fault.
            logEvent("fault \(number) does not end: \(error)")
            giveUp(number, "fault \(number) did not end")
        }
    }

    /// - Parameter moment: just before the fault ended.
    func noteEnd(of position: Int, at moment: MonotonicTime) {
        faults[position].end = moment
        faults[position].record.end = clock.now
        if faults[position].record.kind == .powerOff { sampler.powerOn(faults[position].active.nodes) }
    }

    /// The steps that wait for this one never begin.
    private func giveUp(_ number: Int, _ why: String) {
        for step in timeline.giveUp(number) { miss(step, why) }
    }

    private func miss(_ step: Scenario.Step, _ why: String) {
        missing.append(missed(step, why))
        logEvent("fault \(step.number) cannot be injected: \(why)")
    }

    /// The record of a step that was not injected.
    func missed(_ step: Scenario.Step, _ why: String) -> RunRecord.Fault {
        let kind = step.fault.kind
        var fault = RunRecord.Fault(
            number: step.number, kind: kind, text: kind.rawValue, mechanism: "", nodes: [], begin: clock.now)
        fault.failure = why
        return fault
    }

    private func logEvent(_ text: String) { log("    \(Int(clock.now)) s: \(text)") }

    // MARK: - The nodes

    /// Logs the figures of the last second. Finds out which nodes are back, and whether any node is left.
    func poll() {
        load.logSeconds()
        let sample = sampler.last
        guard sample.time > lastPoll else {
            if clock.now - lastPoll > Self.timeout {
                lastingOutage = "\(cluster.workspace.root) cannot be read any more"
            }
            return
        }
        lastPoll = sample.time
        for position in faults.indices where !faults[position].isOver { poll(at: position, sample) }
        let isExpected = faults.contains { !$0.isOver }
        if !isExpected, sample.status.nodes.allSatisfy({ $0.state == .stopped }) {
            lastingOutage = "all nodes have ended: see \(cluster.workspace.logFile(cluster.topology.nodes[0].id))"
        }
    }

    private func poll(at position: Int, _ sample: ClusterSampler.Sample) {
        let fault = faults[position].record
        let isRestart = fault.kind == .restart
        if isRestart, fault.end == nil, isRestarted(faults[position].active) {
            return noteEnd(of: position, at: Clocks.monotonic())
        }
        // A restart waits for each of its nodes.
        let limit = Self.timeout * (isRestart ? Double(fault.nodes.count) : 1)
        guard let since = fault.end ?? (isRestart ? fault.begin : nil), sample.time > since else { return }
        if fault.end != nil, sample.status.areBack(fault.nodes) {
            faults[position].record.caughtUp = sample.time
            timeline.finish(fault.number, at: clock.now)
            logEvent("fault \(fault.number) is over: its nodes are in sync")
        } else if sample.time - since > limit {
            giveUp(fault.number, "the nodes of fault \(fault.number) did not catch up within \(Int(limit)) s")
        } else {
            return
        }
        faults[position].evidence.collectAfter(sample.status)
        faults[position].isOver = true
    }

    /// Whether the command that restarts the nodes has ended.
    private func isRestarted(_ fault: ActiveFault) -> Bool {
        guard let active = try? cluster.workspace.activeFaults() else { return false }
        return !active.contains { $0.number == fault.number }
    }
}
