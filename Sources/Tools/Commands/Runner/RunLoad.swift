import ClearingModel
import CommandSupport
import Experiments
import LocalCluster
import SuanpanClient
import Synchronization
import Workload

/// Counts seconds from the beginning of the measurement. A load without a warm-up measures from its first payment on.
struct RunClock: Sendable {
    let start = Clocks.monotonic()
    let wall = Clocks.wall()

    /// When the wall clock showed this time.
    func moment(of time: WallTime) -> MonotonicTime {
        start + MonotonicTime.Span(nanoseconds: (max(time, wall).rawValue - wall.rawValue) * 1_000)
    }

    func seconds(at time: MonotonicTime) -> Double { Double((time - start).nanoseconds) / 1e9 }
    var now: Double { seconds(at: Clocks.monotonic()) }
}

/// A load on its own thread, and what it has measured so far. It runs until `finish`.
final class RunLoad {
    /// What the load's event loop and this thread share.
    private final class Shared: Sendable {
        let clock = Mutex<RunClock?>(nil)
        let tenths = Mutex<[LoadInterval]>([])
        /// In milliseconds.
        let lateLimit = Mutex(Double.infinity)
        let acceptances = AcceptanceLog()
        let isWarm = Atomic<Bool>(false)
        /// 1 ends the load, and 2 the wait for its last replies.
        let stops = Atomic<Int>(0)
    }

    /// The length of the last step of its plan. Nobody waits that long.
    static let longestSeconds = 86_400.0

    private let shared = Shared()
    private let thread: BackgroundLoad
    private let log: (String) -> Void
    private var loggedSeconds = 0

    /// - Parameter log: is called with a line for every second, by `logSeconds`.
    init(_ load: LoadConfiguration, log: @escaping (String) -> Void = { _ in }) {
        var configuration = load
        configuration.intervalSeconds = 0.1
        configuration.acceptances = shared.acceptances
        let shared = shared
        configuration.slowMs = { shared.lateLimit.withLock { $0 } }
        configuration.endsWarmUp = { shared.isWarm.load(ordering: .relaxed) }
        configuration.phase = { phase in
            if phase == .measuring { shared.clock.withLock { $0 = RunClock() } }
        }
        configuration.interval = { interval in shared.tenths.withLock { $0.append(interval) } }
        configuration.stops = { shared.stops.load(ordering: .relaxed) }
        self.log = log
        log(LoadInterval.heading)
        thread = BackgroundLoad(configuration)
    }

    /// Waits until the measurement begins.
    ///
    /// - Parameter isWarm: is polled, and says whether the warm-up may end early.
    func awaitStart(isWarm: () -> Bool = { false }) throws -> RunClock {
        while true {
            if let clock = shared.clock.withLock({ $0 }) { return clock }
            if let outcome = thread.outcome {
                _ = try outcome.get()
                throw LaunchError.failed("the load was over before it began")
            }
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            if isWarm() { shared.isWarm.store(true, ordering: .relaxed) }
            Deadline.pause(milliseconds: 1)
        }
    }

    /// Whether the load sends payments. Throws an error if it could not go on.
    func isRunning() throws -> Bool {
        guard let outcome = thread.outcome else { return true }
        _ = try outcome.get()
        return false
    }

    /// Ends the load, and waits for its last replies. After Ctrl-C it does not wait for them.
    func finish() throws -> LoadResult {
        shared.stops.store(Interrupts.count > 0 ? 2 : 1, ordering: .relaxed)
        // A payment without a reply ends after ten seconds.
        let timeout = Deadline(seconds: 20)
        while true {
            if let outcome = thread.outcome { return try outcome.get() }
            if timeout.hasPassed || Interrupts.count > 0 { shared.stops.store(2, ordering: .relaxed) }
            Deadline.pause(milliseconds: 5)
        }
    }

    // MARK: - Measurements

    /// The warm-up included.
    var tenths: [LoadInterval] { shared.tenths.withLock { $0 } }

    func recorded(since time: MonotonicTime = .zero) -> Acceptances { shared.acceptances.recorded(since: time) }

    /// Logs the figures of every second that is over.
    func logSeconds() {
        let from = loggedSeconds * 10
        let new = shared.tenths.withLock { $0.count >= from + 10 ? Array($0[from..<from + 10]) : [] }
        guard !new.isEmpty else { return }
        loggedSeconds += 1
        log(LoadInterval(joining: new, number: loggedSeconds).text)
    }

    /// From now on, payments that take longer than this are late: `LoadInterval.slow` counts them.
    func setLateLimit(milliseconds: Double) { shared.lateLimit.withLock { $0 = milliseconds } }

    /// Ends the baseline. From now on, payments are late that take longer than 20 ms, and twice as long as the slow
    /// ones until now. Returns this limit in milliseconds.
    func endBaseline() -> Double {
        let slow = tenths.map(\.p99Ms).sorted()
        let limit = max(20, slow.isEmpty ? 0 : 2 * slow[slow.count / 2])
        setLateLimit(milliseconds: limit)
        return limit
    }

    /// Whether payments were quick in the last second, and that second began after `time`.
    func isSteady(since time: Double, limit: Double) -> Bool {
        let second = tenths.suffix(10)
        guard let first = second.first, first.end - first.seconds >= time else { return false }
        return second.isSteadySecond(limit: limit)
    }
}
