import SuanpanClearingModel

/// Remembers when this node last sent heartbeats to its peers, and from when on it may treat a silent peer as failed.
struct LinkWatch {
    /// `nil` before the first heartbeats.
    private var heartbeatsSentAt: MonotonicTime?
    private var suspectAfter = MonotonicTime(0)

    /// Node heartbeats leave at multiples of the interval, together with those of Raft.
    func isDue(_ now: MonotonicTime) -> Bool {
        heartbeatsSentAt.map { now >= $0.next(multipleOf: Limits.heartbeatInterval) } ?? true
    }

    mutating func heartbeatsSent(_ now: MonotonicTime) { heartbeatsSentAt = now }

    /// If the event loop was blocked for a while, messages from peers may still be unread. So the node waits a little
    /// before it treats any peer as silent.
    ///
    /// - Returns: the time since the last heartbeats.
    mutating func noteStall(_ now: MonotonicTime) -> MonotonicTime.Span {
        let pause = heartbeatsSentAt.map { now - $0 } ?? .zero
        if pause > Limits.heartbeatInterval * 2 { suspectAfter = now + Limits.heartbeatInterval }
        return pause
    }

    /// Suspects no peer at this moment, because messages from peers may still be unread.
    mutating func holdFailureDetection(_ now: MonotonicTime) {
        suspectAfter = max(suspectAfter, now + MonotonicTime.Span(nanoseconds: 1))
    }

    /// Whether the node has had time to read what others sent, so that it may suspect a silent peer.
    func maySuspect(_ now: MonotonicTime) -> Bool { now >= suspectAfter }

    func isSilent(_ link: Connection, for limit: MonotonicTime.Span, now: MonotonicTime) -> Bool {
        maySuspect(now) && !link.isClosing && now - link.heardAt >= limit
    }
}
