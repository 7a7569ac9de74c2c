import SuanpanClearingModel

/// Whether a replica keeps up with its leader. It works in rounds (Raft thesis §4.2.1): a round ends when the replica
/// has applied what the leader had committed at its start. A short round shows that little was missing.
struct CatchUp {
    /// A bank has a second or more to respond. If its replica is late by this time, it can still use another one.
    static let limit = MonotonicTime.Span.milliseconds(400)

    private var round: (goal: LogIndex, began: MonotonicTime)?
    /// False also while no round has ended in this process.
    private var wasLastRoundShort = false
    private var heardAt = MonotonicTime(0)

    /// The leader has said how much is committed.
    mutating func heard(commit: LogIndex, applied: LogIndex, now: MonotonicTime) {
        if let round, applied >= round.goal {
            wasLastRoundShort = now - round.began < Self.limit
            self.round = nil
        }
        // What was committed while no leader was heard has waited for longer than this round will show.
        if now - exchange(&heardAt, with: now) >= Self.limit { wasLastRoundShort = false }
        if applied >= commit {
            round = nil
            wasLastRoundShort = true
        } else if round == nil {
            round = (commit, now)
        }
    }

    func keepsUp(applied: LogIndex, now: MonotonicTime) -> Bool {
        if let round, applied < round.goal, now - round.began >= Self.limit { return false }
        return wasLastRoundShort
    }
}
