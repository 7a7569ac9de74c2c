import ClearingModel

// A damaged disk may have forgotten promises. A replica that starts with `Fence.noVote` may have voted in terms, and
// acknowledged entries, that it does not know any more. Until this doubt is settled the replica promises nothing: it
// does not vote and does not acknowledge. The leader does not count it for commits, for reads or for its quorum check.
//
//     replica in doubt                     leader of term t                       the other voters
//     reply(doubt)          ------------>  notes the end of its log, `since`
//                                          an entry e above `since`  ---------->  durable
//                                          commits e                 <----------  a majority Q without the replica
//     fence lifted          <------------  heartbeat(settlement: doubt, since + 1)
//
// Why this is enough. Suppose that the forgotten promise is a vote in term v for candidate c, and that c needs it.
// - v > t: c's majority and Q have a voter x in common. x is not the replica in doubt, because Q does not contain that
//   one. If x voted for c before it acknowledged e, then x was in a later term and would have refused e. If x voted for
//   c after it acknowledged e, then c's log had to be as new as e. But c had this log when the replica in doubt voted
//   for it, which was before the doubt and so before e. Only a leader of another term after t could have made the log
//   newer, and the same argument excludes that leader. So c never leads with the forgotten vote.
// - v = t: a majority has elected this leader. The replica counts as having voted for it, and gives no other vote in t.
// - v < t: the replica is in term t now and does not vote in v any more.
//
// Suppose now that the forgotten promise is an acknowledgement of entry f of term u.
// - u > t: this needs a leader of term u, which is excluded above.
// - u < t: if f was committed with this acknowledgement, this leader has f, as every later leader does.
// - u = t: f was in this leader's log when it heard of the doubt.
//
// So f is at or below `since`. The replica has f again when its log agrees with the leader's up to `since + 1`.
//
// A commit that needs the replica in doubt proves nothing. The leader may lead an old term without knowing it, because
// its only link is to the replica that forgot. So three voters cannot continue if one is dead and one is in doubt: the
// dead one may have been elected with the forgotten vote. They continue when it comes back.
//
// Every start has another name for its doubt, so that the settlement for an earlier start does not end this doubt.
extension RaftReplica {
    /// The leader forgets the acknowledgements of a follower in doubt, and finds out again where the logs agree.
    mutating func noteRecovery(_ nonce: RaftMessage.RecoveryNonce, _ position: Int) {
        let isNew = followers[position].nonce?.name != nonce
        if isNew { followers[position].nonce = (nonce, log.lastIndex) }
        // Acknowledgements from an earlier start may still arrive.
        guard isNew || followers[position].match > .zero else { return }
        followers[position].match = .zero
        followers[position].become(.probe, next: log.lastIndex.next)
    }

    /// A doubt ends with the commit of a new entry. Without work, the leader adds an empty entry.
    mutating func advanceRecoveries(_ effects: inout [RaftEffect]) {
        let waits = followers.contains { $0.isRecovering && $0.departing == nil && $0.nonce?.since == log.lastIndex }
        if waits { proposeEmptyEntry(&effects) }
    }

    /// What a heartbeat tells a follower whose doubt is over. The follower's own acknowledgements are all at or below
    /// `since`, so a commit above `since` was made without them.
    func grant(for follower: FollowerProgress) -> RaftMessage.RecoveryGrant? {
        guard follower.isRecovering, let nonce = follower.nonce, commit > nonce.since else { return nil }
        return RaftMessage.RecoveryGrant(nonce: nonce.name, index: nonce.since.next)
    }

    /// Ends the doubt if the settlement belongs to this start, and the log agrees with the leader's far enough.
    mutating func acceptGrant(_ grant: RaftMessage.RecoveryGrant, _ from: ReplicaID) {
        guard fence.contains(.noVote), grant.nonce == nonce, matched >= grant.index else { return }
        fence.remove(.noVote)
        RareEvent.voteFenceLifted.happened()
        // The replica may have forgotten a vote in this term, so it must not give another one.
        if vote == nil {
            vote = from
            hardStateChanged = true
        }
    }
}
