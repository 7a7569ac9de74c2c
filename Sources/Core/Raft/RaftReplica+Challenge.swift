import SuanpanClearingModel

// Followers can replace a live leader, if a quorum of them would rather have another one. They need no message from or
// to that leader, whose links may be full (docs/internals/decisions/0057-gray-failures.md).
//
//     follower 2 ── pre-vote ──▶ follower 3      grants it only if it challenges the leader too
//     follower 2 ── vote, as after a transfer ──▶ all voters
//
// A challenger goes on following until it has a quorum of pre-votes. So a lone challenge costs the group nothing. The
// vote has the usual rules, and safety depends on nothing else.

/// A follower's wish to replace the leader of its present term.
struct Challenge: Sendable {
    /// The other nodes that this replica would rather follow.
    var successors: [NodeID]
    var endsAt: MonotonicTime
    /// False if this replica only supports the others.
    var wantsToLead: Bool
    /// `nil` after this replica has yielded to another challenger.
    var granted: [ReplicaID]?
}

extension RaftReplica {
    /// Requests pre-votes although the leader is live, and agrees if one of `successors` does the same.
    ///
    /// The challenge ends after `Limits.electionTimeoutMaximum`, so repeat the call while its reason lasts.
    ///
    /// - Parameter wantsToLead: if false, this replica requests nothing, and only agrees. So does a replica whose
    ///   clock differs from the leader's, because it would have to give the leadership away again.
    package mutating func challengeLeader(
        preferring successors: [NodeID], wantsToLead: Bool = true, now: MonotonicTime, _ effects: inout [RaftEffect]
    ) {
        guard halted == nil, role == .follower, leader != nil, mayCampaign, !hasSlowDisk else { return }
        observe(now, wall)
        let wantsToLead = wantsToLead && !clockDiffers
        challenge = Challenge(
            successors: successors, endsAt: self.now + Limits.electionTimeoutMaximum, wantsToLead: wantsToLead,
            granted: [me])
        guard wantsToLead else { return }
        let candidacy = RaftMessage.Candidacy(lastIndex: log.lastIndex, lastTerm: log.lastTerm, transfer: false)
        for voter in memberships.current.voters where voter != me && successors.contains(voter.node) {
            send(.preVote(candidacy), to: voter, term: term.next, &effects)
        }
    }

    private var openChallenge: Challenge? {
        guard let challenge, now < challenge.endsAt, role == .follower, mayCampaign, !hasSlowDisk else {
            return nil
        }
        return challenge
    }

    /// Whether this replica gives up its own challenge for that of a pre-vote's sender.
    ///
    /// The logs are not compared here, because both still grow. If the sender's is older in the end, it loses the vote,
    /// and this replica campaigns instead.
    func yieldsChallenge(to message: RaftMessage) -> Bool {
        guard message.term == term.next, let open = openChallenge, open.successors.contains(message.from.node) else {
            return false
        }
        guard open.wantsToLead else { return true }
        // Two challengers that yield to each other would split the vote. Their order differs from group to group, so
        // that the groups of one node spread over the others.
        let others = memberships.current.voters.filter { $0 != leader }
        guard let own = others.firstIndex(of: me), let theirs = others.firstIndex(of: message.from) else {
            return false
        }
        let shift = Int(group.rawValue)
        return (theirs + shift) % others.count < (own + shift) % others.count
    }

    /// A voter has granted this follower a pre-vote.
    mutating func countForChallenge(_ voter: ReplicaID, _ effects: inout [RaftEffect]) {
        guard let open = openChallenge, open.wantsToLead, let granted = open.granted.map({ $0 + [voter] }) else {
            return
        }
        challenge?.granted = granted
        guard Quorum.outcome(of: memberships.current, { granted.contains($0) }) == .won else { return }
        RareEvent.leaderChallenged.happened()
        becomeCandidate(transfer: true, &effects)
    }
}
