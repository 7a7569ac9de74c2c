import SuanpanClearingModel

/// A message between two replicas of a group. The network may lose, repeat, delay and reorder messages.
package struct RaftMessage: Hashable, Sendable {
    package var group: ShardID
    package var from: ReplicaID
    package var to: ReplicaID
    /// The sender's term. For a pre-vote and its granted reply it is the term in which the candidate would campaign.
    package var term: Term
    package var body: Body

    package init(group: ShardID, from: ReplicaID, to: ReplicaID, term: Term, body: Body) {
        self.group = group
        self.from = from
        self.to = to
        self.term = term
        self.body = body
    }

    package enum Body: Hashable, Sendable {
        /// Pre-vote: could the sender win an election? Changes nothing at the receiver (Raft thesis §9.6).
        case preVote(Candidacy)
        case preVoteReply(granted: Bool)
        case vote(Candidacy)
        /// A granted vote leaves only when it is durable.
        case voteReply(granted: Bool)
        case append(Append)
        /// Up to `match`, the sender's log is durable and equal to the leader's.
        case appendReply(match: LogIndex, FollowerReport)
        /// The entry at `previousIndex` is missing at the sender, or has another term.
        case appendReject(AppendReject, FollowerReport)
        case heartbeat(Heartbeat)
        /// `match` as in `appendReply`, or zero while the sender may not acknowledge anything. `wall` is the sender's
        /// clock.
        case heartbeatReply(match: LogIndex, wall: WallTime, FollowerReport)
        /// The leader transfers its leadership: the receiver must campaign at once (Raft thesis §3.10).
        case timeoutNow
        /// Bootstrap: the sender's disk is new. The nonce identifies its present boot. `all` is the sum of the nonces
        /// of all voters, or 0 while the sender does not know them all (see RaftReplica+Bootstrap.swift).
        case newDisk(RecoveryNonce, all: UInt64)
        /// Bootstrap: all voters had new disks at the same moment. The nonce identifies the receiver's boot to which
        /// this applies.
        case allDisksNew(RecoveryNonce)
    }

    package struct Candidacy: Hashable, Sendable {
        package var lastIndex: LogIndex
        package var lastTerm: Term
        /// True if the election is part of a leadership transfer. Then a live leader is no reason to refuse the vote.
        package var transfer: Bool

        package init(lastIndex: LogIndex, lastTerm: Term, transfer: Bool) {
            self.lastIndex = lastIndex
            self.lastTerm = lastTerm
            self.transfer = transfer
        }
    }

    package struct Append: Hashable, Sendable {
        /// Numbers the leader's messages in its term. Replies contain the highest one that the follower has received.
        package var sequence: UInt64
        package var previousIndex: LogIndex
        package var previousTerm: Term
        package var commit: LogIndex
        /// The leader does not know yet where the logs agree. So the receiver replies before the entries are durable.
        package var probe: Bool
        /// Consecutive entries, starting at `previousIndex + 1`.
        package var entries: [RaftEntry]

        package init(
            sequence: UInt64, previousIndex: LogIndex, previousTerm: Term, commit: LogIndex, probe: Bool,
            entries: [RaftEntry]
        ) {
            self.sequence = sequence
            self.probe = probe
            self.previousIndex = previousIndex
            self.previousTerm = previousTerm
            self.commit = commit
            self.entries = entries
        }
    }

    package struct AppendReject: Hashable, Sendable {
        /// `previousIndex` of the rejected message.
        package var previousIndex: LogIndex
        /// The highest index at which the logs may agree, and the term of the sender's entry there.
        package var hintIndex: LogIndex
        package var hintTerm: Term

        package init(previousIndex: LogIndex, hintIndex: LogIndex, hintTerm: Term) {
            self.previousIndex = previousIndex
            self.hintIndex = hintIndex
            self.hintTerm = hintTerm
        }
    }

    package struct Heartbeat: Hashable, Sendable {
        package var sequence: UInt64
        package var commit: LogIndex
        /// What the receiver has acknowledged in this term. The receiver may advance its commit index only up to here,
        /// or as far as it knows itself that the logs agree.
        package var match: LogIndex
        /// The receiver's log is shorter than what it had acknowledged.
        package var quarantined: Bool
        /// Lets a recovering receiver vote again, as soon as its log agrees with the leader's up to an index.
        package var grant: RecoveryGrant?

        package init(
            sequence: UInt64, commit: LogIndex, match: LogIndex, quarantined: Bool, grant: RecoveryGrant? = nil
        ) {
            self.sequence = sequence
            self.commit = commit
            self.match = match
            self.quarantined = quarantined
            self.grant = grant
        }
    }

    /// Lets a recovering replica vote again: the votes and acknowledgements that it forgot can no longer decide
    /// anything (see RaftReplica+Recovering.swift).
    package struct RecoveryGrant: Hashable, Sendable {
        package var nonce: RecoveryNonce
        /// When the replica's log agrees with the leader's up to here, it has everything that it may have acknowledged.
        package var index: LogIndex

        package init(nonce: RecoveryNonce, index: LogIndex) {
            self.nonce = nonce
            self.index = index
        }
    }

    /// Identifies one boot of a recovering replica (`Fence.noVote`). Every boot has another nonce.
    package struct RecoveryNonce: Hashable, Sendable {
        package var rawValue: UInt64
        package init(rawValue: UInt64) { self.rawValue = rawValue }
    }

    /// The follower's state, which every reply to a leader carries.
    package struct FollowerReport: Hashable, Sendable {
        /// The highest sequence that the sender had received from the leader when it replied.
        package var sequence: UInt64
        /// Up to here the sender's log agrees with the leader's in this term. These entries may not be durable yet.
        package var matched: LogIndex
        /// The last entry of the sender's log, durable or not.
        package var lastIndex: LogIndex
        /// Set while the sender is recovering. It neither votes nor acknowledges until it has a recovery grant.
        package var nonce: RecoveryNonce?

        package init(sequence: UInt64, matched: LogIndex, lastIndex: LogIndex, nonce: RecoveryNonce? = nil) {
            self.sequence = sequence
            self.matched = matched
            self.lastIndex = lastIndex
            self.nonce = nonce
        }
    }
}
