import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanFiles
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The measurement of one experiment. One task takes all its steps, in `tick`. The load and the sampler have their own.
final class Run {
    /// How many seconds nodes and shards may take after a fault. A node that is catching up may take longer.
    static let timeout = 60.0
    static let noQuorum = "no quorum"

    /// The time after the last fault.
    private struct Recovery {
        let begin: Double
        /// What each shard had accepted by then, by its number.
        let accepted: [UInt64]
        let offered: UInt64
        var wait: CatchUpWait
        var hasBecomeHealthy = false
        var isOver = false

        /// The shards that have accepted payments before, and none since the beginning of this time.
        func silentShards(_ acceptedNow: [UInt64]) -> [ShardID] {
            accepted.indices.filter { accepted[$0] > 0 && accepted[$0] == acceptedNow[$0] }.map { ShardID(UInt16($0)) }
        }

        /// Whether this shard's usual share of what was offered since `begin` is ten payments or more. At a low rate, a
        /// shard may be silent merely because nobody pays there.
        func hasHadPayments(_ shard: ShardID, offeredNow: UInt64) -> Bool {
            Double(offeredNow - offered) * Double(accepted[Int(shard.rawValue)]) >= 10 * Double(accepted.reduce(0, +))
        }
    }

    let experiment: Experiment
    let parties: Parties
    let load: RunLoad
    let clock: RunClock
    let sampler: ClusterSampler
    var record: RunRecord
    var timeline: RunTimeline
    var faults: [InjectedFault] = []
    var changes: [RunningChange] = []
    /// The steps that were left out, because nobody paid any more.
    var skipped: [Int] = []
    /// How often a step could not begin, because a shard had no leader.
    var tries: [Int: Int] = [:]
    /// When each shard had `noQuorum`.
    var quorums = RunSpans<ShardID>()
    var meter: RunMeter
    /// When the meter has last read the nodes that are leaving.
    var metered = -Double.infinity
    var logs: [(node: NodeID, lines: NodeLogs)] = []
    /// The number of the supervisor's last `Intervention` that the run knows.
    var seenIntervention: Int
    private let pauses: [Range<Double>]
    /// See `Scenario.Load.length`.
    let length: Double?
    private var hasBaseline = false
    private var recovery: Recovery?
    private var seenSample = 0.0
    private var seenTenths = 0
    private var reportedSeconds = 0

    var testbed: Testbed { experiment.testbed }
    var supervisor: SupervisorClient { experiment.testbed.supervisor }
    private var scenario: Scenario { experiment.scenario }

    /// Starts the load, and returns when its warm-up is over.
    init(_ experiment: Experiment, _ parties: Parties) async throws {
        let scenario = experiment.scenario
        let testbed = experiment.testbed
        self.experiment = experiment
        self.parties = parties
        timeline = RunTimeline(scenario.steps)
        let nodes = try testbed.workspace.topology().nodes
        record = RunRecord(
            scenario, nodes: nodes.map { .init(id: $0.id, city: $0.city) },
            shards: testbed.topology.shardCount)
        meter = RunMeter(testbed)
        seenIntervention = testbed.seenIntervention
        pauses = scenario.load.pauses
        length = scenario.load.length
        sampler = ClusterSampler(try await testbed.status())
        if parties.program != nil { timeline.origin = .infinity }
        let load = try await Self.startLoad(experiment, parties)
        self.load = load
        do {
            clock = try await load.awaitStart()
        } catch {
            await load.cancel()
            throw error
        }
        if scenario.changesNodes { load.setSection(.baseline) }
        for node in nodes { await followLog(of: node.id) }
    }

    private static func startLoad(_ experiment: Experiment, _ parties: Parties) async throws -> RunLoad {
        let scenario = experiment.scenario
        let testbed = experiment.testbed
        guard !scenario.load.isIdle else {
            // The audit needs a journal.
            if let journal = experiment.journal { try FileStore.replace(journal, with: "") }
            return RunLoad()
        }
        let plan = scenario.load.plan(isOpen: experiment.heals && (!scenario.steps.isEmpty || scenario.traps != nil))
        var configuration = try await testbed.workspace.loadConfiguration(plan: plan, asBureau: true)
        try scenario.load.configure(&configuration)
        configuration.journalPath = experiment.journal
        configuration.apart = parties.failingBanks.first
        experiment.configure(&configuration)
        return RunLoad(configuration)
    }

    /// From now on, the run gets what the node logs.
    func followLog(of node: NodeID) async {
        var lines = NodeLogs([node], of: testbed.workspace.admin, lines: 0)
        _ = await lines.next()
        logs.append((node, lines))
    }

