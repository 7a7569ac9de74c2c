import SuanpanClearingModel

// What a leader learns from a reply: what the follower has, that it is live, what to send next, and what is committed.
extension RaftReplica {
    mutating func handleReply(
        _ from: ReplicaID, match: LogIndex, _ report: RaftMessage.FollowerReport, wall: WallTime?,
        _ effects: inout [RaftEffect]
    ) {
        guard let position = heard(from, report, &effects) else { return }
        if let wall { sampleClock(position, wall, report) }
        acknowledge(position, match: match, report)
        // A commit may end this leadership and delete the list of followers. So `position` must be looked up again.
        advanceCommit(&effects)
        confirmReads(&effects)
        guard role == .leader, let position = follower(from) else { return }
        if let departed = followers[position].departSequence, report.sequence >= departed {
            followers.remove(at: position)
            return
        }
        sendAppends(position, &effects)
        continueTransfer(&effects)
    }

    /// Handles what all replies of this term contain. Returns the follower's position; `nil` = ignore the reply.
    private mutating func heard(
        _ from: ReplicaID, _ report: RaftMessage.FollowerReport, _ effects: inout [RaftEffect]
    ) -> Int? {
        guard role == .leader, let position = follower(from), report.sequence <= sequence else { return nil }
        if followers[position].state == .quarantined, report.nonce == nil { return nil }
        followers[position].lastHeard = now
        followers[position].isRecovering = report.nonce != nil
        if let nonce = report.nonce {
            noteRecovery(nonce, position)
            return position
        }
        followers[position].repliedSequence = max(followers[position].repliedSequence, report.sequence)
        // After `matchSequence`, the follower's log must reach `match`. A shorter log has lost durable entries.
        let match = followers[position].match
        let matchSequence = followers[position].matchSequence
        if report.sequence > matchSequence, report.lastIndex < match {
            followers[position].become(.quarantined, next: match.next)
            followers[position].match = .zero
            followers[position].repliedSequence = 0
            effects.append(.quarantined(from))
            return nil
        }
        return position
    }

    private mutating func acknowledge(_ position: Int, match: LogIndex, _ report: RaftMessage.FollowerReport) {
        guard match <= log.lastIndex, report.matched <= log.lastIndex else { return }
        if match > followers[position].match {
            followers[position].match = match
            followers[position].matchSequence = sequence
            followers[position].acknowledged(through: match)
        }
        let next = followers[position].next
        let agreed = max(followers[position].match, report.matched)
        // A recovering follower may not acknowledge these entries, but it has them. So further entries can be sent.
        if report.nonce != nil { followers[position].acknowledged(through: agreed) }
        let isReplyToNewest = report.sequence >= followers[position].appendSequence
        switch followers[position].state {
        case .probe:
            if agreed >= next.previous {
                followers[position].become(.replicate, next: agreed.next)
            } else if isReplyToNewest {
                followers[position].waitsForReply = false
            }
        case .replicate:
            if next <= agreed { followers[position].next = agreed.next }
            guard isReplyToNewest else { break }
            followers[position].waitsForReply = false
            // The follower has received everything that was sent, but some entries are missing: a message was lost.
            if agreed < next.previous { followers[position].become(.replicate, next: agreed.next) }
        case .snapshot: if agreed >= log.startIndex { followers[position].become(.replicate, next: agreed.next) }
        case .quarantined: break
        }
        trimCache()
    }

    mutating func handleReject(
        _ from: ReplicaID, _ reject: RaftMessage.AppendReject, _ report: RaftMessage.FollowerReport,
        _ effects: inout [RaftEffect]
    ) {
        guard let position = heard(from, report, &effects) else { return }
        confirmReads(&effects)
        let next = followers[position].next
        let match = followers[position].match
        let isStale =
            switch followers[position].state {
            case .probe: reject.previousIndex != next.previous
            case .replicate: reject.previousIndex <= match || reject.previousIndex >= next
            case .snapshot, .quarantined: true
            }
        guard !isStale else { return }
        let agreed = log.lastIndex(
            upTo: min(reject.hintIndex, reject.previousIndex.previous), termAtMost: reject.hintTerm)
        followers[position].become(.probe, next: max(agreed, match).next)
        sendAppends(position, &effects)
    }

    /// A connection ended, so the messages in flight are lost.
    mutating func connectionLost(to node: NodeID) {
        for position in followers.indices where followers[position].replica.node == node {
            // The next reply shows where to continue. Until then the leader sends nothing.
            followers[position].waitsForReply = true
            followers[position].appendSequence = sequence
        }
    }

    /// Commits the entries that are durable on a quorum of voters, if the last one is of this term (Raft §5.4.2).
    mutating func advanceCommit(_ effects: inout [RaftEffect]) {
        guard role == .leader else { return }
        let reached = Quorum.reached(by: memberships.current) { voter in
            voter == me ? durability.index : follower(voter).map { followers[$0].match } ?? .zero
        }
        guard let reached, reached > commit, log.term(at: reached) == term else { return }
        commit(through: reached, &effects)
        startReadRound(&effects)
        // This leader is removed, or it is a learner. The next leader sends the commit index to the others.
        if memberships.currentIndex <= commit, !memberships.current.isVoter(me) {
            stepDown(because: .notVoter, &effects)
        }
    }
}
