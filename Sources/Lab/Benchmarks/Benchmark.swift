import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanEmbedded
import SuanpanFaults
import SuanpanFiles
import SuanpanRunner
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// Runs the cases of the benchmark. A case is a scenario, and gets a cluster of its own.
package struct Benchmark: Sendable {
    /// The cases that run if the user chooses none, in their order.
    package static let standard = [
        "single-max", "single-80k", "subscribed-80k", "authorised-80k", "windows-1s", "batch-max", "authorised-max",
        "batch-64", "lone", "cross-0", "cross-100", "distant-20k", "distant-100k", "step", "failover",
        "authorised-dead-bank",
    ]
    /// The files in `cluster/scenarios/bench`, the standard cases first.
    package static let cases = Scenario.builtIn(in: "bench").sorted { rank($0.name) < rank($1.name) }
    /// What the help says of the `cases`. Every start of the program builds the help, also that of a node after a
    /// crash. Parsing the files would double the time of a start.
    package static let summaries = Embedded.folder("scenarios/bench")
        .map { (name: String($0.name.prefix { $0 != "." }), about: ScenarioFile.about($0.text)) }
        .sorted { rank($0.name) < rank($1.name) }

    private static func rank(_ name: String) -> Int { standard.firstIndex(of: name) ?? .max }

    /// The duration and the number of kills of a full measurement. With less, the report warns.
    static let fullSeconds = 20.0
    static let fullKills = 10
    /// The load while nodes change between two measurements of the capacity, as a part of the first.
    private static let lightPart = 0.01
    /// What a payment takes on disk: in three logs, checkpoints and the journal, with a reserve.
    private static let bytesPerPayment: UInt64 = 750

    let root: String
    let commit: String
    let log: @Sendable (String) -> Void
    /// Whether `log` gets a line for every second.
    package var isVerbose = false

    /// - Parameter root: where the clusters are made.
    package init(in root: String, commit: String, log: @escaping @Sendable (String) -> Void) throws {
        self.root = root
        self.commit = commit
        self.log = log
        try FileStore.makeDirectory(root)
        try FileSystem.of(root)?.check(root)
    }

    /// Keeps other experiments away from the workspaces of these cases. Hold it while they run.
    package func lock(_ names: [String]) throws -> RunLock { try RunLock(new: names.map(workspace)) }

    func workspace(of name: String) -> Workspace { Workspace(path: "\(root)/\(name)") }

    /// Makes the cluster, measures, and audits. No process is left afterwards, even after an error. The files are kept
    /// only if safety is in doubt.
    package func run(_ scenario: Scenario) async throws -> RunRecord {
        try scenario.requireMeasuredLimits()
        try scenario.load.requirePossibleDebtor()
        // Stored payments are on the old nodes and on the new ones, and in the journal of the subscribers.
        let payments = (scenario.load.payments ?? 0) + 2 * UInt64(scenario.load.stored ?? 0)
        try requireSpace(payments * Self.bytesPerPayment, for: scenario.name)
        let workspace = workspace(of: scenario.name)
        let scenario = try await scenario.withMeasuredRate(in: workspace, log: log)
        if let cluster = scenario.cluster,
            let warning = IdleUse(nodes: cluster.nodes, replicas: cluster.shards * cluster.replicas).warning()
        {
            log("  \(warning)")
        }
        let testbed = try await OwnCluster.start(for: scenario, in: workspace)
        let result: Result<RunRecord, any Error> = await Result {
            try await scenario.comparesCapacity
                ? compareCapacity(scenario, on: testbed) : measure(scenario, on: testbed)
        }
        let isInDoubt: Bool? = try? [.failed, .unknown].contains(Evaluation(result.get()).safety)
        await testbed.close(keepingFiles: isInDoubt ?? !Task.isShuttingDownGracefully)
        if isInDoubt == true { log("  its files are kept in \(workspace.root) until the next run") }
        return try result.get()
    }

    /// Measures the maximum throughput before the steps and after them. The steps run under a light load, or the data
    /// would grow as fast as it is copied. The result describes the last load, and its audit replays all three loads.
    private func compareCapacity(_ scenario: Scenario, on testbed: OwnCluster) async throws -> RunRecord {
        var full = scenario
        var light = scenario
        full.steps = []
        let first = try await measure(full, on: testbed, isLast: false)
        log("  \(first.nodes.count.counted("node")): \(Int(first.load.acceptedPerSecond)) TPS")
        let rate = max(1, Int(first.load.acceptedPerSecond * Self.lightPart))
        light.load.rate = RateCurve(rate)
        light.load.seconds = nil
        light.load.warmUp = 0
        let steps = try await measure(light, on: testbed, isLast: false)
        if let why = steps.faults.compactMap(\.failure).first ?? steps.lastingOutage ?? steps.failures.first {
            throw Failure(.experiment, "the nodes did not change: \(why)")
        }
        var last = try await measure(full, on: testbed)
        last.load.generatorLimited = last.load.generatorLimited || first.load.generatorLimited
        // The times of the earlier loads count from their own beginnings.
        last.load.standstills = last.load.standstills ?? steps.load.standstills ?? first.load.standstills
        last.serviceFailures += Evaluation(steps).serviceFindings.filter { $0.verdict == .failed }.map(\.sentence)
        last.before = RunRecord.Before(
            nodes: first.nodes.count, acceptedPerSecond: first.load.acceptedPerSecond,
            seconds: steps.mapChanges.reduce(0) { $0 + ($1.end ?? $1.begin) - $1.begin })
        return last
    }

    /// - Parameter isLast: whether the cluster stops afterwards, and is audited.
    private func measure(_ scenario: Scenario, on testbed: OwnCluster, isLast: Bool = true) async throws -> RunRecord {
        var experiment = Experiment(scenario, on: testbed)
        experiment.journal = isLast ? testbed.workspace.runJournal : nil
        experiment.stopsTestbed = isLast
        // A subscriber must miss nothing when its replica moves.
        experiment.checksBooks = scenario.changesNodes && scenario.subscribers != nil
        // A fault that lasts until the end is a condition of the case. Its recovery time is not measured.
        experiment.heals = scenario.plannedEnd < scenario.load.length ?? .infinity || scenario.steps.isEmpty
        // Writing the journal would take CPU time from the measurement.
        experiment.configure = { $0.journalKept = scenario.load.expectedPayments }
        experiment.progress = { progress in
            if case .second = progress, !isVerbose { return }
            log("    \(progress.text)")
        }
        if isVerbose { log("    \(LoadInterval.heading)") }
        var run = try await experiment.run()
        if run.interrupted { throw Failure.interrupted }
        run.conditions["commit"] = commit
        if let failure = run.deadBank?.failure { run.serviceFailures.append(failure) }
        if scenario.load.payments != nil { run.restartSeconds = try await cancelWhenGracefulShutdown(testbed.restart) }
        return run
    }

    func requireSpace(_ needed: UInt64, for name: String) throws(Failure) {
        guard let free = FileStore.freeBytes(root), free < needed else { return }
        throw .configuration(
            "the case \(name) needs \((needed >> 30) + 1) GB of disk, \(root) has \(free >> 30) GB free")
    }
}

