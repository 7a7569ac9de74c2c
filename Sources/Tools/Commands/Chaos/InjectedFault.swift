import ClearingModel
import Experiments
import Faults
import LocalCluster
import SuanpanClient
import Workload

/// A fault that a run has injected, and what the run knows about it.
struct InjectedFault {
    let active: ActiveFault
    /// Just before the fault, and just after it.
    let begin: MonotonicTime
    let decided: WallTime
    /// Just before it ended. A gap that begins later comes from the return of the nodes.
    var end: MonotonicTime?
    /// Its nodes have caught up, or had no more time for it.
    var isOver = false
    var evidence: FaultEvidence
    var record: RunRecord.Fault
    private let shards: [ShardID]

    /// Injects the fault of a step. It must name its nodes (`Fault.fixed`).
    init(
        _ step: Scenario.Step, _ launcher: Launcher, _ state: ClusterState, _ status: ClusterStatus, _ clock: RunClock
    ) throws {
        let fault = step.fault
        let all = state.nodes.map(\.id)
        evidence = FaultEvidence(fault.kind, of: fault.fixedNodes(of: all), state, status)
        let affected = status.shards.filter { shard in
            shard.leader.map { fault.affects(leader: $0, replicas: shard.replicas, of: all) } ?? false
        }
        shards = affected.map { ShardID($0.id) }
        active = try launcher.begin(fault)
        decided = Clocks.wall()
        // Not the moment of the call: it writes files first, and a busy disk takes its time.
        begin = clock.moment(of: WallTime(active.since))
        var text = active.text
        // A leader that is paused for a moment only is not replaced. So the reader must know the time.
        if ![.kill, .wipe, .restart].contains(fault.kind) { text += " for \(step.seconds.timeText)" }
        if fault.kind.stopsLeaders { text += ", which led \(affected.count)" }
        record = RunRecord.Fault(
            number: step.number, kind: fault.kind, text: text, mechanism: active.way, nodes: active.nodes,
            begin: clock.seconds(at: begin))
    }

    /// Fills in how long each shard that the fault could affect accepted nothing.
    ///
    /// - Parameter baselineEnd: the end of the time in which everything was normal.
    mutating func evaluate(_ recorded: Acceptances, _ clock: RunClock, baselineEnd: MonotonicTime) {
        record.evidence = evidence.texts
        record.shards = shards.map { shard in
            let gap: Double?
            if record.kind.stopsLeaders {
                gap = recorded.gap(of: shard, from: begin, toDecisionAfter: decided)
            } else {
                let usual = recorded.usualGap(of: shard, from: clock.start, to: baselineEnd)
                let longest = recorded.gap(of: shard, from: begin, to: end ?? Clocks.monotonic())
                gap = longest.map { max(0, $0 - usual) }
            }
            // The load sends payments to the same shards all the time. So those that were busy in the baseline are
            // busy, even if they are unavailable.
            return RunRecord.Outage(
                shard: shard.rawValue, hadPayments: recorded.count(of: shard, from: clock.start, to: baselineEnd) > 0,
                milliseconds: gap)
        }
    }
}
