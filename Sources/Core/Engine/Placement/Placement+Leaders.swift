import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// The one ranking of leaders (docs/internals/consensus.md#who-leads). Every replica finds its own handicaps, and
/// tells its peers. A leader hands over to the voter with the mildest ones, if they are milder than its own.
extension Placement {
    private typealias Span = MonotonicTime.Span

    /// A transfer holds up payments for a moment. So a leader tries again only after this time, and a node returns at
    /// most one shard in this time to its preferred leader.
    private static let transferInterval = Span.seconds(1)

    /// Runs at every heartbeat, and at once when the node stops or its disk is full.
    func rankLeaders() {
        // In this usual case, no quorum need be searched for lags and stalls.
        let areAllPeersQuick = links.peers.allSatisfy {
            $0.quality.lag.atMost <= Lag.harmless && $0.syncTime < Limits.slowSync
        }
        for group in replicas.groups.all {
            let members = group.raft.inspectMembership()
            guard group.isLeader else {
                assessFollower(group, members, areAllPeersQuick: areAllPeersQuick)
                continue
            }
            let wait = assessLeader(group, members, areAllPeersQuick: areAllPeersQuick)
            if !group.standing.handicaps.isEmpty { giveWay(group, wait: wait) }
        }
    }

    /// Transfers the leadership to the best other voter, even if that one is no better.
    func resign(_ group: Group) {
        guard let successor = successor(in: group, of: Handicaps(.stopping), wait: .zero) else { return }
        transfer(group, to: successor.replica, because: nil)
    }

    /// - Parameter handicap: why this replica gives way; `nil` = an operator has asked for it.
    func transfer(_ group: Group, to successor: ReplicaID, because handicap: Handicap?, isUrgent: Bool = false) {
        let start = replicas.raft(of: group) {
            $0.transferLeadership(to: successor, isUrgent: isUrgent, now: now, &$1)
        }
        guard case .started = start else { return }
        let isPlanned = handicap.map { $0 == .stopping || Handicaps($0).faults.isEmpty } ?? true
        group.handOver = NodeStatus.HandOver(term: group.raft.term, isPlanned: isPlanned)
        let reason = handicap?.reason ?? "an operator has asked for it"
        context.emit(.leadershipTransfer, of: group.shard, ["to": "\(successor.node)", "reason": reason])
    }

    // MARK: A replica's own handicaps

    /// The handicaps that do not depend on the role.
    private func handicaps(of group: Group) -> Handicaps {
        var handicaps = Handicaps()
        handicaps[.notPreferred] = group.wanted.first != me.node
        handicaps[.unwanted] = !group.wanted.contains(me.node)
        handicaps[.stalled] = replicas.persists.age(now: now) >= Limits.slowSync
        handicaps[.unreached] = links.clientReach.isUnreached
        handicaps[.diskFull] = replicas.isDiskFull
        handicaps[.unreadable] = group.stuckSince.map { now - $0 >= Limits.slowSync } ?? false
        handicaps[.stopping] = phase == .stopping
        return handicaps
    }

    /// A follower is judged strictly: also by what is over, or has only just begun.
    private func assessFollower(_ group: Group, _ members: Membership, areAllPeersQuick: Bool) {
        var handicaps = handicaps(of: group)
        let (hasLeader, mayCampaign) = group.callRaft { ($0.leaderIsLive, $0.mayCampaign) }
        let hasSlowLinks =
            !areAllPeersQuick && quorumTime(group, members, by: \.quality.lag.lasting) ?? .zero > Lag.harmless
        if hasSlowLinks, now < group.trialEndsAt { group.trialEndsAt = now + Limits.probation }
        handicaps[.behind] = !group.catchUp.keepsUp(applied: group.applied, now: now)
        // The waits for one disk vary twofold, and a shard must not leave it again at once.
        handicaps[.slow] = hasSlowLinks || replicas.persists.syncTime(now: now) * 2 >= Limits.slowSync
        handicaps[.lacksRuns] = group.clearing?.lacksRuns ?? false
        let pace = mayCampaign ? quorumTime(group, members) { $0.lagAtMost + $0.syncTime } : nil
        // With a slow quorum, the election after a transfer would stop the shard for seconds.
        let hasSlowQuorum = (pace ?? .zero) * 2 >= Limits.slowSync
        if !handicaps.faults.isEmpty || !hasLeader || hasSlowQuorum { group.probationEndsAt = now + Limits.probation }
        handicaps[.slowToClients] = links.clientReach.isSlow(now: now) || links.clientReach.lag.atMost > Lag.harmless
        handicaps[.retreated] = links.clientReach.hasRetreated(now: now)
        handicaps[.onTrial] = now < group.trialEndsAt
        handicaps[.probation] = now < group.probationEndsAt || !handicaps.faults.isEmpty
        group.slowSince = nil
        group.standing = Standing(handicaps, pace: pace.map { max($0, replicas.persists.syncTime(now: now)) })
        group.raft.defers =
            !handicaps.faults.isEmpty
            && group.comparison.others.contains { other in
                other.summary.standing.handicaps.faults < handicaps.faults && other.node != group.raft.leader?.node
                    && links.peer(other.node)?.isAlive == true
            }
        if handicaps[.onTrial] { sendTrialLoad(of: group, to: members) }
        group.appliedBytes = 0
    }

