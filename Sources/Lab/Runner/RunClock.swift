import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport

/// The time of a run, in seconds from the beginning of its measurement.
package protocol RunClock: Sendable {
    /// The monotonic clock and the wall clock at that beginning.
    var start: MonotonicTime { get }
    var wall: WallTime { get }
    var now: Double { get }
    /// The pauses of this process so far, as after Ctrl-Z.
    var pauses: [ClosedRange<Double>] { get }
    func sleep(for duration: Duration) async throws
}

extension RunClock {
    /// The end of the last pause, or else 0. Every wait of the run begins again then.
    var resumed: Double { pauses.last?.upperBound ?? 0 }

    func seconds(at time: MonotonicTime) -> Double { Double((time - start).nanoseconds) / 1e9 }
    func seconds(at time: WallTime) -> Double { Double(max(time, wall).rawValue - wall.rawValue) / 1e6 }
}

struct SystemClock: RunClock {
    let start: MonotonicTime = Clocks.monotonic()
    let wall: WallTime = Clocks.wall()
    private let instant: ContinuousClock.Instant = .now

    var now: Double { seconds(at: Clocks.monotonic()) }
    var pauses: [ClosedRange<Double>] { Standstills.seconds(after: instant) }

    func sleep(for duration: Duration) async throws { try await Task.sleep(for: duration) }
}