    func measure() async throws -> RunRecord {
        // Without faults, nothing is urgent, and the CPU time of this process counts as the load's.
        // Without a load, no time is measured, and the user's program needs the CPU.
        let pause: (sample: Int, tick: Int) =
            scenario.steps.isEmpty ? (1_000, 20) : scenario.hasLoad ? (100, 4) : (300, 50)
        let sampling = Task { [sampler, testbed, clock] in
            await sampler.run(every: .milliseconds(pause.sample), testbed, clock)
        }
        defer { sampling.cancel() }
        // If the backup fails, the restore says what the backup lacks.
        if scenario.hasBackup { try FileStore.removeAll(testbed.backup) }
        let service = scenario.hasBackup ? BackupService(testbed.workspace, target: testbed.backup) : nil
        let backup = Task { try await service?.run { _ in } }
        defer { backup.cancel() }
        do {
            parties.feeds.begin()
            try await meter.begin()
            do {
                try await waitUntil(every: .milliseconds(pause.tick), for: .seconds(Int32.max), tick)
            } catch  where Task.isShuttingDownGracefully {
                // The same signal may have ended the nodes. What was measured still counts.
            }
            record.interrupted = Task.isShuttingDownGracefully
            if record.interrupted { reportInterruption() }
            return try await finish()
        } catch {
            await abortCommands()
            for change in changes { await change.cancel() }
            await load.cancel()
            throw error
        }
    }

    /// Does what is due. Returns whether the measurement is over.
    private func tick() async throws -> Bool {
        guard !Task.isShuttingDownGracefully, record.lastingOutage == nil, load.isSending, !record.isCutOff else {
            return true
        }
        if !hasBaseline, clock.now >= scenario.load.steady { endBaseline() }
        while let due = nextDueStep() {
            switch due.action {
            case .begin: try await begin(due.step)
            case .end where experiment.heals || due.time < length ?? 0: try await end(due.step.number)
            case .end: timeline.end(due.step.number)
            }
        }
        await watchProgram()
        try await watchNodes()
        try await reportSeconds()
        if let isOver = experiment.isOver, load.tenths.count > seenTenths {
            seenTenths = load.tenths.count
            if isOver(recordSoFar) { return true }
        }
        let wanted = scenario.load
        if experiment.heals, !scenario.steps.isEmpty {
            guard timeline.isOver, try await hasRecovered() else { return false }
        } else if length == nil, wanted.payments == nil {
            return experiment.isOver == nil && hasBaseline && timeline.origin < .infinity
        }
        if record.lowDisk != nil { return true }
        return clock.now - timeline.origin >= length ?? 0 && load.accepted >= wanted.payments ?? 0
    }

    /// Starts the user's program when the faults at 0 are in place. The other faults wait for its first sign of life,
    /// and for its traps.
    private func watchProgram() async {
        guard let program = parties.program else { return }
        await program.start(clock)
        let state = await program.state
        if timeline.origin == .infinity, state == .active || state == .gone { timeline.origin = clock.now }
        if state == .gone, !scenario.hasLoad { skipped += timeline.cutShort() }
    }

    /// Ends the baseline. From now on, a payment is late if it takes over twice the baseline's median p99, and
    /// over 20 ms.
    func endBaseline() {
        guard !hasBaseline else { return }
        hasBaseline = true
        load.setSection(nil)
        record.steady = min(record.steady, clock.now)
        record.lateLimitMs = max(20, 2 * (load.tenths.map(\.p99Ms).filter { $0 > 0 }.median ?? 0))
        load.setLateLimit(milliseconds: record.lateLimitMs)
    }

    private func reportSeconds() async throws {
        while load.tenths.count >= reportedSeconds * 10 + 10 {
            let tenths = Array(load.tenths[(reportedSeconds * 10)...].prefix(10))
            reportedSeconds += 1
            try watchOthers()
            // With faults, a node that ends is a finding. Without them, nothing is left to measure.
            if scenario.steps.isEmpty { try await supervisor.requireChildren(during: "'\(scenario.name)'") }
            let status = sampler.last.status
            let bytes = status.nodes.compactMap { $0.pid.flatMap(ProcessUse.of)?.residentBytes }.reduce(0, +)
            record.memory.append(.init(accepted: load.accepted, residentBytes: bytes))
            if scenario.load.isIdle { continue }
            // One interval covers a whole standstill, so after one, counting the intervals does not give the time.
            let number = clock.resumed > 0 ? Int(tenths[9].end.rounded()) : reportedSeconds
            try await experiment.progress(.second(LoadInterval(joining: tenths, number: number), status))
        }
    }

