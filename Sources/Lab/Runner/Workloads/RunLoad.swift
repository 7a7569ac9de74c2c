import ServiceLifecycle
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace
import Synchronization

/// Counts seconds from the beginning of the measurement.
struct RunClock: Sendable {
    let start = Clocks.monotonic()
    let wall = Clocks.wall()
    private let instant = ContinuousClock.now

    /// When this process has stood still so far.
    var standstills: [ClosedRange<Double>] { Standstills.seconds(after: instant) }
    /// When the last standstill has ended, or else 0. Every wait of the run begins again then.
    var resumed: Double { standstills.last?.upperBound ?? 0 }

    var now: Double { seconds(at: Clocks.monotonic()) }
    func seconds(at time: MonotonicTime) -> Double { Double((time - start).nanoseconds) / 1e9 }

    /// When the wall clock showed this time.
    func seconds(at time: WallTime) -> Double { Double(max(time, wall).rawValue - wall.rawValue) / 1e6 }
}

/// The load of a run, in a task of its own, and what it has measured so far.
struct RunLoad {
    /// What the load's event loop and the run share.
    private struct State {
        var clock: RunClock?
        var warmUp: [LoadInterval] = []
        var tenths: [LoadInterval] = []
        var offered: UInt64 = 0
        var accepted: UInt64 = 0
        var acceptedByShard: [UInt64] = []
        var endedOutages: [Outage] = []
        var lastingOutages: [Outage] = []
        var gaps: [DecisionGap] = []
        var lateLimitMs = Double.infinity
        var isSending = true
        var section: RunRecord.Section?
    }

    private final class Shared: Sendable {
        let state = Mutex(State())
        let isStopped = Atomic(false)
    }

    let excuses: Excuses
    private let shared = Shared()
    private let task: Task<LoadResult, any Error>

    init(_ load: LoadConfiguration) {
        let shared = shared
        var configuration = load
        configuration.intervalSeconds = 0.1
        configuration.slowMs = { shared.state.withLock { $0.lateLimitMs } }
        configuration.section = { shared.state.withLock { $0.section?.rawValue } }
        // After the plan has ended by itself, a stop would end the wait for the last outcomes.
        configuration.stops = {
            shared.isStopped.load(ordering: .relaxed) && shared.state.withLock { $0.isSending } ? 1 : 0
        }
        configuration.phase = { phase in
            shared.state.withLock { if phase == .measuring { $0.clock = RunClock() } else { $0.isSending = false } }
        }
        configuration.interval = { interval in
            shared.state.withLock { state in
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
        configuration.shardFigures = { accepted, outages, gaps in
            let long = outages.filter { $0.seconds >= RunRecord.doubtfulWaits.lowerBound }
            shared.state.withLock { state in
                state.acceptedByShard = accepted
                state.endedOutages += long.filter(\.isOver)
                state.lastingOutages = long.filter { !$0.isOver }
                state.gaps += gaps.filter {
                    $0.before != $0.after || $0.end - $0.begin >= RunRecord.doubtfulWaits.lowerBound
                }
            }
        }
        excuses = load.excuses
        task = Task { [configuration] in
            defer { shared.state.withLock { $0.isSending = false } }
            return try await LoadRunner.run(configuration)
        }
    }

    /// A load with a rate of 0. It only keeps the time, in empty tenths.
    init() {
        let clock = RunClock()
        let shared = shared
        shared.state.withLock { $0.clock = clock }
        excuses = Excuses()
        task = Task {
            var tenth = LoadInterval()
            while !shared.isStopped.load(ordering: .relaxed), !Task.isCancelled {
                try? await Task.sleep(for: .milliseconds(100))
                tenth.seconds = clock.now - tenth.end
                tenth.end += tenth.seconds
                shared.state.withLock { [tenth] in $0.tenths.append(tenth) }
            }
            return LoadResult()
        }
    }

    /// Waits until the warm-up is over.
    func awaitStart() async throws -> RunClock {
        let clock = try await poll(every: .milliseconds(5), for: .seconds(Scenario.Load.endless)) { () -> RunClock? in
            if let clock = shared.state.withLock({ $0.clock }) { return clock }
            if Task.isShuttingDownGracefully { throw Failure.interrupted }
            if isSending { return nil }
            _ = try await task.value
            throw Failure(.experiment, "the load was over before it began")
        }
        guard let clock else { throw Failure(.experiment, "the warm-up of the load does not end") }
        return clock
    }

    /// Ends the load, and waits for its last replies. A graceful shutdown ends that wait.
    func finish() async throws -> LoadResult {
        shared.isStopped.store(true, ordering: .relaxed)
        return try await withTaskCancellationOrGracefulShutdownHandler {
            try await task.value
        } onCancelOrGracefulShutdown: { [task] in
            task.cancel()
        }
    }

    /// Ends the load at once.
    func cancel() async {
        task.cancel()
        _ = await task.result
    }

    var isSending: Bool { shared.state.withLock { $0.isSending } }
    var warmUp: [LoadInterval] { shared.state.withLock { $0.warmUp } }
    var tenths: [LoadInterval] { shared.state.withLock { $0.tenths } }
    var offered: UInt64 { shared.state.withLock { $0.offered } }
    var accepted: UInt64 { shared.state.withLock { $0.accepted } }
    var acceptedByShard: [UInt64] { shared.state.withLock { $0.acceptedByShard } }
    var outages: [Outage] { shared.state.withLock { $0.endedOutages + $0.lastingOutages } }
    var gaps: [DecisionGap] { shared.state.withLock { $0.gaps } }

    /// From now on, latencies count for this section too.
    func setSection(_ section: RunRecord.Section?) { shared.state.withLock { $0.section = section } }

    /// From now on, `LoadInterval.slow` counts the payments that take longer than this.
    func setLateLimit(milliseconds: Double) { shared.state.withLock { $0.lateLimitMs = milliseconds } }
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
        var population = Population.generate(count: Testbed.participants)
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
        try load.setLargestDebtor(largestDebtor)
    }
}