    /// A leader is judged leniently: only by what holds it up now.
    ///
    /// - Returns: for how long slow links or disks hold it up.
    private func assessLeader(_ group: Group, _ members: Membership, areAllPeersQuick: Bool) -> Span {
        // A disk that is slow all the time still works. Voters beyond this leader's reach have nothing to write, so
        // they may only seem faster, and two leaders would hand the shard back and forth.
        func stall(of peer: Peer) -> Span {
            guard let heartbeat = peer.heartbeat else { return .zero }
            let age = min(heartbeat.syncAge, now - (group.leaderSince ?? now))
            return age >= Limits.slowSync && age > heartbeat.longestSync * Lag.factor ? age : .zero
        }
        var handicaps = handicaps(of: group)
        let ownStall = handicaps[.stalled] ? replicas.persists.age(now: now) : .zero
        let mayBeSlow =
            !areAllPeersQuick
            && quorumTime(group, members) { $0.quality.lag.atMost + stall(of: $0) } ?? .zero > Lag.harmless
        let wait = mayBeSlow ? quorumTime(group, members) { $0.quality.lag.atLeast + stall(of: $0) } ?? .zero : .zero
        group.slowSince = mayBeSlow ? group.slowSince ?? now : nil
        handicaps[.slow] = wait > Lag.harmless
        if handicaps[.slow], quorumTime(group, members, by: stall) ?? .zero > .zero { handicaps[.stalled] = true }
        handicaps[.behind] =
            !group.isReady && group.applied < group.commit && !group.catchUp.keepsUp(applied: group.applied, now: now)
        handicaps[.lacksRuns] = group.isReady && group.clearing?.missingRunRecords ?? 0 > 0
        handicaps[.slowToClients] = links.clientReach.isSlow(now: now) && links.clientReach.lag.atLeast > Lag.harmless
        handicaps[.wrongClock] = group.raft.hasWrongClock
        group.standing = Standing(handicaps)
        group.raft.defers = !handicaps.faults.isEmpty
        group.appliedBytes = 0
        return max(ownStall, handicaps[.slow] ? wait : .zero)
    }

    /// The least time that is enough for the other voters of some quorum; `nil` if too few of them can vote now.
    private func quorumTime(_ group: Group, _ members: Membership, by time: (Peer) -> Span) -> Span? {
        Quorum.fastest(in: members) { voter in
            guard voter != me else { return .zero }
            return group.summary(on: voter.node)?.mayVote == true ? links.peer(voter.node).map(time) : nil
        }
    }

    /// A link may look good only because it no longer carries a leader's entries. So a replica that has given way for
    /// its links sends as many bytes as the leader does, until its links have carried them for the whole probation.
    private func sendTrialLoad(of group: Group, to members: Membership) {
        for voter in members.voters {
            // A link that has failed needs no more proof, and the shard may need it for its quorum.
            guard let peer = links.peer(voter.node),
                min(peer.quality.lag.lasting, peer.quality.lag.current) <= Lag.harmless
            else { continue }
            // Half as much again is headroom. Without it, a link would pass that is just as full as the leader's.
            let bytes = min(group.appliedBytes * 3 / 2, peer.room, Limits.maximumEntryBytes)
            guard bytes > 0 else { continue }
            links.sendFrame(.trialLoad, to: voter.node) { $0.zeros(bytes) }
        }
    }

    // MARK: Handing over