    /// Finds out which nodes are back, and whether any node is left.
    private func watchNodes() async throws {
        let sample = sampler.last
        // During a standstill of the run, every node seems not to respond.
        guard sample.time > max(seenSample, clock.resumed) else {
            if clock.now - max(seenSample, clock.resumed) > Self.timeout {
                record.lastingOutage = "\(testbed.workspace.root) cannot be read any more"
            }
            return
        }
        seenSample = sample.time
        watchVictims(sample)
        for position in faults.indices where !faults[position].isOver { try await watch(position, sample) }
        // Nodes that the run has given up may still catch up, for example when another fault ends.
        for (position, fault) in faults.enumerated() where fault.isOver && fault.record.caughtUp == nil {
            guard fault.record.end != nil, !fault.record.nodes.isEmpty else { continue }
            if sample.status.areBack(fault.record.nodes) { faults[position].record.caughtUp = sample.time }
        }
        try await watchChanges()
        updateExcuses()
        watchDisks()
        // Nodes that somebody else has killed will return, and may have returned since the sample was taken.
        if faults.allSatisfy(\.isOver), sample.status.nodes.allSatisfy({ $0.state == .stopped }),
            try watchOthers().isEmpty, try await supervisor.children().allSatisfy({ $0.node == nil || !$0.isRunning })
        {
            record.lastingOutage = "all nodes have ended: see \(testbed.log(of: sample.status.nodes[0].id))"
        }
    }

    // MARK: - After the last fault

    /// Whether every shard accepts payments again, the cluster is healthy, and payments are as fast as in the baseline.
    /// Notes an outage if a shard accepts nothing, or if a node does not come back.
    private func hasRecovered() async throws -> Bool {
        if recovery == nil { await heal() }
        let wait = CatchUpWait(from: clock.now, timeout: Self.timeout)
        var state =
            recovery ?? Recovery(begin: clock.now, accepted: load.acceptedByShard, offered: load.offered, wait: wait)
        defer { recovery = state }
        guard !state.isOver else { return true }
        if record.foreignFaults != nil { try await healOthers() }
        let sample = sampler.last
        let seconds = clock.now - max(state.begin, clock.resumed)
        // In a pause of the load, only the nodes' status can show the recovery.
        let isPaused = pauses.contains { $0.contains(clock.now) }
        let silent = state.silentShards(load.acceptedByShard).filter {
            !isPaused && (seconds <= Self.timeout || state.hasHadPayments($0, offeredNow: load.offered))
        }
        let isHealthy = sample.time > state.begin && sample.status.isOperational
        state.hasBecomeHealthy = state.hasBecomeHealthy || isHealthy && silent.isEmpty && faults.allSatisfy(\.isOver)
        guard state.hasBecomeHealthy else {
            let nodes = sample.status.nodes.map(\.id)
            let isLate = state.wait.isOver(nodes, in: sample.status, at: clock.now, resumed: clock.resumed)
            if isLate || seconds > Self.timeout && !silent.isEmpty { noteOutage(silent) }
            return false
        }
        // An outage of HTTPS must not reach into the last second, which is to be the steady one.
        if seconds < 15, await parties.gateways?.isSteady == false { return false }
        if scenario.load.isIdle || isPaused { return true }
        // A busy machine may never regain the steady state. But before a limit is missed, its time must have passed.
        let longestLimit = scenario.limits.values.compactMap(\.recovery).max() ?? 0
        let second = load.tenths.suffix(10).filter { $0.end - $0.seconds >= max(state.begin, clock.resumed) }
        state.isOver = seconds > max(15, longestLimit + 2) || second.isSteadySecond(limit: record.lateLimitMs)
        return state.isOver
    }

    private func noteOutage(_ silent: [ShardID]) {
        let stopped = sampler.last.status.nodes.filter { $0.state == .stopped }.map(\.id)
        var reasons: [String] = []
        if !silent.isEmpty { reasons.append("\(silent.named) accepted nothing for \(Int(Self.timeout)) s") }
        if !stopped.isEmpty { reasons.append("\(stopped.named) ended: see \(testbed.log(of: stopped[0]))") }
        if reasons.isEmpty { reasons = ["some nodes did not catch up, and gained nothing for \(Int(Self.timeout)) s"] }
        record.lastingOutage = reasons.joined(separator: "; ")
    }
}
