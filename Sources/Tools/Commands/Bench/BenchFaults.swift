import ClearingModel
import CommandSupport
import Experiments
import Glibc
import LocalCluster
import SuanpanClient

/// What the main thread does during the load of the cases `failover`, `long` and `authorised-dead-bank`.
extension BenchRun {
    /// Kills the node that leads the most shards. Waits until its shards have failed over and the node has caught up.
    /// Repeats this for every planned kill.
    func kill(_ load: BackgroundLoad) throws -> FailoverFigures {
        let failovers = try (1...plan.kills).flatMap { try killOnce($0, load) }
        shared.isDone.store(true, ordering: .relaxed)
        return FailoverFigures(kills: plan.kills, failovers: failovers)
    }

    private func killOnce(_ number: Int, _ load: BackgroundLoad) throws -> [FailoverFigures.ShardFailover] {
        try cluster.launcher.awaitLeaders()
        let status = try cluster.status()
        guard let busiest = status.busiest else { throw LaunchError.failed("no node leads a shard") }
        let victim = NodeID(busiest.id)
        let led = status.shards.filter { $0.leader == victim.rawValue }.map(\.id)
        let gone = LaunchError.failed("node \(victim) was gone before it could be killed")
        guard let entry = try cluster.workspace.state().node(victim), let process = try cluster.process(of: victim)
        else { throw gone }
        // Read the CPU time of the node now, because it is lost when the process ends.
        meter.end(Self.name(victim), try reading(entry))
        let killed = Deadline.now()
        guard process.signal(SIGKILL) else { throw gone }
        while process.isAlive {}
        // The killed node may have decided payments until this moment. Decisions after it come from the new leaders.
        let death = Clocks.wall()
        var recorded: [UInt16: MonotonicTime] = [:]
        try wait(seconds: 10, load, except: victim) {
            let acceptances = self.shared.acceptances.recorded(since: MonotonicTime(killed))
            for shard in led { recorded[shard] = acceptances.first(of: ShardID(shard), decidedAfter: death) }
            return recorded.count == led.count
        }
        try bringBack(victim, load)
        let failovers = led.map { shard in
            let at = recorded[shard]?.rawValue
            return FailoverFigures.ShardFailover(
                kill: number, node: victim.rawValue, shard: shard,
                milliseconds: at.map { Double($0 - min(killed, $0)) / 1e6 })
        }
        let texts = failovers.map { pause in
            "\(pause.shard): " + (pause.milliseconds.map { "\($0.rounded(places: 1)) ms" } ?? "never")
        }
        Terminal.note("  kill \(number) of node \(victim), failover time of shard \(texts.joined(separator: ", "))")
        return failovers
    }

    private func bringBack(_ node: NodeID, _ load: BackgroundLoad) throws {
        try cluster.launcher.startNode(node, foreground: true)
        meter.begin(Self.name(node), ProcessUse())
        var catchUp = CatchUp(node: node)
        let isBack = try wait(seconds: 60, every: 50, load) { try catchUp.poll(self.cluster.workspace) != nil }
        guard isBack else { throw LaunchError.failed("node \(node) has not caught up within 60 s") }
    }

    /// Waits until the load has reached each mark. Records the rate, the latency and the nodes' memory there.
    func awaitMarks(_ load: BackgroundLoad) throws -> [LongMark] {
        guard case .payments(let last) = one.offer else { return [] }
        var marks: [LongMark] = []
        for mark in LongRun.marks.filter({ $0 < last }) + [last] {
            try wait(seconds: 3_600, load) {
                self.shared.intervals.withLock { $0.reduce(0) { $0 + $1.accepted } } >= mark
            }
            let resident = try cluster.workspace.state().running.reduce(0) { try $0 + reading($1).residentBytes }
            marks.append(LongMark(payments: mark, shared.intervals.withLock { $0 }, residentBytes: resident))
            Terminal.note("  \(mark / 1_000_000) million accepted, nodes \(resident >> 20) MB")
        }
        shared.isDone.store(true, ordering: .relaxed)
        return marks
    }

    /// Kills the process of the largest bank in the middle of the measurement. Returns when that was, in seconds from
    /// the start of the load.
    func killLargestBank(_ load: BackgroundLoad) throws -> Double {
        let middle = Deadline.now() + UInt64(plan.seconds / 2 * 1e9)
        try wait(seconds: 3_600, load) { Deadline.now() >= middle }
        let bank = helpers.removeLast()
        // Read its CPU time now, because it is lost when the process ends.
        meter.end(bank.name, try bank.use())
        bank.end()
        return shared.intervals.withLock { $0.last?.end ?? 0 }
    }

    /// Waits until the condition is true. Returns `false` if the time is over first.
    @discardableResult
    private func wait(
        seconds: Int, every milliseconds: Int = 5, _ load: BackgroundLoad, except killed: NodeID? = nil,
        _ condition: () throws -> Bool
    ) throws -> Bool {
        let met = try Deadline(seconds: seconds).await(every: milliseconds) { () -> Bool? in
            if try condition() { return true }
            try supervise(except: killed)
            if let outcome = load.outcome {
                _ = try outcome.get()
                throw LaunchError.failed("the load was over too early")
            }
            return nil
        }
        return met ?? false
    }
}
