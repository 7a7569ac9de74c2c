import SuanpanClearingModel

// A hole is a part of the log that cannot be read. Log replay finds it from the entries around it:
//
//     term      3   3   3   .   .   .   5   5   5
//     index     2   3   4   5   6   7   8   9  10         the write batch that held 5 to 7 is lost
//                           └ guessed ┘ └ exact
//
// Of entries 5 to 7 only their existence is known. Their terms are guesses, so they neither match nor contradict the
// leader's entries. Entry 8 decides, by log matching. If the leader has the same entry 8, both logs agree up to there.
// Otherwise this replica removes everything from 5 on. It may have acknowledged some of it, so it is then recovering.
extension RaftReplica {
    func guesses(around index: LogIndex) -> Range<LogIndex>? { guessed.first { $0.contains(index) } }

    /// The log now starts after `index`.
    mutating func forgetGuesses(through index: LogIndex) {
        guessed = guessed.compactMap {
            $0.upperBound > index.next ? max($0.lowerBound, index.next)..<$0.upperBound : nil
        }
    }

    /// The guessed entries that cannot be in the leader's log, as this entry of the leader shows. Either it differs
    /// from the exact entry after the range, or its term is later than the term of that exact entry.
    func guesses(contradictedBy index: LogIndex, _ term: Term) -> Range<LogIndex>? {
        guessed.first { range in
            guard let exact = log.term(at: range.upperBound), index >= range.lowerBound else { return false }
            return index < range.upperBound ? term > exact : index == range.upperBound && term != exact
        }
    }

    mutating func discardGuesses(_ range: Range<LogIndex>, _ effects: inout [RaftEffect]) {
        beginRecovery()
        let first = max(range.lowerBound, commit.next)
        matched = min(matched, first.previous)
        RareEvent.voteFenced.happened()
        truncate(from: first, &effects)
    }

    /// A damaged entry was found. This replica does not acknowledge it or later ones any more, and does not lead.
    package mutating func holeFound(at index: LogIndex, _ effects: inout [RaftEffect]) {
        guard halted == nil, index > log.startIndex else { return }
        holeIndex = min(holeIndex ?? index, index)
        fence.insert(.noCampaign)
        if role == .leader { stepDown(because: .damage, &effects) }
        if role != .follower { becomeFollower(term: term, leader: nil, &effects) }
        finish(&effects)
    }

    /// All damaged entries were repaired from peers, so the replica takes full part again.
    ///
    /// - Parameter known: terms and memberships in the repaired log. They replace the guesses of log replay.
    package mutating func holeRepaired(_ known: RecoveredState, _ effects: inout [RaftEffect]) {
        guard halted == nil else { return }
        correct(known)
        liftHole(&effects)
    }

    /// Replaces the guesses of log replay by what the log knows now.
    package mutating func correct(_ known: RecoveredState) {
        log.correct(known.termSpans, through: known.lastIndex)
        guessed = fence.contains(.noCampaign) ? known.guessed : []
        memberships.correct(known.configurationEntries, through: known.lastIndex)
        membershipChanged()
    }

    /// The log now starts after `index`, so holes up to there no longer matter. `next` is the first remaining hole.
    mutating func passHole(through index: LogIndex, next: LogIndex?, _ effects: inout [RaftEffect]) {
        guard let known = holeIndex, known <= index else { return }
        holeIndex = next
        if next == nil { liftHole(&effects) }
    }

    private mutating func liftHole(_ effects: inout [RaftEffect]) {
        holeIndex = nil
        fence.remove(.noCampaign)
        acknowledgeDurable(&effects)
        finish(&effects)
    }
}
