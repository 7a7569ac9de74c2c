import SuanpanClearingModel

/// An adaptive failure detector: notices that another node is silent, long before its connection ends.
///
/// A process that works, or that waits for a CPU, is silent for a moment too. So the timeout for a node depends on what
/// was usual in the last 5 to 10 seconds: it is half as long again as the longest silence, and never less than
/// `Limits.minimumTimeout`.
///
///     bytes arrive   │ ││  │ │││ │                 │ ││ │  │
///     silence                     ◀─── 140 ms ───▶           210 ms: suspicious
///
/// All shards share the connection. Every byte on it shows that the process lives.
package struct PeerSilence: Sendable {
    private static let memory = MonotonicTime.Span.seconds(5)

    private var checkedAt = MonotonicTime(0)
    private var silence = MonotonicTime.Span.zero
    /// The longest silences of the present five seconds, and of the five seconds before.
    private var longest = MonotonicTime.Span.zero
    private var longestBefore = MonotonicTime.Span.zero
    private var memoryEnds = MonotonicTime(0)

    package init() {}

    /// How long the node may be silent.
    package var timeout: MonotonicTime.Span {
        let usual = max(longest, longestBefore)
        return max(Limits.minimumTimeout, MonotonicTime.Span(nanoseconds: usual.nanoseconds * 3 / 2))
    }

    /// Whether the present silence is too long, as of the last tick.
    package var isSuspicious: Bool { silence >= timeout }

    /// Whether the silence has just become longer than the timeout. Call it at every tick, after reading the sockets.
    ///
    /// - Parameter heardAt: when the last bytes arrived.
    package mutating func becomesSuspicious(heardAt: MonotonicTime, _ stall: OwnStall, now: MonotonicTime) -> Bool {
        defer { checkedAt = now }
        guard heardAt < checkedAt else {
            remember(now)
            return false
        }
        let wasSuspicious = isSuspicious
        silence = silence + stall.listened
        return isSuspicious && !wasSuspicious
    }

    /// The silence is over.
    private mutating func remember(_ now: MonotonicTime) {
        if now >= memoryEnds {
            longestBefore = longest
            longest = .zero
            memoryEnds = now + Self.memory
        }
        longest = max(longest, silence)
        silence = .zero
    }
}
