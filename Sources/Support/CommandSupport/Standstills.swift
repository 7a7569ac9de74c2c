import Glibc
import Synchronization

/// Notices when this process stands still, as after Ctrl-Z, or while its machine sleeps. What the process has measured
/// or awaited in such a time says nothing about anybody else.
///
/// A thread that does nothing else is the timer: it beats ten times a second.
/// So work that is merely slow is no standstill.
package enum Standstills {
    /// The timer may miss this much. On a busy machine, a thread waits for some tenths of a second at most.
    package static let tolerance = Duration.seconds(2)

    private struct State {
        var lastBeat: ContinuousClock.Instant?
        var past: [ClosedRange<ContinuousClock.Instant>] = []

        /// A caller may wake up before the timer does, so a missing beat counts at once.
        func all(at now: ContinuousClock.Instant) -> [ClosedRange<ContinuousClock.Instant>] {
            guard let lastBeat, now - lastBeat > tolerance else { return past }
            return past + [lastBeat...now]
        }
    }

    private static let state = Mutex(State())

    /// Begins to notice standstills, until the process ends. Further calls do nothing.
    package static func watch() {
        state.withLock { state in
            guard state.lastBeat == nil else { return }
            state.lastBeat = .now
            var thread = pthread_t()
            pthread_create(
                &thread, nil,
                { _ in
                    while true {
                        usleep(100_000)
                        Standstills.beat()
                    }
                }, nil)
        }
    }

    private static func beat() {
        state.withLock { state in
            let now = ContinuousClock.now
            state.past = state.all(at: now)
            state.lastBeat = now
        }
    }

    /// When the newest standstill has ended; `nil` = there was none.
    package static var lastEnd: ContinuousClock.Instant? { state.withLock { $0.all(at: .now).last?.upperBound } }

    /// Whether a wait that began at `start` is over. It begins again after every standstill.
    package static func hasPassed(_ timeout: Duration, since start: ContinuousClock.Instant) -> Bool {
        ContinuousClock.now >= max(start, lastEnd ?? start) + timeout
    }

    /// The standstills in seconds after `start`, the oldest first.
    ///
    /// - Parameter warmUp: the time before `start` in which the work ran already. A standstill that has ended in its
    ///   last moments still has effects, and counts as `0...0`.
    package static func seconds(after start: ContinuousClock.Instant, warmUp: Duration = .zero) -> [ClosedRange<Double>]
    {
        func seconds(_ time: ContinuousClock.Instant) -> Double { max(0, (time - start) / .seconds(1)) }
        return state.withLock { $0.all(at: .now) }.filter { $0.upperBound > start - min(warmUp, tolerance) }.map {
            seconds($0.lowerBound)...seconds($0.upperBound)
        }
    }
}