    private func giveWay(_ group: Group, wait: Span) {
        let own = group.standing.handicaps
        if group.raft.isTransferring { return group.lastTransfer.at = now }
        guard now - group.lastTransfer.at >= Self.transferInterval || own > group.lastTransfer.handicaps,
            let successor = successor(in: group, of: own, wait: wait), let reason = successor.reason
        else { return }
        // A leader without a fault can wait after a transfer that has failed.
        let hasFailedLately =
            group.lastTransfer.at > group.leaderSince ?? now && now - group.lastTransfer.at < Limits.probation
        if hasFailedLately, Handicaps(reason).faults.isEmpty { return }
        if reason == .notPreferred {
            // After an election or an operator's transfer, the new leader stays for a while.
            guard now - (group.leaderSince ?? now) >= Limits.probation, now - returnedShardAt >= Self.transferInterval
            else { return }
            returnedShardAt = now
        }
        group.lastTransfer = (now, own)
        if own[.slow] && !own[.stalled] { group.trialEndsAt = now + Limits.probation }
        // The last entries of such a leader may never reach its successor.
        transfer(group, to: successor.replica, because: reason, isUrgent: wait > .zero || own[.unreadable])
    }

    /// The best voter among those that are better than a leader with these handicaps.
    private func successor(in group: Group, of leader: Handicaps, wait: Span) -> Successor? {
        let followers = group.raft.followerStatus
        let better = followers.enumerated().compactMap { position, follower -> Successor? in
            guard follower.maySucceed, let peer = links.peer(follower.replica.node), peer.isAlive,
                var standing = group.summary(on: peer.node)?.standing
            else { return nil }
            // What only the leader knows. A shard that clients use does not return to a node that none has found yet.
            standing.handicaps[.wrongClock] = !follower.hasFitClock
            standing.handicaps[.notPreferred] = group.wanted.first != peer.node
            standing.handicaps[.unwanted] = !group.wanted.contains(peer.node)
            if peer.quality.isSlow || peer.heartbeat?.isUntried == true && links.clientReach.isInUse {
                standing.handicaps[.probation] = true
            }
            // Behind a slow link, the follower may not have noticed yet what has slowed this leader down.
            let isCurrent = peer.heartbeat?.echo ?? .zero >= group.slowSince ?? .zero
            let heldUp: Span = max(wait, soleStall(heardBy: peer) * Lag.factor)
            guard let counted = standing.betters(leader, wait: isCurrent ? heldUp : .zero) else { return nil }
            return Successor(
                replica: follower.replica, handicaps: standing.handicaps, reason: leader.subtracting(counted).gravest,
                hasClients: peer.heartbeat?.redirected.isEmpty == false,
                lacksEntries: follower.match < group.commit,
                turn: (position + Int(group.shard.rawValue)) % followers.count)
        }
        return better.min { $0.rank(isUrgent: wait > .zero) < $1.rank(isUrgent: wait > .zero) }
    }

    /// For how long this node's disk has stalled, if every other one is far faster. Any pace below that is enough for a
    /// successor, so that full links do not hide the stall.
    ///
    /// Only the part counts that the peer's pace certainly includes. Otherwise a quorum that needs this very disk would
    /// seem faster.
    private func soleStall(heardBy peer: Peer) -> Span {
        let age: Span = replicas.persists.age(now: now)
        // A shorter wait may be the first one of a disk that has merely become slow.
        guard age >= Limits.slowSync * 3, replicas.persists.hasStalled(now: now), let echo = peer.heartbeat?.echo,
            links.peers.allSatisfy({ $0.syncTime * Lag.factor < age })
        else { return .zero }
        return (echo + age) - (now + Limits.heartbeatInterval * 4)
    }
}

private struct Successor {
    var replica: ReplicaID
    var handicaps: Handicaps
    /// The gravest handicap of the leader in which this voter is better.
    var reason: Handicap?
    /// Clients certainly reach a node that keeps sending them to the leader.
    var hasClients: Bool
    var lacksEntries: Bool
    /// It differs from shard to shard, so that the shards of one node spread over the others.
    var turn: Int

    /// The best successor has the lowest rank.
    ///
    /// - Parameter isUrgent: whether the leader may be unable to send the entries that a successor lacks.
    func rank(isUrgent: Bool) -> (Handicaps, Int, Int, Handicaps, Int, Int) {
        let lacks = lacksEntries ? 1 : 0
        return (handicaps.faults, isUrgent ? lacks : 0, hasClients ? 0 : 1, handicaps, lacks, turn)
    }
}
