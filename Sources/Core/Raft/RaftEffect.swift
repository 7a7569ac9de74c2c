import SuanpanClearingModel

/// What the caller of a replica must do, in this order.
///
/// The caller appends the `persist…` effects of one replica to the node's log in exactly the order in which they come.
/// It calls `RaftReplica.persisted(through:)` when all of them up to a sequence are durable. No other effect has to
/// wait for the disk: the replica itself holds back every message that must not leave earlier.
package enum RaftEffect: Hashable, Sendable {
    /// Append these consecutive entries to the log. The first one follows the last entry that is still in the log.
    case persistEntries([RaftEntry], PersistSequence)
    /// Record that the entries from this index on are removed. Comes before the entries that replace them.
    case persistTruncate(from: LogIndex, term: Term, PersistSequence)
    /// Record the term, the vote, whether the replica is recovering, and the commit index, which is only a hint.
    case persistHardState(HardState, PersistSequence)
    /// Send this message at once. It does not have to wait until the effects above are durable.
    case send(RaftMessage)
    /// The entries up to here are committed for ever; apply them. This replica may not have them on its own disk yet.
    case committed(LogIndex)
    /// This replica leads from now on. Comes before the first entry of the term.
    case becameLeader(Term)
    /// This replica does not lead. Also comes when only the term or the known leader has changed.
    case becameFollower(Term, leader: ReplicaID?)
    /// The read with this token may be served when the applied index is at least `index` (Raft thesis §6.4).
    case readReady(token: UInt64, index: LogIndex)
    /// The read cannot be served here, because this replica does not lead or has lost its leadership.
    case readFailed(token: UInt64)
    /// A follower needs entries that are no longer in memory. Read them from disk and call `RaftReplica.entriesLoaded`,
    /// with an empty array if they cannot be read. There is at most one open request for each follower.
    case loadEntries(for: ReplicaID, from: LogIndex, maxBytes: Int)
    /// A follower needs entries from before the log's start, so send it a snapshot. Repeated every second.
    case needsSnapshot(for: ReplicaID)
    /// The newest membership entry is committed.
    case membershipCommitted(Membership)
    /// This follower's log ends before entries that it had acknowledged. It has to recover. Raise an alert.
    case quarantined(ReplicaID)
    /// Another replica of this group started on a new disk, although the group has existed for some time: it lost its
    /// data. It does not vote until a leader has sent it a recovery grant.
    case cameBackEmpty(ReplicaID)
    /// This replica found a contradiction that must never happen, and stops. The other groups of the node continue.
    case halted(HaltReason)
}

/// Why a replica has campaigned, or has lost its leadership. The raw value is for the node's log.
package enum RoleCause: String, Sendable {
    case electionTimeout = "no leader was heard"
    case leaderLost = "the leader's node was silent or disconnected"
    case transfer = "the leadership was transferred"
    case newerTerm = "another replica has begun a later term"
    case noQuorum = "no quorum replied"
    case notVoter = "this replica is no voter"
    case damage = "this replica is damaged"
}

/// The contradictions that stop a replica. None of them can follow from faults that Raft tolerates.
package enum HaltReason: Hashable, Sendable {
    /// A leader or a quorum has another entry at an index that is committed here.
    case committedConflict(LogIndex)
    /// The caller has found that the entries up to here give this replica another state than its quorum.
    case otherState(LogIndex)
    /// One term had two leaders. This is the second one.
    case secondLeader(ReplicaID, Term)
    /// A membership entry cannot be read.
    case unreadableMembership(LogIndex)
}

/// The result of a proposal.
package enum Proposal: Hashable, Sendable {
    /// The leader's log has the entry at this index. It is committed if the entry committed there has this term.
    case accepted(LogIndex, Term)
    /// This replica does not lead. Try the named one, if one is known.
    case notLeader(ReplicaID?)
    /// `Limits.maximumUncommittedEntries` proposals are undecided. Try again after a commit.
    case backpressure
    /// The leader is transferring its leadership. Try again in a moment.
    case transferring
    /// The leader cannot timestamp entries: its clock is not compared yet, or too far from its voters' median.
    case clockUnverified
}

package enum RaftRole: Hashable, Sendable {
    case follower
    /// Runs a pre-vote, to learn whether it could win an election.
    case preCandidate
    case candidate
    case leader
}