extension Scenario {
    /// Whether the benchmark measures the maximum throughput twice: before the nodes change, and afterwards.
    package var comparesCapacity: Bool { changesNodes && load.rate == nil && load.seconds != nil }

    /// One scenario for each number of shards. If there are several, their names tell them apart.
    package func withShards(_ counts: [Int]) -> [Scenario] {
        guard !counts.isEmpty else { return [self] }
        return counts.map { count in
            var scenario = self
            scenario.cluster?.shards = count
            if counts.count > 1 { scenario.name += "-\(count)" }
            return scenario
        }
    }

    /// Stretches or shrinks the measured time, and the times of the rates and faults with it.
    /// A load without a time stays.
    package mutating func resize(toSeconds seconds: Double) {
        guard let usual = load.length else { return }
        let scaled = { (time: Double) in (time * seconds / usual).rounded(places: 3) }
        load.seconds = seconds
        load.rate = load.rate?.stretched(by: seconds / usual)
        load.clock?.faster *= usual / seconds
        load.steady = scaled(load.steady)
        load.warmUp = min(load.warmUp, seconds / 4)
        for index in steps.indices {
            if case .at(let time) = steps[index].begins { steps[index].begins = .at(scaled(time)) }
            steps[index].seconds = scaled(steps[index].seconds)
        }
    }

    /// Repeats or drops faults until there are so many, if all of them are kills.
    package mutating func resize(toKills kills: Int) {
        guard let last = steps.last, steps.allSatisfy({ $0.fault.kind == .kill }) else { return }
        let times = steps.suffix(2).compactMap { if case .at(let time) = $0.begins { time } else { nil } }
        let more = (last.number..<last.number + kills).map { before in
            var step = Step(before + 1, .after(before), last.fault, seconds: last.seconds)
            // Kills at fixed times keep their rhythm.
            if times.count == 2 {
                step.begins = .at(times[1] + (times[1] - times[0]) * Double(step.number - last.number))
            }
            return step
        }
        steps = Array((steps + more).prefix(kills))
    }
}

extension Scenario.Load {
    /// An estimate. It determines how much memory the journal reserves.
    fileprivate var expectedPayments: Int {
        let maximum: Double = inFlight == 1 ? 5_000 : batch > 1 ? 1_200_000 : 700_000
        let steps = plan(seconds: length ?? Benchmark.fullSeconds).steps
        let expected = payments.map { Double($0) } ?? steps.reduce(0) { $0 + ($1.rate ?? maximum) * $1.seconds }
        return Int(min(expected, 50_000_000))
    }
}
