import ServiceLifecycle
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkload
import Synchronization

/// The main load of a scenario, in a task of its own.
final class GeneratedLoad: MainLoad, Sendable {
    let excuses: Excuses = Excuses()
    private let experiment: Experiment
    private let state = Mutex(LoadState())
    private let isStopped = Atomic(false)
    private let task = Mutex<Task<LoadResult, any Error>?>(nil)

    init(for experiment: Experiment) { self.experiment = experiment }

    func withState<Value: Sendable>(_ body: (inout LoadState) -> Value) -> Value { state.withLock { body(&$0) } }

    func warmUp() async throws -> any RunClock {
        let configuration: LoadConfiguration? = try await configuration()
        let running = Task {
            defer { withState { $0.isSending = false } }
            return if let configuration { try await LoadRunner.run(configuration) } else { await keepTime() }
        }
        task.withLock { $0 = running }
        while true {
            if let clock = withState({ $0.clock }) { return clock }
            if Task.isShuttingDownGracefully { throw Failure.interrupted }
            guard withState({ $0.isSending }) else {
                _ = try await running.value
                throw Failure(.experiment, "the load was over before it began")
            }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// `nil` for a load with a rate of 0.
    private func configuration() async throws -> LoadConfiguration? {
        let scenario: Scenario = experiment.scenario
        guard !scenario.load.isIdle else {
            // The audit needs a journal.
            if let journal = experiment.journal { try FileStore.replace(journal, with: "") }
            withState { $0.clock = SystemClock() }
            return nil
        }
        let plan = scenario.load.plan(isOpen: experiment.heals && (!scenario.steps.isEmpty || scenario.traps != nil))
        var configuration = try await experiment.testbed.workspace.loadConfiguration(
            plan: plan, asBureau: true, banks: scenario.bankTable)
        try scenario.load.configure(&configuration)
        configuration.journalPath = experiment.journal
        configuration.apart = scenario.failingBanks.first
        configuration.excuses = excuses
        experiment.configure(&configuration)
        configuration.intervalSeconds = 0.1
        configuration.slowMs = { [self] in state.withLock { $0.lateLimitMs } }
        configuration.section = { [self] in state.withLock { $0.section?.rawValue } }
        // After the plan has ended by itself, a stop would end the wait for the last outcomes.
        configuration.stops = { [self] in
            isStopped.load(ordering: .relaxed) && state.withLock { $0.isSending } ? 1 : 0
        }
        configuration.phase = { [self] phase in
            state.withLock { if phase == .measuring { $0.clock = SystemClock() } else { $0.isSending = false } }
        }
        configuration.interval = { [self] interval in
            state.withLock { state in
                if interval.isWarmUp {
                    state.warmUp.append(interval)
                    return
                }
                var tenth = interval
                tenth.end = (state.tenths.last?.end ?? 0) + interval.seconds
                state.tenths.append(tenth)
                state.offered += tenth.offered
                state.accepted += tenth.accepted
            }
        }
        configuration.shardFigures = { [self] accepted, outages, gaps in
            let long = outages.filter { $0.seconds >= RunRecord.doubtfulWaits.lowerBound }
            state.withLock { state in
                state.acceptedByShard = accepted
                state.endedOutages += long.filter(\.isOver)
                state.lastingOutages = long.filter { !$0.isOver }
                state.gaps += gaps.filter {
                    $0.before != $0.after || $0.end - $0.begin >= RunRecord.doubtfulWaits.lowerBound
                }
            }
        }
        return configuration
    }

    /// A load with a rate of 0 only keeps the time, in empty tenths.
    private func keepTime() async -> LoadResult {
        var tenth = LoadInterval()
        while let clock = withState({ $0.clock }), !isStopped.load(ordering: .relaxed), !Task.isCancelled {
            try? await clock.sleep(for: .milliseconds(100))
            tenth.seconds = clock.now - tenth.end
            tenth.end += tenth.seconds
            withState { $0.tenths.append(tenth) }
        }
        var result = LoadResult()
        if let pauses = withState({ $0.clock })?.pauses, !pauses.isEmpty { result.standstills = pauses }
        return result
    }

    func finish() async throws -> LoadResult {
        isStopped.store(true, ordering: .relaxed)
        guard let running = task.withLock({ $0 }) else { return LoadResult() }
        return try await withTaskCancellationOrGracefulShutdownHandler {
            try await running.value
        } onCancelOrGracefulShutdown: {
            running.cancel()
        }
    }

    func cancel() async {
        task.withLock { $0?.cancel() }
        _ = await task.withLock { $0 }?.result
    }
}

extension Scenario.Load {
    /// The length of a load that the run ends, in seconds. Nobody waits that long.
    package static let endless = 86_400.0

    /// - Parameter isOpen: whether something other than its own time ends the load.
    package func plan(isOpen: Bool) -> LoadPlan {
        plan(seconds: isOpen || payments != nil ? max(Self.endless, 2 * (length ?? 0)) : length ?? Self.endless)
    }

    /// The warm-up, and so many seconds after it.
    package func plan(seconds: Double) -> LoadPlan {
        guard let rate else { return .maximum(seconds: warmUp + seconds) }
        var steps = rate.timed.filter { $0.time.lowerBound < seconds }.map { rate, time in
            LoadPlan.Step(
                rate: rate, seconds: min(time.upperBound, seconds) - time.lowerBound, isOverload: isMeantTooHigh(rate))
        }
        steps[0].seconds += warmUp
        return LoadPlan(steps: steps)
    }

    /// Throws an error if the generated participants cannot have the `largestDebtor`.
    package func requirePossibleDebtor() throws(Failure) {
        guard let largestDebtor else { return }
        var population = Population.generate(count: OwnCluster.participants)
        try population.setLargestDebtor(
            largestDebtor, mix: mix, credits: credits,
            authorisations: authorise)
    }

    package func configure(_ load: inout LoadConfiguration) throws(Failure) {
        load.mix = mix
        load.credits = credits
        load.authorisations = authorise
        load.warmUpSeconds = warmUp
        load.batch = batch
        load.connections = connections
        load.window = inFlight
        load.requestsPerConnection = perConnection
        load.requestsPerShard = perShard
        load.seed = seed
        load.clock = clock
        let cities: [String] = load.topology.nodes.map(\.city)
        load.city = try cities.city(named: city)
        for bank in load.banks?.banks ?? [] { _ = try cities.city(named: bank.city) }
        try load.setLargestDebtor(largestDebtor)
    }
}
