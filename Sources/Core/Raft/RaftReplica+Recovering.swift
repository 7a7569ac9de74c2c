import SuanpanClearingModel

// Recovery of a replica whose disk may have lost promises (votes and acknowledgements). A replica that starts with
// `Fence.noVote` may have voted in terms, and acknowledged entries, that it does not know any more. Until it has a
// recovery grant, the replica promises nothing: it does not vote and does not acknowledge. The leader does not count it
// for commits, for reads or for its quorum check.
//
//     recovering replica                   leader of term t                       the other voters
//     reply(nonce)          ------------>  notes the end of its log, `since`
//                                          an entry e above `since`  ---------->  durable
//                                          commits e                 <----------  a quorum Q without the replica
//     fence lifted          <------------  heartbeat(grant: nonce, since + 1)
//
// Why this is enough. Suppose that the forgotten promise is a vote in term v for candidate c, and that c needs it.
// - v > t: c's quorum and Q have a voter x in common. x is not the recovering replica, because Q does not contain that
//   one. If x voted for c before it acknowledged e, then x was in a later term and would have refused e. If x voted for
//   c after it acknowledged e, then c's log had to be as new as e. But c had this log when the recovering replica voted
//   for it, which was before the recovery began and so before e. Only a leader of another term after t could have made
//   the log newer, and the same argument excludes that leader. So c never leads with the forgotten vote.
// - v = t: a quorum has elected this leader. The replica counts as having voted for it, and gives no other vote in t.
// - v < t: the replica is in term t now and does not vote in v any more.
//
// Suppose now that the forgotten promise is an acknowledgement of entry f of term u.
// - u > t: this needs a leader of term u, which is excluded above.
// - u < t: if f was committed with this acknowledgement, this leader has f, as every later leader does.
// - u = t: f was in this leader's log when it first saw the nonce.
//
// So f is at or below `since`. The replica has f again when its log agrees with the leader's up to `since + 1`.
//
// A commit that needs the recovering replica proves nothing. The leader may lead an old term without knowing it,
// because its only link is to the replica that forgot. So three voters cannot continue if one is dead and one is
// recovering: the dead one may have been elected with the forgotten vote. They continue when it comes back.
//
// `Fence.noVote` is part of the hard state. So the first acknowledgement after a grant waits until the end of the
// recovery is durable, and a leader promotes a learner only after an acknowledgement.
//
// Every boot has another nonce, so that the grant for an earlier boot does not end this recovery.
extension RaftReplica {
    /// The disk is older than it was, so it may have lost promises. The replica is recovering from now on.
    package mutating func distrustDisk(_ effects: inout [RaftEffect]) {
        guard halted == nil else { return }
        if role != .follower { becomeFollower(term: term, leader: nil, &effects) }
        votesWaitingForDisk.removeAll()
        fence.insert(.noVote)
        finish(&effects)
    }

    /// Marks the replica as recovering, with a new nonce, so that no earlier grant of this boot is valid.
    mutating func beginRecovery() {
        var nonces = SeededRandom(seed: ~random.next())
        nonce = RaftMessage.RecoveryNonce(rawValue: nonces.next())
        fence.insert(.noVote)
    }

    /// The leader forgets the acknowledgements of a recovering follower, and finds out again where the logs agree.
    mutating func noteRecovery(_ nonce: RaftMessage.RecoveryNonce, _ position: Int) {
        let isNew = followers[position].recovery?.nonce != nonce
        if isNew { followers[position].recovery = (nonce, log.lastIndex) }
        // Acknowledgements from an earlier boot may still arrive.
        guard isNew || followers[position].match > .zero else { return }
        followers[position].match = .zero
        followers[position].become(.probe, next: log.lastIndex.next)
    }

    /// A recovering follower gets its grant only after the commit of a new entry. Without work, the leader adds an
    /// empty entry.
    mutating func advanceRecoveries(_ effects: inout [RaftEffect]) {
        let waits = followers.contains { $0.isRecovering && $0.departing == nil && $0.recovery?.since == log.lastIndex }
        if waits { proposeEmptyEntry(&effects) }
    }

    /// The grant that a heartbeat carries to a follower that may stop recovering. The follower's own acknowledgements
    /// are all at or below `since`, so a commit above `since` was made without them.
    func grant(for follower: FollowerProgress) -> RaftMessage.RecoveryGrant? {
        guard follower.isRecovering, let recovery = follower.recovery, commit > recovery.since else { return nil }
        return RaftMessage.RecoveryGrant(nonce: recovery.nonce, index: recovery.since.next)
    }

    /// Stops recovering if the grant belongs to this boot, and the log agrees with the leader's far enough.
    mutating func acceptGrant(_ grant: RaftMessage.RecoveryGrant, _ from: ReplicaID) {
        guard fence.contains(.noVote), grant.nonce == nonce, matched >= grant.index else { return }
        fence.remove(.noVote)
        RareEvent.voteFenceLifted.happened()
        // The replica may have forgotten a vote in this term, so it must not give another one.
        if vote == nil { vote = from }
    }
}
