import SuanpanAdmin
import SuanpanClearingModel
import SuanpanWorkload

/// The wait after the last fault, until every shard accepts payments again, the cluster is healthy, and payments are as
/// fast as in the baseline.
final class Recovery {
    private let run: RunContext
    private let begin: Double
    /// What each shard had accepted at the beginning, by its number, and what the load had offered.
    private let accepted: [UInt64]
    private let offered: UInt64
    private let loadPauses: [Range<Double>]
    private var wait: CatchUpWait
    private var hasBecomeHealthy: Bool = false
    private var isOver: Bool = false

    init(_ run: RunContext) {
        (self.run, begin, loadPauses) = (run, run.clock.now, run.experiment.scenario.load.pauses)
        (accepted, offered) = run.load.withState { ($0.acceptedByShard, $0.offered) }
        wait = CatchUpWait(from: begin, timeout: Run.timeout)
    }

    /// Notes an outage if a shard accepts nothing, or if a node does not come back.
    func isOver(after faults: FaultInjector) async throws -> Bool {
        guard !isOver else { return true }
        if run.record.foreignFaults != nil { try await faults.healForeignFaults() }
        let (scenario, clock, sample) = (run.experiment.scenario, run.clock, run.sampler.last)
        let since: Double = max(begin, clock.resumed)
        let seconds: Double = clock.now - since
        // In a pause of the load, only the nodes' status can show the recovery.
        let isPaused: Bool = loadPauses.contains { $0.contains(clock.now) }
        let silent: [ShardID] = isPaused ? [] : silentShards.filter { seconds <= Run.timeout || hasHadPayments($0) }
        if sample.time > begin, sample.status.isOperational, silent.isEmpty, faults.haveRecovered {
            hasBecomeHealthy = true
        }
        guard hasBecomeHealthy else {
            let isLate = wait.isOver(
                sample.status.nodes.map(\.id), in: sample.status, at: clock.now, resumed: clock.resumed)
            if isLate || seconds > Run.timeout && !silent.isEmpty { noteOutage(silent, sample.status) }
            return false
        }
        // An outage of another workload must not reach into the last second, which is to be the steady one.
        for workload in run.workloads.all where seconds < 15 { if await !workload.isSteady { return false } }
        if scenario.load.isIdle || isPaused { return true }
        // A busy machine may never regain the steady state. But before a limit is missed, its time must have passed.
        let longestLimit: Double = scenario.limits.values.compactMap(\.recovery).max() ?? 0
        let second: [LoadInterval] = run.load[\.tenths].suffix(10).filter { $0.end - $0.seconds >= since }
        isOver = seconds > max(15, longestLimit + 2) || second.isSteadySecond(limit: run.record.lateLimitMs)
        return isOver
    }

    /// The shards that have accepted payments before the beginning, and none since.
    private var silentShards: [ShardID] {
        let now: [UInt64] = run.load[\.acceptedByShard]
        return accepted.indices.filter { accepted[$0] > 0 && accepted[$0] == now[$0] }.map { ShardID(UInt16($0)) }
    }

    /// Whether this shard's usual share of what was offered since the beginning is ten payments or more. At a low rate,
    /// a shard may be silent merely because nobody pays there.
    private func hasHadPayments(_ shard: ShardID) -> Bool {
        Double(run.load[\.offered] - offered) * Double(accepted[Int(shard.rawValue)]) >= 10
            * Double(accepted.reduce(0, +))
    }

    private func noteOutage(_ silent: [ShardID], _ status: ClusterStatus) {
        let stopped = status.nodes.filter { $0.state == .stopped }.map(\.id)
        var reasons: [String] = []
        if !silent.isEmpty { reasons.append("\(silent.named) accepted nothing for \(Int(Run.timeout)) s") }
        if !stopped.isEmpty { reasons.append("\(stopped.named) ended: see \(run.testbed.log(of: stopped[0]))") }
        if reasons.isEmpty { reasons = ["some nodes did not catch up, and gained nothing for \(Int(Run.timeout)) s"] }
        run.record.lastingOutage = reasons.joined(separator: "; ")
    }
}
