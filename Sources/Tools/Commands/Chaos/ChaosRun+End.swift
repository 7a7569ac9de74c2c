import Audit
import ClearingModel
import CommandSupport
import Experiments
import LocalCluster
import SuanpanClient
import Text
import Workload

/// What happens after the last fault.
extension ChaosRun {
    /// Runs everything. Whatever happens, no fault stays behind.
    ///
    /// - Parameter command: repeats the run.
    func run(journal: String, command: String, seed: UInt64?) throws -> RunRecord {
        let result: LoadResult
        do {
            try injectFaults()
            heal()
            try awaitPayments()
            result = try load.finish()
        } catch {
            heal()
            _ = try? load.finish()
            sampler.stop()
            throw error
        }
        load.logSeconds()
        // After an interruption, nobody has waited for these nodes.
        let status = sampler.last.status
        for position in faults.indices where !faults[position].isOver { faults[position].evidence.collectAfter(status) }
        sampler.stop()
        var run = try record(result)
        (run.command, run.seed) = (command, seed)
        // After the second Ctrl-C, nobody wants to wait for the audit.
        if Interrupts.count < 2 {
            run.audit = RunRecord.Audit(try AuditSetup.run(cluster.workspace, journal: journal) { _ in })
        }
        return run
    }

    /// Ends all faults that last.
    private func heal() {
        let status = sampler.last.status
        let open = faults.indices.filter { faults[$0].record.end == nil }
        for position in open { faults[position].evidence.collectDuring(status) }
        let moment = Clocks.monotonic()
        do {
            // After an interruption, a cluster of the run's own only stops. That ends its faults, and starts no node.
            if !isInterrupted || !cluster.isOwn { _ = try cluster.launcher.heal() }
            for position in open { noteEnd(of: position, at: moment) }
        } catch {
            let problem = "the faults could not be ended: \(error)"
            lastingOutage = problem
            // A cluster of the run's own stops now. Another one goes on.
            if !cluster.isOwn {
                Terminal.note("\(problem)\nto end them: suanpan cluster heal\(cluster.workspace.flag)")
            }
        }
    }

    /// Waits until every shard accepts payments again, the cluster is healthy, and payments are as fast as in the
    /// baseline. Notes an outage if a shard accepts nothing, or if a node does not come back.
    private func awaitPayments() throws {
        // A busy machine may never regain the steady state. But before a limit is missed, its time must have passed.
        let longestLimit = scenario.limits.values.compactMap(\.recovery).max() ?? 0
        let steadyStateTimeout = max(15, longestLimit + 2)
        let (healed, begin, decided) = (clock.now, Clocks.monotonic(), Clocks.wall())
        let steady = load.recorded()
        let baselineEnd = moment(baselineEnd)
        var silent = cluster.topology.placements.map(\.shard).filter { shard in
            steady.count(of: shard, from: clock.start, to: baselineEnd) > 0
        }
        var isWhole = false
        while !isInterrupted, lastingOutage == nil, try load.isRunning() {
            poll()
            let seconds = clock.now - healed
            if !silent.isEmpty {
                // Older acceptances were looked at before.
                let recorded = load.recorded(since: max(begin, moment(max(0, clock.now - 1))))
                silent.removeAll { recorded.first(of: $0, decidedAfter: decided) != nil }
            }
            let sample = sampler.last
            let isHealthy = sample.time > healed && sample.status.isOperational
            isWhole = isWhole || isHealthy && silent.isEmpty && faults.allSatisfy(\.isOver)
            if isWhole {
                if seconds > steadyStateTimeout || load.isSteady(since: healed, limit: lateLimit ?? 20) { return }
            } else if seconds > Self.timeout {
                return noteOutage(silent)
            }
            Deadline.pause(milliseconds: 20)
        }
    }

    private func noteOutage(_ silent: [ShardID]) {
        let stopped = sampler.last.status.nodes.filter { $0.state == .stopped }.map { NodeID($0.id) }
        var reasons: [String] = []
        if !silent.isEmpty { reasons.append("\(silent.named) accepted nothing for \(Int(Self.timeout)) s") }
        if !stopped.isEmpty { reasons.append("\(stopped.named) ended: see \(cluster.workspace.logFile(stopped[0]))") }
        if reasons.isEmpty { reasons = ["some nodes did not catch up within \(Int(Self.timeout)) s"] }
        lastingOutage = reasons.joined(separator: "; ")
    }

    private func moment(_ seconds: Double) -> MonotonicTime { clock.start + .milliseconds(UInt64(seconds * 1_000)) }

    /// Everything that was measured. Stops the cluster if it belongs to the run.
    private func record(_ result: LoadResult) throws -> RunRecord {
        let end = Clocks.monotonic()
        let resolved = UnknownOutcomes(result.unanswered, cluster)
        try cluster.stop()

        var run = RunRecord(
            scenario,
            nodes: cluster.topology.nodes.map {
                RunRecord.Node(id: $0.id.rawValue, city: $0.city, dataCentre: $0.dataCentre)
            },
            shards: cluster.topology.shardCount)
        (run.started, run.steady, run.lateLimitMs) = (clock.wall.milliseconds, baselineEnd, lateLimit ?? 20)
        run.tenths = load.tenths
        let recorded = load.recorded()
        for position in faults.indices { faults[position].evaluate(recorded, clock, baselineEnd: moment(baselineEnd)) }
        let known = faults.map(\.record) + missing
        let rest = scenario.steps.filter { step in !known.contains { $0.number == step.number } }
        run.faults = (known + rest.map { missed($0, "the run was over before it began") })
            .sorted { $0.number < $1.number }
        (run.nodeSpans, run.leaderSpans) = sampler.spans
        run.series = (1...cluster.topology.shardCount).map { shard in
            let counts = recorded.hundredths(of: ShardID(UInt16(shard)), from: clock.start, to: end)
            return RunRecord.Series(shard: UInt16(shard), counts: counts)
        }
        run.logs = logLines(near: run.faults)

        run.load = result
        run.accepted = result.accepted + resolved.accepted
        run.rejected = result.rejectedCount + resolved.rejected
        run.refused = result.refusedCount + resolved.undecided
        run.unknown = result.unknown - resolved.accepted - resolved.rejected - resolved.undecided
        run.lastingOutage = lastingOutage
        run.interrupted = isInterrupted
        return run
    }

    /// What the nodes have logged around the faults.
    private func logLines(near faults: [RunRecord.Fault]) -> [RunRecord.LogLine] {
        var lines: [RunRecord.LogLine] = []
        for position in logs.indices {
            let (node, text) = (logs[position].node.rawValue, logs[position].lines.next())
            let new = text.split(separator: "\n").compactMap { line in
                RunRecord.LogLine(String(line), of: node, start: clock.wall.milliseconds)
            }
            lines += new.filter { $0.isNear(faults) }
        }
        // Nobody reads more, and the report would become slow.
        return Array(lines.sorted { $0.time < $1.time }.prefix(2_000))
    }
}

extension RunRecord.Audit {
    init(_ report: AuditReport) {
        self.init(
            verdict: report.verdict.rawValue, acknowledged: report.acknowledged, lost: report.missing,
            duplicated: report.duplicated, balances: report.imbalance == 0, problems: report.problems + report.unchecked
        )
    }
}
