import SuanpanClearingModel

/// The round-trip time to another node, measured with the heartbeats that both nodes send anyway.
///
///     this node ──sentAt──▶ the peer keeps it for 30 ms ──sentAt + 30 ms──▶ this node subtracts that from now
///
/// Each node uses only its own clock, so the clocks of the two nodes may differ.
package struct RoundTrip: Sendable {
    /// `nil` = not known yet.
    package private(set) var span: MonotonicTime.Span?
    /// What the peer sent last, and when it came.
    private var heard: (sentAt: MonotonicTime, at: MonotonicTime)?
    /// The last time that the peer has returned.
    private var returned = MonotonicTime(0)

    package init() {}

    /// Like `span`, but it also grows while the next heartbeat is overdue.
    func current(now: MonotonicTime) -> MonotonicTime.Span? {
        span.map { max($0, now - (returned + Limits.heartbeatInterval)) }
    }

    /// What the next heartbeat returns to the peer.
    package func echo(now: MonotonicTime) -> MonotonicTime? { heard.map { $0.sentAt + (now - $0.at) } }

    /// A heartbeat of the peer has come.
    ///
    /// - Parameter echo: what the peer returns; `nil` = it had no heartbeat of this node yet.
    package mutating func hear(sentAt: MonotonicTime, echo: MonotonicTime?, now: MonotonicTime) {
        heard = (sentAt, now)
        guard let echo else { return }
        returned = echo
        let last = (now - echo).nanoseconds
        // A busy event loop can delay a single heartbeat, so this is a moving average with a weight of 1/8.
        let usual = span?.nanoseconds ?? last
        span = MonotonicTime.Span(nanoseconds: usual - usual / 8 + last / 8)
    }
}
