import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The end of a run.
extension Run {
    /// The `RunRecord` so far, with its tenths, its outages and its faults.
    var recordSoFar: RunRecord {
        var run = record
        run.tenths = load.tenths
        run.findOutages(among: load.outages)
        run.faults = (record.faults + faults.map(\.record) + changes.map(\.record)).sorted { $0.number < $1.number }
        return run
    }

    func reportInterruption() {
        var run = recordSoFar
        guard run.faults.contains(where: { $0.end == nil && $0.failure == nil }) else { return }
        let sum = LoadInterval(joining: run.tenths, number: 0)
        (run.load.sent, run.accepted, run.rejected, run.refused) = (sum.sent, sum.accepted, sum.rejected, sum.refused)
        run.started = clock.wall.milliseconds
        run.unchecked = [.recovery, .books, .audit]
        experiment.interrupted(run)
    }

    /// Ends the load, and collects everything that was measured.
    func finish() async throws -> RunRecord {
        experiment.log("ending the load")
        experiment.spare?.release(keeping: 0.5)
        for change in changes { await change.cancel() }
        try await healOthers()
        if experiment.heals { await heal() }
        for position in faults.indices where !experiment.heals && faults[position].record.end == nil {
            await collectEvidence(position)
        }
        try await meter.end(into: &record)
        if record.scenario.subscribers?.areReading == true { record.feeds = try parties.feeds.figures() }
        let result = try await load.finish()
        try await healOthers()
        if record.lastingOutage == nil, !record.isCutOff { record.windows = try await parties.windows() }
        // After an interruption, nobody has waited for these nodes.
        let children = try await supervisor.children()
        for position in faults.indices where !faults[position].isOver {
            faults[position].collectAfter(sampler.last.status, children)
        }
        let known = record.faults.map(\.number) + faults.map(\.record.number) + changes.map(\.record.number)
        record.faults += record.scenario.steps.filter { !known.contains($0.number) && !skipped.contains($0.number) }
            .map { RunRecord.Fault(missing: $0, "the run was over before it began", at: clock.now) }

        var run = recordSoFar
        run.load = result
        // A load with a rate of 0 has not looked.
        if run.scenario.load.isIdle, !clock.standstills.isEmpty { run.load.standstills = clock.standstills }
        // The load knows only the processes that ran when it started.
        run.load.cpuMicrosPerTransaction = run.perPayment(run.sum(\.cpu.total)) / 1_000
        run.warmUpAccepted = load.warmUp.reduce(0) { $0 + $1.accepted }
        run.started = clock.wall.milliseconds
        run.conditions = ["machine": testbed.isElsewhere ? Host.elsewhere : Host.machine]
        if !testbed.isElsewhere { run.conditions["file system"] = FileSystem.of(testbed.workspace.root)?.type }
        (run.nodeSpans, run.leaderSpans) = sampler.spans
        run.leaderships = sampler.leaderships.timed(by: load.gaps)
        run.payeeWaits = sampler.payeeWaits
        updateExcuses()
        run.withoutQuorum = quorums.all.filter { $0.value == Self.noQuorum }
        run.acceptedByShard = load.acceptedByShard
        run.logs = await logLines(of: run)
        run.accepted = result.accepted
        run.rejected = result.rejectedCount
        run.refused = result.refusedCount
        run.unknown = result.unknown
        for (outcome, figures) in result.apart {
            if outcome == Outcome.accepted.name { run.accepted += figures.count } else { run.rejected += figures.count }
        }
        // Only a verdict needs every outcome, and a verdict needs the journal.
        if experiment.journal != nil { try await resolve(result.unanswered, in: &run) }
        run.interrupted = Task.isShuttingDownGracefully
        run.unchecked = run.isCutOff ? [.recovery] : []
        return run
    }

    /// Fetches what these nodes have logged since the last time. A node elsewhere forgets it when its process ends.
    func readLogs(of nodes: [NodeID]) async {
        for position in logs.indices where nodes.contains(logs[position].node) {
            record.logs += await logs[position].lines.next().split(separator: "\n").compactMap { line in
                RunRecord.LogLine(String(line), of: logs[position].node, start: clock.wall.milliseconds)
            }
        }
    }

    /// What the nodes have logged around the faults, and during the longest outages. Nobody reads more, and the report
    /// would become slow.
    private func logLines(of run: RunRecord) async -> [RunRecord.LogLine] {
        await readLogs(of: logs.map(\.node))
        let longest = run.outages.sorted { $0.seconds > $1.seconds }.prefix(100).map(\.surroundings)
        return Array(record.logs.near(run.faults, or: longest).prefix(2_000 + 100 * run.faults.count))
    }

    /// Queries the outcomes of the payments that the load has left in doubt.
    private func resolve(_ payments: [TransactionID], in run: inout RunRecord) async throws {
        guard !payments.isEmpty else { return }
        let client = try testbed.workspace.admin.asRegulator()
        defer { client.close() }
        var open = payments
        // Some payments may still wait for their banks.
        let begin = clock.now
        try await waitUntil(every: .milliseconds(500), for: .seconds(15)) {
            // A shard that is unavailable must not hide what the others know.
            let shards = Dictionary(grouping: open) { testbed.topology.slots.route($0) }
            open = []
            for ids in shards.values {
                guard clock.now < max(begin, clock.resumed) + 15, !Task.isShuttingDownGracefully,
                    let decisions = try? await client.query(ids, within: .seconds(3))
                else {
                    open += ids
                    continue
                }
                for (id, decision) in zip(ids, decisions) where !run.count(decision) { open.append(id) }
            }
            return open.isEmpty || Task.isShuttingDownGracefully
        }
    }
}

extension RunRecord {
    /// Counts a payment that was unknown. Returns whether it has ended.
    fileprivate mutating func count(_ decision: Decision) -> Bool {
        switch (decision.status, decision.outcome) {
        // The cluster does not know it, so nothing was paid.
        case (.notFound, _): refused += 1
        case (.expired, _), (_, .reserved): return false
        case (_, .accepted): accepted += 1
        default: rejected += 1
        }
        unknown -= 1
        return true
    }
}
