import SuanpanClearingModel

// A leader can transfer its leadership (Raft thesis §3.10). It does so by itself if it waits for a disk and a better
// quorum exists (RaftReplica+Pace.swift), if it cannot read its log, or if its clock does not agree with its voters'
// clocks (RaftReplica+Clocks.swift).

/// A running transfer of leadership. The leader accepts no proposals until the target leads or the deadline passes.
struct Transfer: Sendable {
    var target: ReplicaID
    var deadline: MonotonicTime
    var hasSentTimeoutNow = false
}

package enum TransferStart: Hashable, Sendable {
    /// The transfer to this replica has started. `becameFollower` follows if it succeeds.
    case started(ReplicaID)
    case notLeader(ReplicaID?)
    case alreadyTransferring(ReplicaID)
    /// The leader has not heard from any voter lately, or the requested replica is not a suitable voter.
    case noTarget
}

extension RaftReplica {
    /// Transfers the leadership to `target`, or to the voter that has most of the log if `target` is `nil`.
    @discardableResult
    package mutating func transferLeadership(
        to target: ReplicaID?, now: MonotonicTime, _ effects: inout [RaftEffect]
    ) -> TransferStart {
        guard role == .leader, halted == nil else { return .notLeader(leader) }
        observe(now, wall)
        if let transfer { return .alreadyTransferring(transfer.target) }
        guard let chosen = transferTarget(target) else { return .noTarget }
        // The target has to store the last entries, and then its vote. No payment is taken meanwhile, so a sync that
        // has not ended, or a stall that is over, must not count here.
        let sync = min(pace(of: chosen).longestSync, Limits.longestExpectedSync)
        let time = Limits.leadershipTransferTimeout + delay(of: chosen) + sync * 2
        transfer = Transfer(target: chosen, deadline: self.now + time)
        continueTransfer(&effects)
        finish(&effects)
        return .started(chosen)
    }

    /// The replica that should lead because its node is preferred, after it has been up to date for
    /// `Limits.preferredLeaderStable`, unless its disk is slow or its clock differs. The caller decides when to
    /// transfer, and how many shards at once.
    package var wantsPreferredTransfer: ReplicaID? {
        guard role == .leader, transfer == nil, let since = preferredStable?.since,
            now - since >= Limits.preferredLeaderStable, let voter = preferredVoter,
            follower(voter).map({ followers[$0].clockDiffers }) != true
        else { return nil }
        return voter
    }

    private var preferredVoter: ReplicaID? {
        guard let preferred, preferred != me.node else { return nil }
        return memberships.current.voters.first { $0.node == preferred }
    }

    /// The follower with most of the log, among those that may succeed this leader.
    private func transferTarget(_ wanted: ReplicaID?) -> ReplicaID? {
        let suitable = followers.filter { (wanted == nil || wanted == $0.replica) && maySucceed($0) }
        return suitable.max { $0.match < $1.match }?.replica
    }

    /// Whether a follower is a voter that replies, is not recovering, and has a state and a suitable clock.
    func maySucceed(_ follower: FollowerProgress) -> Bool {
        guard memberships.current.isVoter(follower.replica), follower.state == .probe || follower.state == .replicate,
            !follower.isRecovering, follower.stateWantedAt.map({ now - $0 >= .seconds(3) }) ?? true
        else { return false }
        return isResponsive(follower) && hasFitClock(follower)
    }

    /// Sends TimeoutNow, so that the target campaigns, as soon as it has the whole log.
    mutating func continueTransfer(_ effects: inout [RaftEffect]) {
        guard role == .leader, let running = transfer, !running.hasSentTimeoutNow,
            let position = follower(running.target),
            followers[position].match == log.lastIndex
        else { return }
        transfer?.hasSentTimeoutNow = true
        send(.timeoutNow, to: running.target, &effects)
    }

    mutating func tickTransfer(_ effects: inout [RaftEffect]) {
        if let running = transfer,
            now >= running.deadline || follower(running.target).map({ isResponsive(followers[$0]) }) != true
        {
            RareEvent.transferFailed.happened()
            transfer = nil
        }
        if preferred != me.node { notePreferred(&effects) } else { preferredStable = nil }
        guard transfer == nil, now >= nextForcedTransfer else { return }
        let mustLeave = clockUnfit || unreadableFor >= Limits.leaderSyncWarning
        let better = mustLeave ? nil : betterLeader(after: Limits.leaderSyncWarning)
        guard mustLeave || better != nil else { return }
        nextForcedTransfer = now + Limits.leaderSyncFailure
        transferLeadership(to: better, now: now, &effects)
    }

    private mutating func notePreferred(_ effects: inout [RaftEffect]) {
        guard let voter = preferredVoter, let follower = follower(voter).map({ followers[$0] }),
            follower.state == .replicate, isResponsive(follower),
            log.lastIndex - follower.match <= Limits.maximumUncommittedEntries
        else { return preferredStable = nil }
        guard let (since, isProbed) = preferredStable else { return preferredStable = (now, false) }
        if isProbed {
            // The wait for one disk varies twofold, and the shard must not leave it again at once.
            if pace(of: voter).syncTime * 2 > Limits.leaderSyncWarning { preferredStable = nil }
        } else if now + Limits.leaderSyncFailure >= since + Limits.preferredLeaderStable, transfer == nil {
            // Only a write shows how slow a disk is, and the shard may be idle.
            preferredStable?.isProbed = true
            if commit == log.lastIndex { proposeEmptyEntry(&effects) }
        }
    }

    /// The leader transfers leadership to this replica, so this replica campaigns at once, although a leader is live.
    mutating func handleTimeoutNow(_ effects: inout [RaftEffect]) {
        guard role != .leader, mayCampaign else { return }
        leaderHeardAt = now
        becomeCandidate(transfer: true, &effects)
        if hardStateIsDurable { requestVotes(&effects) }
    }

    // MARK: - Disk

    /// Reports the age of the node's oldest write that is not durable yet. Call it about as often as `tick`.
    ///
    /// From 500 ms on, a leader that has a better quorum transfers leadership, and other replicas campaign later. At
    /// 1 s such a leader steps down.
    ///
    /// - Parameter unreadableFor: how long the caller has been unable to read a committed entry. Such a replica can
    ///   decide nothing. So after the same times it gives way to any other one, and does not campaign at all.
    package mutating func logSyncAge(
        _ age: MonotonicTime.Span, unreadableFor: MonotonicTime.Span = .zero, now: MonotonicTime,
        _ effects: inout [RaftEffect]
    ) {
        guard halted == nil else { return }
        observe(now, wall)
        syncAge = age
        self.unreadableFor = unreadableFor
        if role == .leader { checkSyncAge(&effects) }
        finish(&effects)
    }

    mutating func checkSyncAge(_ effects: inout [RaftEffect]) {
        let better = betterLeader(after: Limits.leaderSyncFailure)
        guard better != nil || unreadableFor >= Limits.leaderSyncFailure else { return }
        if memberships.current.voters == [me] { return }  // No other replica could lead instead.
        RareEvent.steppedDownForDisk.happened()
        stepDown(for: better, &effects)
    }

    /// Gives up the leadership at once and wakes `successor` or the best follower, so that nobody waits for a timeout.
    mutating func stepDown(for successor: ReplicaID? = nil, _ effects: inout [RaftEffect]) {
        if let target = transferTarget(successor) { send(.timeoutNow, to: target, &effects) }
        becomeFollower(term: term, leader: nil, &effects)
    }
}
