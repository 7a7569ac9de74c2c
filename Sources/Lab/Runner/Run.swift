import ServiceLifecycle
import SuanpanAdmin
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkload

/// The measurement of one experiment. One task takes all its steps, in `tick`. The load and the polls have their own.
final class Run {
    /// How many seconds nodes and shards may take after a fault. A node that is catching up may take longer.
    static let timeout: Double = 60

    let context: RunContext
    let faults: FaultInjector
    /// See `Scenario.Load.length`.
    let length: Double?
    private var hasBaseline: Bool = false
    private var recovery: Recovery?
    private var seenSample: Double = 0
    private var seenTenths: Int = 0
    private var reportedSeconds: Int = 0

    var experiment: Experiment { context.experiment }
    var load: any MainLoad { context.load }
    var clock: any RunClock { context.clock }
    private var scenario: Scenario { context.experiment.scenario }

    init(_ context: RunContext) {
        self.context = context
        faults = FaultInjector(context)
        length = context.experiment.scenario.load.length
        if context.workloads.pacer != nil { faults.timeline.origin = .infinity }
        if scenario.changesNodes { load.withState { $0.section = .baseline } }
    }

    func measure() async throws -> RunRecord {
        // Without faults, nothing is urgent, and the CPU time of this process counts as the load's.
        // Without a load, no time is measured, and the user's program needs the CPU.
        let every: (poll: Int, tick: Int) =
            scenario.steps.isEmpty ? (1_000, 20) : scenario.hasLoad ? (100, 4) : (300, 50)
        let polling = context.testbed.poll(every: .milliseconds(every.poll), clock) {
            [sampler = context.sampler, clock] in
            sampler.see(ClusterSampler.Sample(time: $1, status: $0), at: clock.now)
        }
        defer { polling.cancel() }
        do {
            for workload in context.workloads.all.reversed() { try await workload.begin(context.record, clock) }
            do {
                while try await !tick() { try await clock.sleep(for: .milliseconds(every.tick)) }
            } catch  where Task.isShuttingDownGracefully {
                // The same signal may have ended the nodes. What was measured still counts.
            }
            context.record.interrupted = Task.isShuttingDownGracefully
            if context.record.interrupted { reportInterruption() }
            return try await finish()
        } catch {
            await faults.cancel()
            await load.cancel()
            throw error
        }
    }

    /// Does what is due. Returns whether the measurement is over.
    private func tick() async throws -> Bool {
        guard !Task.isShuttingDownGracefully, context.record.lastingOutage == nil, load[\.isSending],
            !context.record.isCutOff
        else { return true }
        if clock.now >= scenario.load.steady { endBaseline() }
        while let due = faults.nextDueStep() {
            switch due.action {
            case .begin:
                if due.step.endsBaseline { endBaseline() }
                try await faults.begin(due.step)
            case .end where experiment.heals || due.time < length ?? 0: try await faults.end(due.step.number)
            case .end: faults.timeline.end(due.step.number)
            }
        }
        await advancePacer()
        try await watchNodes()
        try await reportSeconds()
        if let isOver = experiment.isOver, load[\.tenths.count] > seenTenths {
            seenTenths = load[\.tenths.count]
            if isOver(recordSoFar) { return true }
        }
        let origin: Double = faults.timeline.origin
        if experiment.heals, !scenario.steps.isEmpty {
            guard faults.timeline.isOver else { return false }
            if recovery == nil {
                await faults.heal()
                recovery = Recovery(context)
            }
            guard try await recovery?.isOver(after: faults) == true else { return false }
        } else if length == nil, scenario.load.payments == nil {
            return experiment.isOver == nil && hasBaseline && origin < .infinity
        }
        if context.record.lowDisk != nil { return true }
        return clock.now - origin >= length ?? 0 && load[\.accepted] >= scenario.load.payments ?? 0
    }

    private func advancePacer() async {
        guard let state = await context.workloads.pacer?.advance() else { return }
        if faults.timeline.origin == .infinity, state != .starting { faults.timeline.origin = clock.now }
        // Nobody pays any more.
        if state == .gone, !scenario.hasLoad { faults.cutShort() }
    }

