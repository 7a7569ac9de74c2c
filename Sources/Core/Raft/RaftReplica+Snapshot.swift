import SuanpanClearingModel

// The start of the log moves forward (`compact`). A follower that needs older entries gets a snapshot.
extension RaftReplica {
    /// Repeats the requests for missing snapshots, once a second for each follower.
    mutating func requestSnapshots(_ effects: inout [RaftEffect]) {
        for position in followers.indices where followers[position].state == .snapshot {
            let follower = followers[position]
            if let requestedAt = follower.snapshotRequestedAt, now - requestedAt < .seconds(1) { continue }
            followers[position].snapshotRequestedAt = now
            effects.append(.needsSnapshot(for: follower.replica))
        }
    }

    /// A durable checkpoint covers the log up to `index`, so the log may drop these entries.
    package mutating func compact(through index: LogIndex) {
        precondition(index <= commit, "only what is committed may be compacted")
        guard index > log.startIndex else { return }
        log.compact(through: index)
        forgetGuesses(through: index)
        durability.covered(through: index)
        applied = max(applied, index)
        // The membership in force stays the same. Changes before the log's start are final, so they are merged.
        _ = memberships.commit(through: index)
    }

    /// The state up to `index` was restored. These entries are committed, and the log after `index` stays.
    /// - Parameter hole: the first entry after `index` that cannot be read.
    package mutating func stateRestored(
        through index: LogIndex, membership: Membership, hole: LogIndex?, _ effects: inout [RaftEffect]
    ) {
        guard halted == nil else { return }
        compact(through: index)
        memberships.reset(to: membership, at: index)
        membershipChanged()
        fence.remove(.noState)
        passHole(through: index, next: hole, &effects)
        hardStateChanged = true  // As in `snapshotInstalled`.
        finish(&effects)
    }

    /// The snapshot of a leader is durable here. The log store has already staged a log start after `index`.
    ///
    /// If the log had other entries after `index`, an effect removes them. If the log ended before `index`, the next
    /// entry leaves a gap in the log, which the snapshot covers.
    /// - Parameter hole: the first entry after `index` that cannot be read, if the log's later entries stay.
    /// - Returns: false if this replica leads, or has already committed up to `index`. The snapshot is then ignored.
    @discardableResult
    package mutating func snapshotInstalled(
        index: LogIndex, term snapshotTerm: Term, membership: Membership, hole: LogIndex? = nil, now: MonotonicTime,
        _ effects: inout [RaftEffect]
    ) -> Bool {
        guard halted == nil, role != .leader, index > commit else { return false }
        observe(now, wall)
        persistHardState(&effects)
        if log.term(at: index) == snapshotTerm {
            log.compact(through: index)
            forgetGuesses(through: index)
        } else {
            if log.lastIndex > index {
                durability.truncate(from: index.next)
                effects.append(.persistTruncate(from: index.next, term: term, durability.request()))
            }
            _ = memberships.truncate(from: index.next)
            log.reset(to: index, term: snapshotTerm)
            guessed = []
        }
        durability.covered(through: index)
        memberships.reset(to: membership, at: index)
        membershipChanged()
        fence.remove(.noState)
        passHole(through: index, next: hole, &effects)
        commit = index
        applied = max(applied, index)
        matched = max(matched, index)
        effects.append(.membershipCommitted(membership))
        // Until the log's new start is durable, a crash may bring back entries that the snapshot replaced. So
        // acknowledgements wait for the hard state, which is written after the new start.
        hardStateChanged = true
        persistHardState(&effects)
        acknowledge(&effects)
        finish(&effects)
        return true
    }
}
