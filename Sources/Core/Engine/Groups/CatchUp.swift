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

    /// The leader has said how much is committed.
    mutating func heard(commit: LogIndex, applied: LogIndex, now: MonotonicTime) {
        if let round, applied >= round.goal {
            levelAt = now - round.began < Self.shortRound ? now : nil
            self.round = nil
        }
        if applied >= commit { (round, levelAt) = (nil, now) } else if round == nil { round = (commit, now) }
    }

    func isLevel(applied: LogIndex, now: MonotonicTime) -> Bool {
        if let round, applied < round.goal, now - round.began >= Self.shortRound { return false }
        return levelAt.map { now - $0 < Self.memory } ?? false
    }
}
