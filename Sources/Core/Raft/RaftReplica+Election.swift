import SuanpanClearingModel

// Elections follow Raft §5.2 and §5.4.1, with pre-votes (thesis §9.6). They do not disrupt a live leader (thesis
// §4.2.3).
//
// When a process dies, its connections end. Its peers see this at slightly different times. One of the remaining voters
// requests pre-votes at once, the others 15 to 30 ms later, and those that defer last. A peer that has not seen
// the end yet refuses, and grants the pre-vote as soon as it sees it. A peer that grants a pre-vote campaigns later. A
// peer that refuses because its own log is newer campaigns earlier.
//
// A leader may only have been stalled, and wake while a candidate already has a later term. That term ends its
// leadership. If the leader's log is newer than the candidate's, it campaigns and leads again within some milliseconds.
extension RaftReplica {
    private static let quickRoundCount = 6

    // MARK: - Time

    /// The preferred leader always has a shorter timeout than the others. So it usually wins when a group starts or its
    /// leader is silent, and no transfer is needed later. Timeouts do not affect safety (Raft §5.6).
    mutating func resetElectionDeadline() {
        let width = Limits.electionTimeoutMaximum.nanoseconds - Limits.electionTimeoutMinimum.nanoseconds
        let split = preferred == nil ? 0 : width / 4
        let range = preferred == me.node ? 0...split : split...width
        electionDeadline =
            now + Limits.electionTimeoutMinimum
            + .init(nanoseconds: random.below(range.upperBound - range.lowerBound + 1) + range.lowerBound)
    }

    mutating func tickElection(_ effects: inout [RaftEffect]) {
        if role == .candidate, hasRequestedVotes { requestLostVotes(&effects) }
        guard now >= electionDeadline, now >= suspectAfter else { return }
        guard isElecting ? !awaitsSlowElection() : now >= electionDeadline + campaignDelay else { return }
        leader = nil
        guard mayCampaign else {
            role = .follower
            resetElectionDeadline()
            return
        }
        startPreVote(&effects)
    }

    /// How long after its election deadline this replica begins an election. One that defers lets the others try first.
    /// But it does campaign, because it may have the newest log.
    private var campaignDelay: MonotonicTime.Span {
        (leader.map(delay) ?? .zero) + (defers ? Limits.disconnectElectionDelayMaximum * 4 + electionDelay : .zero)
    }

    /// A vote has become durable, however long that took. The next step of the election gets a whole timeout.
    mutating func awaitNextStep() { electionDeadline = max(electionDeadline, now + Limits.electionTimeoutMinimum) }

    /// Whether this replica may campaign: it has no fence, and it is a voter.
    ///
    /// Two kinds of non-voters campaign too, because nobody else may be able to win. They do not count themselves for a
    /// vote, a commit or a read, and they hand over after their first commit:
    /// - A leader that removes itself, until this change is committed (thesis §4.2.2). Only its log may have it.
    /// - A learner that has refused a candidate for an older log. That candidate takes the learner for a voter, and may
    ///   need its vote (docs/internals/consensus.md#raft).
    package var mayCampaign: Bool {
        let isLeaving = memberships.currentIndex > commit && memberships.previous.isVoter(me)
        let isNeeded = hasRefusedOlderLog && memberships.current.isLearner(me)
        return (memberships.current.isVoter(me) || isLeaving || isNeeded) && fence.isEmpty && !awaitsRecovery
    }

    package var mayVote: Bool { !fence.contains(.noVote) && halted == nil }

    /// Whether this replica leads, or has heard from the leader within the shortest election timeout.
    package var leaderIsLive: Bool {
        if role == .leader { return true }
        guard let leader, let leaderHeardAt else { return false }
        return now - leaderHeardAt < Limits.electionTimeoutMinimum + delay(of: leader)
    }

