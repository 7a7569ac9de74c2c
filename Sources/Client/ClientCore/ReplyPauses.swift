import SuanpanClearingModel

/// For how long a node has lately been silent, again and again, while replies were due. A slow quorum decides in
/// bursts, and its leader is silent between them. A mere queue causes no pauses, and a stall causes only one. So after
/// those, a node that fails is noticed as soon as an idle one.
struct ReplyPauses {
    /// A pause is forgotten when no similar one has followed for this long, beside twice its own length.
    private static let memory = MonotonicTime.Span.seconds(2)

    /// The longest time that two consecutive pauses have both lasted.
    private var repeated = MonotonicTime.Span.zero
    private var last = (length: MonotonicTime.Span.zero, endedAt: MonotonicTime(0))

    /// How long the present pause may last. A slow quorum's second pause begins right after its first one.
    ///
    /// - Parameter silence: how long the client waits for a node without pauses.
    func expected(since began: MonotonicTime, silence: MonotonicTime.Span, now: MonotonicTime) -> MonotonicTime.Span {
        max(usual(now), began - last.endedAt < silence ? last.length : .zero)
    }

    /// Short pauses say nothing, because some frames need no quorum, such as refusals and the heartbeats of feeds.
    mutating func add(_ pause: MonotonicTime.Span, silence: MonotonicTime.Span, now: MonotonicTime) {
        // Each connection to the node reports the same pause.
        guard pause * 2 >= max(usual(now), silence), (now - last.endedAt) * 2 >= pause else { return }
        repeated = isRecent(now) ? max(repeated, min(last.length, pause)) : .zero
        last = (pause, now)
    }

    private func usual(_ now: MonotonicTime) -> MonotonicTime.Span { isRecent(now) ? repeated : .zero }

    private func isRecent(_ now: MonotonicTime) -> Bool { now - last.endedAt < Self.memory + last.length * 2 }
}
