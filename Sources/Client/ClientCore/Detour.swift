import SuanpanClearingModel

/// Tells a longer way to a shard's quorum from a queue, so that `Admission` does not shed payments because of it.
///
/// On a longer way, the wait for replies jumps, and then keeps its level. A queue would go on growing, or drain. Only
/// a full window can hold a queue level, and such a mistake shows when the wait rises with the window.
struct Detour {
    /// The least jump, in nanoseconds. `Admission` tolerates a smaller one anyway.
    private static let jump = MonotonicTime.Span.milliseconds(100).nanoseconds

    /// The periods since the wait was last near its base; `nil` = what followed was no detour.
    private var periods: Int?
    private var level = (wait: UInt64(0), periods: 0)
    /// The base before the detour, until that ends. So a mistake cannot raise the base again and again.
    private var earlierBase: UInt64?
    /// The periods in a row in which a full window has met a queue.
    private var queuedPeriods = 0

    /// Returns the new base, if it changes. Call this once for each period of `Admission`.
    ///
    /// - Parameters:
    ///   - wait: the shortest wait for a reply in the period, in nanoseconds.
    ///   - base: the wait without a queue, as known so far.
    mutating func newBase(wait: UInt64, base: UInt64, isWindowFull: Bool) -> UInt64? {
        let isLevel = max(wait, level.wait) - min(wait, level.wait) <= level.wait / 16
        level = isLevel ? (level.wait, level.periods + 1) : (wait, 1)
        queuedPeriods = isWindowFull && wait >= base + Self.jump / 2 ? queuedPeriods + 1 : 0
        guard wait >= (earlierBase ?? base) + Self.jump / 2 else {
            (periods, earlierBase) = (0, nil)
            return nil
        }
        guard earlierBase == nil else { return queuedPeriods >= 3 ? earlierBase.take() : nil }
        // The jump may fall into the first period. The level must follow within ten.
        periods = periods.flatMap { $0 == 0 || $0 < 10 && wait >= base + Self.jump ? $0 + 1 : nil }
        guard let count = periods, min(count, level.periods) >= (isWindowFull ? 5 : 3) else { return nil }
        (periods, earlierBase, queuedPeriods) = (nil, base, 0)
        return wait
    }
}