    /// The leader of this term has sent a message. Halts and returns false if the term already had another leader.
    mutating func heardLeader(_ replica: ReplicaID, _ effects: inout [RaftEffect]) -> Bool {
        if let leader, leader != replica {
            halt(.secondLeader(replica, term), &effects)
            return false
        }
        if role != .follower || leader == nil { becomeFollower(term: term, leader: replica, &effects) }
        leaderHeardAt = now
        hasRefusedOlderLog = false
        isElecting = false
        awaitedSyncAt = nil
        quickRounds = 0
        resetElectionDeadline()
        return true
    }

    // MARK: - Terms

    /// Adopts the term of a message if it is newer. Returns false if the message must not be processed further.
    mutating func adoptTerm(of message: RaftMessage, _ effects: inout [RaftEffect]) -> Bool {
        if message.term < term { return refuseStale(message, &effects) }
        guard message.term > term else { return true }
        if role == .leader { cause = transfer == nil ? .newerTerm : .transfer }
        switch message.body {
        case .preVoteReply(granted: true): return true
        case .preVote:
            // A leader that requests votes does not lead any more.
            if leader == message.from { leader = nil }
            return true
        case .vote(let candidacy):
            // Thesis §4.2.3: while a leader is live, a vote request does not raise the term.
            if leaderIsLive, leader != message.from, !candidacy.transfer { return false }
            becomeFollower(term: message.term, leader: nil, &effects)
        case .append, .heartbeat, .timeoutNow: becomeFollower(term: message.term, leader: message.from, &effects)
        default:
            // The target of a transfer requests votes only when its own is durable. Until then, this replica keeps
            // its vote for it, and so supports no rival's pre-vote for the same term.
            let successor = transfer?.target
            becomeFollower(term: message.term, leader: nil, &effects)
            if successor == message.from { vote = successor }
        }
        return true
    }

    private mutating func refuseStale(_ message: RaftMessage, _ effects: inout [RaftEffect]) -> Bool {
        switch message.body {
        case .preVote: send(.preVoteReply(granted: false), to: message.from, &effects)
        case .vote: send(.voteReply(granted: false), to: message.from, &effects)
        case .append, .heartbeat:
            let report = RaftMessage.FollowerReport(sequence: 0, matched: .zero, lastIndex: log.lastIndex)
            send(.heartbeatReply(match: .zero, wall: wall, report), to: message.from, &effects)
            // The reply ends that leadership. While it lasted, the old leader ignored this candidate: retry.
            if role == .candidate, hasRequestedVotes { requestVote(of: message.from, &effects) }
        default: break
        }
        return false
    }

    mutating func becomeFollower(term newTerm: Term, leader newLeader: ReplicaID?, _ effects: inout [RaftEffect]) {
        precondition(newTerm >= term, "terms never go back")
        if role == .leader || newLeader != nil { leaderHeardAt = now }
        if role == .leader { leaveLeadership(&effects) }
        if newTerm > term {
            term = newTerm
            vote = nil
            hardStateChanged = true
            isElecting = newLeader == nil
            forgetTerm()
        }
        role = .follower
        leader = newLeader
        resetElectionDeadline()
        announce(&effects)
    }

    private mutating func forgetTerm() {
        votesWaitingForDisk.removeAll()
        matched = commit
        lastAcknowledged = .zero
        leaderSequence = 0
    }

    // MARK: - Campaign

    private mutating func startPreVote(_ effects: inout [RaftEffect]) {
        role = .preCandidate
        cause = quickRounds > 0 ? .leaderLost : .electionTimeout
        isElecting = true
        granted = [me]
        refused = []
        announce(&effects)
        setRoundDeadline()
        let candidacy = RaftMessage.Candidacy(lastIndex: log.lastIndex, lastTerm: log.lastTerm, transfer: false)
        for voter in memberships.current.voters where voter != me {
            send(.preVote(candidacy), to: voter, term: term.next, &effects)
        }
        tally(&effects)
    }

    /// After the leader's connection ended the first rounds are short: all peers will see the end soon.
    private mutating func setRoundDeadline() {
        guard quickRounds > 0 else { return resetElectionDeadline() }
        let round = UInt64(Self.quickRoundCount - quickRounds)
        quickRounds -= 1
        electionDeadline =
            now + Limits.disconnectElectionDelayMaximum * (1 << round)
            + randomSpan(upTo: Limits.disconnectElectionDelayMaximum)
    }