    /// From now on, a payment is late if it takes over twice the baseline's median p99, and over 20 ms.
    private func endBaseline() {
        guard !hasBaseline else { return }
        hasBaseline = true
        context.record.steady = min(context.record.steady, clock.now)
        context.record.lateLimitMs = max(20, 2 * (load[\.tenths].map(\.clusterP99Ms).filter { $0 > 0 }.median ?? 0))
        load.withState { ($0.section, $0.lateLimitMs) = (nil, context.record.lateLimitMs) }
    }

    private func reportSeconds() async throws {
        while load[\.tenths.count] >= reportedSeconds * 10 + 10 {
            let tenths: [LoadInterval] = Array(load[\.tenths][(reportedSeconds * 10)...].prefix(10))
            reportedSeconds += 1
            try faults.watchForeignFaults()
            // With faults, a node that ends is a finding. Without them, nothing is left to measure.
            if scenario.steps.isEmpty {
                try await context.testbed.supervisor.requireChildren(during: "'\(scenario.name)'")
            }
            let status: ClusterStatus = context.sampler.last.status
            let bytes: UInt64 = status.nodes.compactMap { $0.pid.flatMap(ProcessUse.of)?.residentBytes }.reduce(0, +)
            context.record.memory.append(.init(accepted: load[\.accepted], residentBytes: bytes))
            if scenario.load.isIdle { continue }
            for workload in context.workloads.all { workload.sample(status, at: clock.now) }
            // One interval covers a whole pause of this process, so after one, their number does not give the time.
            let number: Int = clock.resumed > 0 ? Int(tenths[9].end.rounded()) : reportedSeconds
            try await experiment.progress(.second(LoadInterval(joining: tenths, number: number), status))
        }
    }

    /// Finds out which nodes are back, and whether any node is left.
    private func watchNodes() async throws {
        let (sample, testbed): (ClusterSampler.Sample, any Testbed) = (context.sampler.last, context.testbed)
        // During a pause of this process, every node seems not to respond.
        guard sample.time > max(seenSample, clock.resumed) else {
            if clock.now - max(seenSample, clock.resumed) > Self.timeout {
                context.record.lastingOutage = "\(testbed.workspace.root) cannot be read any more"
            }
            return
        }
        seenSample = sample.time
        try await faults.watch(sample)
        watchDisks()
        // Nodes that somebody else has killed will return, and may have returned since the sample was taken.
        if faults.haveRecovered, sample.status.nodes.allSatisfy({ $0.state == .stopped }),
            try faults.watchForeignFaults().isEmpty,
            try testbed.children().allSatisfy({ $0.node == nil || !$0.isRunning })
        {
            context.record.lastingOutage = "all nodes have ended: see \(testbed.log(of: sample.status.nodes[0].id))"
        }
    }

    // MARK: - The end

    /// The `RunRecord` so far, with its tenths, its outages and its faults.
    private var recordSoFar: RunRecord {
        var run: RunRecord = context.record
        (run.tenths, run.faults) = (load[\.tenths], faults.records)
        run.findOutages(among: load.withState { $0.endedOutages + $0.lastingOutages })
        return run
    }

    private func reportInterruption() {
        var run: RunRecord = recordSoFar
        guard run.faults.contains(where: { $0.end == nil && $0.failure == nil }) else { return }
        let sum = LoadInterval(joining: run.tenths, number: 0)
        (run.load.sent, run.accepted, run.rejected, run.refused) = (sum.sent, sum.accepted, sum.rejected, sum.refused)
        run.unchecked = [.recovery, .books, .audit]
        experiment.interrupted(run)
    }

    /// Ends the faults and the load, and collects everything that was measured.
    private func finish() async throws -> RunRecord {
        experiment.log("ending the load")
        experiment.spare?.release(keeping: 0.5)
        try await faults.healForeignFaults()
        await faults.heal()
        for workload in context.workloads.all { try await workload.end(&context.record) }
        let result: LoadResult = try await load.finish()
        try await faults.healForeignFaults()
        try faults.finish()
        var run: RunRecord = recordSoFar
        run.add(result, load[\.self])
        run.conditions = context.testbed.conditions
        context.sampler.addHistory(to: &run, gaps: load[\.gaps])
        // Only a verdict needs every outcome, and a verdict needs the journal.
        if experiment.journal != nil { try await run.resolve(result.unanswered, on: context.testbed, clock) }
        run.interrupted = Task.isShuttingDownGracefully
        run.unchecked = run.isCutOff ? [.recovery] : []
        return run
    }
}
