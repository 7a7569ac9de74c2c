import SuanpanClearingModel

/// Whether a replica keeps up with its leader. It works in rounds (Raft thesis §4.2.1): a round ends when the replica
/// has applied what the leader had committed at its start. A short round shows that little was missing.
struct CatchUp {
    private static let shortRound = MonotonicTime.Span.seconds(1)
    /// Longer than an election, in which there are no rounds.
    private static let memory = MonotonicTime.Span.seconds(4)

    private var round: (goal: LogIndex, began: MonotonicTime)?
    /// When the last round ended; `nil` = it was long, or none has ended in this process.
    private var levelAt: MonotonicTime?
    /// How long the last round took; `nil` = none has ended in this process.
    private var lastRound: MonotonicTime.Span?

    /// The leader has said how much is committed.
    mutating func heard(commit: LogIndex, applied: LogIndex, now: MonotonicTime) {
        if let round, applied >= round.goal {
            levelAt = now - round.began < Self.shortRound ? now : nil
            (self.round, lastRound) = (nil, now - round.began)
        }
        if applied >= commit {
            round = nil
            levelAt = now
            lastRound = .zero
        } else if round == nil {
            round = (commit, now)
        }
    }

    /// Whether the replica applies within 400 ms what its leader commits. A bank has a second or more to respond, so it
    /// can still do that through another replica.
    func isPrompt(applied: LogIndex, now: MonotonicTime) -> Bool {
        let limit = MonotonicTime.Span.milliseconds(400)
        if let round, applied < round.goal, now - round.began >= limit { return false }
        return lastRound.map { $0 < limit } ?? false
    }

    func isLevel(applied: LogIndex, now: MonotonicTime) -> Bool {
        if let round, applied < round.goal, now - round.began >= Self.shortRound { return false }
        return levelAt.map { now - $0 < Self.memory } ?? false
    }
}