    mutating func becomeCandidate(_ effects: inout [RaftEffect]) {
        term = term.next
        forgetTerm()
        role = .candidate
        isElecting = true
        leader = nil
        vote = me
        granted = []
        refused = []
        hasRequestedVotes = false
        hardStateChanged = true
        persistHardState(&effects)
        resetElectionDeadline()
        announce(&effects)
    }

    /// The candidate's own vote and its log are durable, so it may request votes now.
    mutating func requestVotes(_ effects: inout [RaftEffect]) {
        hasRequestedVotes = true
        awaitNextStep()
        granted.append(me)
        unreached = otherVoters.filter { !reaches($0) }
        for voter in otherVoters { requestVote(of: voter, &effects) }
        tally(&effects)
    }

    /// Repeats the request to each voter that has come back, because a slow election outlasts a restart. A repetition
    /// by time would put off the voters' own campaigns, which end a slow election if they are a quick quorum.
    private mutating func requestLostVotes(_ effects: inout [RaftEffect]) {
        let returned = unreached.filter { reaches($0) && !(granted + refused).contains($0) }
        unreached = otherVoters.filter { !reaches($0) }
        for voter in returned { requestVote(of: voter, &effects) }
    }

    private mutating func requestVote(of voter: ReplicaID, _ effects: inout [RaftEffect]) {
        let candidacy = RaftMessage.Candidacy(
            lastIndex: log.lastIndex, lastTerm: log.lastTerm, transfer: cause == .transfer)
        send(.vote(candidacy), to: voter, &effects)
    }

    private mutating func tally(_ effects: inout [RaftEffect]) {
        let granted = granted
        let refused = refused
        let outcome = Quorum.outcome(of: memberships.current) { voter in
            granted.contains(voter) ? true : refused.contains(voter) ? false : nil
        }
        switch (outcome, role) {
        case (.won, .preCandidate): becomeCandidate(&effects)
        case (.won, .candidate): becomeLeader(&effects)
        case (.lost, _): role = .follower
        default: break
        }
    }

    // MARK: - Votes

    private func isUpToDate(_ candidacy: RaftMessage.Candidacy) -> Bool {
        (candidacy.lastTerm, candidacy.lastIndex) >= (log.lastTerm, log.lastIndex)
    }

    mutating func handlePreVote(
        _ message: RaftMessage, _ candidacy: RaftMessage.Candidacy, _ effects: inout [RaftEffect]
    ) {
        if role == .leader { notifyRemoved(message.from, candidacy, &effects) }
        let couldVote = message.term > term || (leader == nil && (vote == nil || vote == message.from))
        guard mayVote, couldVote, !leaderIsLive, isUpToDate(candidacy), !isRival(message, candidacy) else {
            // The refusal would end the sender's campaign for a term that a stalled disk may never store.
            if role == .candidate, !hardStateIsDurable { return }
            send(.preVoteReply(granted: false), to: message.from, &effects)
            if leaderIsLive, role == .follower { refusedPreVote = (message, candidacy, now) }
            overtake(candidacy)
            // The rival may have refused before, because it still heard the leader. Now it would agree: retry.
            if isRival(message, candidacy) {
                electionDeadline = min(electionDeadline, now + Limits.disconnectElectionDelayMaximum)
            }
            return
        }
        send(.preVoteReply(granted: true), to: message.from, term: message.term, &effects)
        // A replica that reaches no quorum asks again and again, and a slow election could not finish between two of
        // its requests. A replica that takes part in that election asks once in each round.
        let grantedBefore = preVoteGrantedAt.updateValue(now, forKey: message.from)
        if let grantedBefore, (now - grantedBefore) * 2 < electionDelay { return }
        isElecting = true
        if role == .preCandidate { role = .follower }
        if role == .follower {
            let hold = now + Limits.disconnectElectionDelayMaximum * 2
            electionDeadline = max(electionDeadline, hold + randomSpan(upTo: Limits.disconnectElectionDelayMaximum))
        }
    }

