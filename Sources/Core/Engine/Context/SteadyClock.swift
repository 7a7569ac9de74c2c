import SuanpanClearingModel

/// The wall clock that the engine uses. It follows small corrections of the node's wall clock, and ignores large jumps.
///
/// Ledger time never goes back, and a closed business day never opens again. So if all clocks of a cluster showed
/// tomorrow's date for one second, the damage would be permanent. The nodes could not notice the error by comparing
/// their clocks.
///
/// The monotonic clock reveals the error. If the wall clock advances by much more or much less than the monotonic
/// clock, the wall clock is wrong now, or it was wrong before. Until an operator has found out which, the engine
/// continues with the time from before the jump.
///
///     node's wall clock    12:00:00  12:00:01  13:00:02  13:00:03  12:00:08
///     steady clock         12:00:00  12:00:01  12:00:02  12:00:03  12:00:08
///
/// A process that starts takes the wall clock as it is. So if the new time is right, restart the nodes one after the
/// other. Only its logs can tell such a process that the clock is wrong (`isAhead`).
struct SteadyClock {
    private var anchor: (now: MonotonicTime, wall: WallTime)
    /// By how many microseconds the wall clock is ahead of the steady clock. 0 while the steady clock follows the wall
    /// clock.
    private(set) var jumpMicros: Int64 = 0
    private let startedAt: MonotonicTime

    init(now: MonotonicTime, wall: WallTime) {
        anchor = (now, wall)
        startedAt = now
    }

    /// Whether this clock is more than `limit` microseconds ahead of a log's last entry, apart from the time that this
    /// process has seen pass. Then the clock is wrong, the cluster was down, or the log is an old image. An empty log
    /// says nothing.
    func isAhead(of ledgerTime: WallTime, by limit: UInt64) -> Bool {
        let seen = (anchor.now - startedAt).nanoseconds / 1_000
        return anchor.wall > ledgerTime && anchor.wall.rawValue - ledgerTime.rawValue > seen + limit
            && ledgerTime > .zero
    }

    /// Whether a jump back to `wall` repairs a clock that was far ahead of the logs when the process started.
    private func isRepaired(by wall: WallTime, newestEntry: WallTime) -> Bool {
        isAhead(of: newestEntry, by: Limits.longestSilence)
            && wall.rawValue + Limits.largestClockCorrection >= newestEntry.rawValue
    }

    /// - Parameter newestEntry: the latest ledger time in the node's logs.
    mutating func read(now: MonotonicTime, wall: WallTime, newestEntry: () -> WallTime) -> WallTime {
        let expected = WallTime(anchor.wall.rawValue + (now - anchor.now).nanoseconds / 1_000)
        // The limit of 2^62 prevents an overflow. Real times are far below it.
        let ahead = Int64(min(wall.rawValue, 1 << 62)) - Int64(min(expected.rawValue, 1 << 62))
        guard
            ahead.magnitude <= Limits.largestClockCorrection
                || ahead < 0 && isRepaired(by: wall, newestEntry: newestEntry())
        else {
            jumpMicros = ahead
            return expected
        }
        jumpMicros = 0
        anchor = (now, wall)
        return wall
    }
}
