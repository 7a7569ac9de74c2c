import SuanpanClearingModel

// Unsafe recovery lets a group continue when its quorum is lost for ever. This breaks a guarantee of Raft: entries that
// only the lost replicas had are gone, although they may have been acknowledged. Only an operator can decide that.
//
// It begins an epoch, whose terms are above all earlier ones. The operator chooses one replica. The others may still
// name each other as voters, so none of them campaigns until its log has an entry of that epoch.
extension RaftReplica {
    /// Whether the group has lost its quorum, and this log has nothing of what came afterwards.
    package var awaitsRecovery: Bool { log.lastTerm.epoch < lostIn }

    /// Whether a group could continue from this replica. `.noVote` protects only promises to replicas that are lost
    /// then. A hole must first be filled, or be removed with `endLog`.
    package var isRecoverable: Bool { halted == nil && !fence.contains(.noState) }

    /// Whether the disk may have lost the end of the log. Then an empty log does not show that the group is new.
    package var mayHaveLostEnd: Bool { fence.contains(.noVote) && !isOnNewDisk }

    package var mayGoOnAlone: Bool { awaitsRecovery && lostIn == term.epoch && leader == nil && isRecoverable }

    /// Takes committed entries from a backup, in place of what contradicts them. They must follow the commit index.
    package mutating func restore(_ entries: [RaftEntry], _ effects: inout [RaftEffect]) {
        guard mayGoOnAlone, holeIndex == nil, let first = entries.first, let last = entries.last,
            first.index == commit.next, first.term >= log.term(at: commit) ?? .zero, last.term.epoch < lostIn
        else { return }
        let new = Array(entries.drop { log.term(at: $0.index) == $0.term })
        if let from = new.first?.index {
            if from <= log.lastIndex { truncate(from: from, &effects) }
            guard append(new, &effects) else { return }
        }
        commit(through: last.index, &effects)
        finish(&effects)
    }

    /// A backup has shown that this log is committed up to `index`.
    package mutating func restoreCommit(through index: LogIndex, _ effects: inout [RaftEffect]) {
        guard mayGoOnAlone else { return }
        commit(through: index, &effects)
        finish(&effects)
    }

    /// Removes a hole and all later entries, even committed ones. None of them may be applied. `holeRepaired` follows
    /// when that is durable.
    package mutating func endLog(after index: LogIndex, _ effects: inout [RaftEffect]) {
        guard mayGoOnAlone, holeIndex != nil, applied <= index, index < log.lastIndex else { return }
        commit = min(commit, index)
        matched = min(matched, index)
        // The saved commit index must never cover the entries that take the place of the removed ones.
        hardStateChanged = true
        truncate(from: index.next, &effects)
        if memberships.currentIndex > index {
            memberships = MembershipHistory(base: memberships.current, at: index, changes: [])
        }
        finish(&effects)
    }

    /// Leaves the terms of earlier epochs. Call it after each start too.
    package mutating func enter(_ epoch: Epoch, lostIn: Epoch, _ effects: inout [RaftEffect]) {
        self.lostIn = lostIn
        guard halted == nil, term.epoch < epoch else { return }
        becomeFollower(term: .start(of: epoch), leader: nil, &effects)
        finish(&effects)
    }

    /// Makes this replica the only member and the leader, without any other vote. The new membership is an ordinary log
    /// entry in a new term, so it is still in force after a restart.
    ///
    /// - Returns: false if nothing was changed: the group was not lost in this epoch, it was recovered already, or this
    ///   replica is damaged.
    package mutating func recoverUnsafely(_ effects: inout [RaftEffect]) -> Bool {
        guard mayGoOnAlone, !fence.contains(.noCampaign) else { return false }
        fence.remove(.noVote)
        cause = .electionTimeout
        becomeCandidate(&effects)
        appendOwn(.configuration, Membership(voters: [me]).encoded(), &effects)
        finish(&effects)
        return true
    }
}
