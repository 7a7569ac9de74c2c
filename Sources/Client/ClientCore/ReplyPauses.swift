import SuanpanClearingModel

/// For how long a node has lately been silent while replies were due. A slow quorum decides in bursts, and its leader
/// is silent between them. A mere queue causes no pauses, so a busy node that fails is noticed as soon as an idle one.
struct ReplyPauses {
    /// A pause is forgotten when no similar one has followed for this long, beside twice its own length.
    private static let memory = MonotonicTime.Span.seconds(2)

    private var longest = MonotonicTime.Span.zero
    private var seenAt = MonotonicTime(0)

    func usual(_ now: MonotonicTime) -> MonotonicTime.Span {
        now - seenAt < Self.memory + longest * 2 ? longest : .zero
    }

    /// Short pauses say nothing, because some frames need no quorum, such as refusals and the heartbeats of feeds.
    mutating func add(_ pause: MonotonicTime.Span, now: MonotonicTime) {
        let usual = usual(now)
        if pause * 2 >= usual { (longest, seenAt) = (max(usual, pause), now) }
    }
}
