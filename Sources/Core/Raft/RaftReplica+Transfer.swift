import SuanpanClearingModel

// A leader can transfer its leadership (Raft thesis §3.10). The caller decides when, and to whom.

/// A running transfer of leadership. The leader accepts no proposals until the target leads or the deadline passes.
struct Transfer: Sendable {
    var target: ReplicaID
    var deadline: MonotonicTime
    /// The target's delay at the start. The deadline is later by so much of it as the link still has: after a pause of
    /// the machine, a round trip seems to take as long as that pause.
    var delay: MonotonicTime.Span
    /// From this time on, the target needs only the committed entries; `nil` = it needs the whole log.
    var hurriesAt: MonotonicTime?
    var hasSentTimeoutNow = false
}

package enum TransferStart: Hashable, Sendable {
    /// The transfer to this replica has started. `becameFollower` follows if it succeeds.
    case started(ReplicaID)
    case notLeader(ReplicaID?)
    case alreadyTransferring(ReplicaID)
    /// The requested replica is no voter that could lead now.
    case noTarget
}

extension RaftReplica {
    /// Transfers the leadership to `target`.
    ///
    /// - Parameter isUrgent: whether the target campaigns after `Limits.leadershipTransferTimeout` even if it has only
    ///   the committed entries, as behind a full link. The other entries may then be lost.
    @discardableResult
    package mutating func transferLeadership(
        to target: ReplicaID, isUrgent: Bool = false, now: MonotonicTime, _ effects: inout [RaftEffect]
    ) -> TransferStart {
        guard role == .leader, halted == nil else { return .notLeader(leader) }
        observe(now, wall)
        if let transfer { return .alreadyTransferring(transfer.target) }
        guard let position = follower(target), maySucceed(followers[position]) else { return .noTarget }
        // The target has to store the last entries, and then its vote. No payment is taken meanwhile, so a sync that
        // has not ended, or a stall that is over, must not count here.
        let sync = min(pace(of: target).longestSync, Limits.longestExpectedSync)
        let usual = self.now + Limits.leadershipTransferTimeout
        let deadline = usual + sync * 2
        transfer = Transfer(
            target: target, deadline: isUrgent ? deadline + Limits.leadershipTransferTimeout : deadline,
            delay: delay(of: target), hurriesAt: isUrgent ? usual : nil)
        continueTransfer(&effects)
        finish(&effects)
        return .started(target)
    }

    /// Whether a follower is a voter that replies, takes entries, and is not recovering.
    func maySucceed(_ follower: FollowerProgress) -> Bool {
        memberships.current.isVoter(follower.replica) && (follower.state == .probe || follower.state == .replicate)
            && !follower.isRecovering && isResponsive(follower)
    }

    /// Sends TimeoutNow, so that the target campaigns, as soon as it has enough of the log.
    mutating func continueTransfer(_ effects: inout [RaftEffect]) {
        guard role == .leader, let running = transfer, !running.hasSentTimeoutNow,
            let position = follower(running.target)
        else { return }
        let isHurried = running.hurriesAt.map { now >= $0 } ?? false
        guard followers[position].match >= (isHurried ? commit : log.lastIndex) else { return }
        if followers[position].match < log.lastIndex { RareEvent.transferHurried.happened() }
        transfer?.hasSentTimeoutNow = true
        send(.timeoutNow, to: running.target, &effects)
    }

    mutating func tickTransfer(_ effects: inout [RaftEffect]) {
        guard let running = transfer else { return }
        let deadline = running.deadline + min(running.delay, delay(of: running.target))
        if now < deadline, follower(running.target).map({ isResponsive(followers[$0]) }) == true {
            return continueTransfer(&effects)
        }
        RareEvent.transferFailed.happened()
        transfer = nil
    }

    /// The leader transfers leadership to this replica, so this replica campaigns at once, although a leader is live.
    ///
    /// The leader may not know yet that this disk has stalled. The new term would depose it, and the campaign would
    /// then wait for the disk. Without a campaign the transfer times out, and the leader goes on.
    mutating func handleTimeoutNow(_ effects: inout [RaftEffect]) {
        guard role != .leader, mayCampaign, !hasStalledDisk else { return }
        leaderHeardAt = now
        cause = .transfer
        becomeCandidate(&effects)
        if hardStateIsDurable { requestVotes(&effects) }
    }

    /// Gives up the leadership at once. So that nobody waits for a timeout, it wakes the follower with most of the log:
    /// that one can win the election.
    mutating func stepDown(because cause: RoleCause, _ effects: inout [RaftEffect]) {
        if let target = followers.filter(maySucceed).max(by: { $0.match < $1.match })?.replica {
            send(.timeoutNow, to: target, &effects)
        }
        self.cause = cause
        becomeFollower(term: term, leader: nil, &effects)
    }
}