    /// Another replica requests votes, but lacks entries of this log. So this replica should lead, and campaigns soon.
    private mutating func overtake(_ candidacy: RaftMessage.Candidacy) {
        guard !isUpToDate(candidacy), !leaderIsLive else { return }
        hasRefusedOlderLog = true
        guard role != .candidate, mayCampaign else { return }
        electionDeadline = min(electionDeadline, now + randomSpan(upTo: Limits.disconnectElectionDelayMaximum))
    }

    /// The leader is lost. A replica may have noticed that earlier, and was refused a pre-vote: it gets it now.
    private mutating func reconsiderPreVote(_ effects: inout [RaftEffect]) {
        guard let (message, candidacy, at) = refusedPreVote else { return }
        refusedPreVote = nil
        if now - at < Limits.electionTimeoutMinimum, message.term > term {
            handlePreVote(message, candidacy, &effects)
        }
    }

    /// Two replicas with equal logs start a pre-vote at the same time. Only the one with the lower id continues.
    private func isRival(_ message: RaftMessage, _ candidacy: RaftMessage.Candidacy) -> Bool {
        role == .preCandidate && me < message.from && message.term == term.next
            && candidacy.lastIndex == log.lastIndex && candidacy.lastTerm == log.lastTerm
    }

    mutating func handleVote(_ message: RaftMessage, _ candidacy: RaftMessage.Candidacy, _ effects: inout [RaftEffect])
    {
        guard mayVote, leader == nil, vote == nil || vote == message.from, isUpToDate(candidacy) else {
            send(.voteReply(granted: false), to: message.from, &effects)
            // The candidate may wait in vain for a slower voter, and try again before this replica's turn has come.
            if vote == nil, role == .follower, !isUpToDate(candidacy) { isElecting = false }
            return overtake(candidacy)
        }
        if vote == nil {
            vote = message.from
            hardStateChanged = true
            persistHardState(&effects)
        }
        // A pre-vote of this replica that succeeds now would only depose the winner.
        if role == .preCandidate { role = .follower }
        isElecting = true
        resetElectionDeadline()
        let reply = RaftMessage(group: group, from: me, to: message.from, term: term, body: .voteReply(granted: true))
        if hardStateIsDurable {
            effects.append(.send(reply))
        } else if !votesWaitingForDisk.contains(reply) {
            votesWaitingForDisk.append(reply)
        }
    }

    mutating func count(_ replica: ReplicaID, _ isGranted: Bool, _ effects: inout [RaftEffect]) {
        guard memberships.current.isVoter(replica), !(granted + refused).contains(replica) else { return }
        if isGranted { granted.append(replica) } else { refused.append(replica) }
        tally(&effects)
    }

    // MARK: - Lost connections

    /// The connection to a node ended without a goodbye, so its process may be dead. Also for a follower whose leader's
    /// node is silent.
    package mutating func peerLost(_ node: NodeID, now: MonotonicTime, _ effects: inout [RaftEffect]) {
        guard halted == nil else { return }
        observe(now, wall)
        if role == .leader {
            connectionLost(to: node)
        } else if leader?.node == node {
            leader = nil
            if mayCampaign {
                quickRounds = Self.quickRoundCount
                electionDeadline = now
                if !isNext(after: node) {
                    let delay = Limits.disconnectElectionDelayMaximum
                    electionDeadline = now + delay + randomSpan(upTo: delay)
                }
            }
            reconsiderPreVote(&effects)
            if role == .follower, now >= electionDeadline { tickElection(&effects) }
        }
        finish(&effects)
    }

    /// Whether this replica is the first to succeed the node's replica. The voters form a ring, and each group goes
    /// another distance along it, so that the groups of one node spread over the others.
    private func isNext(after node: NodeID) -> Bool {
        let voters = memberships.current.voters
        guard let position = voters.firstIndex(where: { $0.node == node }), voters.count > 1 else { return false }
        let distance = 1 + (Int(group.rawValue) + voters.count - 2) % (voters.count - 1)
        return voters[(position + distance) % voters.count] == me
    }
}
