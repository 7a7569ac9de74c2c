import SuanpanClearingModel

/// Notices that this node's event loop did not run for a while. What others have sent meanwhile may still be unread, so
/// their silence in that time says nothing about them.
package struct OwnStall {
    /// A longer time between two ticks is a stall.
    private static let longestGap = Limits.heartbeatInterval * 2

    private var tickedAt: MonotonicTime?
    /// For how long the node has certainly listened since the tick before.
    package private(set) var listened = MonotonicTime.Span.zero
    /// Before this time, the node must not take anybody for silent or late.
    package private(set) var suspectAfter = MonotonicTime(0)

    package init() {}

    /// Call it at every tick.
    ///
    /// - Returns: the length of a stall that has just ended.
    package mutating func tick(now: MonotonicTime, hasReadSockets: Bool) -> MonotonicTime.Span? {
        let gap = now - (tickedAt ?? now)
        tickedAt = now
        listened = hasReadSockets ? min(gap, Limits.idleTickInterval) : .zero
        if !hasReadSockets { suspectAfter = max(suspectAfter, now + MonotonicTime.Span(nanoseconds: 1)) }
        guard gap > Self.longestGap else { return nil }
        suspectAfter = now + Limits.heartbeatInterval
        return gap
    }
}
