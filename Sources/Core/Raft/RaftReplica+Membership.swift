import SuanpanClearingModel

// Membership changes replace one replica at a time (Raft §6, thesis §4.1 to §4.2). A membership is in force as soon as
// it is in the log. A leader proposes a change only after the previous change and an entry of its term are committed.
extension RaftReplica {
    package mutating func propose(membership change: MembershipChange, _ effects: inout [RaftEffect])
        -> MembershipProposal
    {
        guard role == .leader, halted == nil else { return .refused(.notLeader(leader)) }
        if transfer != nil { return .refused(.transferring) }
        // Thesis §4.1, as corrected in 2015: an earlier change could conflict with the change of a previous leader.
        guard hasCommittedInTerm else { return .refused(.termNotCommitted) }
        guard memberships.currentIndex <= commit else { return .refused(.changeInProgress(memberships.currentIndex)) }
        if let refusal = refusal(of: change) { return .refused(refusal) }
        let after: Membership
        do throws(MembershipRefusal) { after = try membership.applying(change) } catch { return .refused(error) }
        // The change would take effect at once. Without a quorum it could be neither committed nor taken back.
        guard hasContact(withQuorumOf: after) else { return .refused(.lacksQuorum) }
        let index = appendOwn(.configuration, after.encoded(), &effects)
        // A smaller quorum may be reached already.
        advanceCommit(&effects)
        return .accepted(index, term)
    }

    /// The checks for which the leader's knowledge about the replica is needed.
    private func refusal(of change: MembershipChange) -> MembershipRefusal? {
        switch change {
        case .addLearner(let replica):
            let newest = incarnations.first { $0.node == replica.node }
            if let newest, newest.incarnation > replica.incarnation { return .oldIncarnation(newest) }
            return nil
        case .promote(let replica):
            guard membership.isLearner(replica) else { return .notLearner }
            let follower = followers.first { $0.replica == replica }
            // Only an acknowledgement shows that the end of the learner's recovery is durable.
            if let follower, follower.state == .replicate, follower.match > .zero { return nil }
            return .behind(log.lastIndex - (follower?.match ?? .zero))
        case .remove: return nil
        }
    }

    /// Updates the leader's list of followers after a change of the membership in force.
    mutating func membershipChanged() {
        let membership = memberships.current
        for replica in membership.voters + membership.learners {
            _ = noteIncarnation(replica)
            guard role == .leader, replica != me else { continue }
            if let position = follower(replica) {
                followers[position].departing = nil
                followers[position].departSequence = nil
            } else {
                followers.append(FollowerProgress(replica: replica, next: firstEntry(for: replica), now: now))
            }
        }
        for position in followers.indices where !membership.contains(followers[position].replica) { depart(position) }
    }

    /// Continues to send to a removed replica until it knows about its removal. After that it no longer requests votes.
    private mutating func depart(_ position: Int) {
        guard followers[position].departing == nil else { return }
        followers[position].departing = memberships.currentIndex
        followers[position].departSequence = nil
        followers[position].departBy = now + Limits.longestRoundTrip
    }

    /// A replica outside the membership requests votes, so it does not know that it was removed. The leader notifies
    /// it.
    mutating func notifyRemoved(_ replica: ReplicaID, _ candidacy: RaftMessage.Candidacy, _ effects: inout [RaftEffect])
    {
        guard !membership.contains(replica), follower(replica) == nil, followers.count < Limits.maximumReplicas * 2
        else { return }
        followers.append(
            FollowerProgress(replica: replica, next: min(candidacy.lastIndex, log.lastIndex).next, now: now))
        depart(followers.count - 1)
        sendAppends(followers.count - 1, &effects)
    }
}
