import SuanpanClearingModel

// Raft's times follow the quorum (docs/internals/consensus.md#timeouts). The times in `Limits` are
// for quick links and disks. The caller measures how slow they are at present, and a replica waits that much longer.
// Nothing here depends on earlier failures, so the usual times apply again as soon as a quick quorum is there.

/// How slow the link to another replica is, and its disk.
package struct PeerPace: Hashable, Sendable {
    package var node: NodeID
    /// Includes the queues in both directions. Silence does not make it longer.
    package var roundTrip: MonotonicTime.Span
    /// How long the node's oldest write has waited for its sync so far.
    package var syncAge: MonotonicTime.Span
    /// The longest wait of the latest writes that have become durable.
    package var longestSync: MonotonicTime.Span
    /// False while the replica is recovering or halted.
    package var mayVote: Bool
    /// Where its log has ended lately; `nil` = not known.
    package var lastIndex: LogIndex?

    package init(
        node: NodeID, roundTrip: MonotonicTime.Span = .zero, syncAge: MonotonicTime.Span = .zero,
        longestSync: MonotonicTime.Span = .zero, mayVote: Bool = true
    ) {
        self.node = node
        self.roundTrip = roundTrip
        self.syncAge = syncAge
        self.longestSync = longestSync
        self.mayVote = mayVote
    }
}

extension RaftReplica {
    /// The usual election timeouts leave a quorum this long for each step of an election.
    private static let quickPace = Limits.heartbeatInterval * 2

    /// Without a link to a replica, no time is added for it.
    func pace(of replica: ReplicaID) -> PeerPace {
        paces.first { $0.node == replica.node } ?? PeerPace(node: replica.node)
    }

    /// Whether there is a link to a replica, and that replica may vote.
    func reaches(_ replica: ReplicaID) -> Bool { paces.contains { $0.node == replica.node && $0.mayVote } }

    /// How much longer than usual this replica waits for a message of another one. A full link passes about one
    /// heartbeat in each round trip, so two round trips leave a margin.
    func delay(of replica: ReplicaID) -> MonotonicTime.Span { pace(of: replica).roundTrip * 2 }

    /// The first entry that a new leader sends to a follower. The usual guess is that the follower lacks nothing, and
    /// costs a round trip if it is wrong. So over a slow link, the leader begins with what the follower may lack.
    func firstEntry(for replica: ReplicaID) -> LogIndex {
        let pace = pace(of: replica)
        guard pace.roundTrip >= Self.quickPace, let theirs = pace.lastIndex else { return log.lastIndex.next }
        return min(max(theirs, commit), log.lastIndex).next
    }

    /// Whether a follower has replied within the shortest election timeout.
    func isResponsive(_ follower: FollowerProgress) -> Bool {
        now - follower.lastHeard < Limits.electionTimeoutMinimum + delay(of: follower.replica)
    }

    /// How much longer than usual this replica waits for the next step of an election: twice what its fastest quorum
    /// needs for a round trip and a sync. A write that waits makes this grow faster than time passes. So no election is
    /// given up while the only quorum still writes a vote.
    ///
    /// A follower may not reach the voters that the candidate waits for. So it goes by the recent syncs of its own
    /// quorum too, and does not end that election for one that would be just as slow.
    var electionDelay: MonotonicTime.Span {
        let most = role == .follower ? Limits.longestExpectedSync : .zero
        let others = fastestQuorum { $0.roundTrip + max($0.syncAge, min($0.longestSync, most)) }
        guard let others else { return .zero }
        let pace = max(others, syncAge)
        return pace < Self.quickPace ? .zero : pace * 2
    }

    /// Whether the election in which this replica takes part may still succeed, although its deadline has passed.
    mutating func awaitsSlowElection() -> Bool {
        let delay = electionDelay
        let roundTrip = fastestQuorum(by: \.roundTrip) ?? .zero
        // A pre-vote waits for no disk.
        if role == .preCandidate { return delay > .zero && now < electionDeadline + roundTrip }
        if now < electionDeadline + delay {
            if delay >= (roundTrip + Self.quickPace) * 2 { awaitedSyncAt = now }
            return true
        }
        // A sync may end at any moment. The vote that has waited for it must then still arrive, and take effect.
        return awaitedSyncAt.map { now < $0 + Limits.electionTimeoutMinimum + roundTrip } ?? false
    }

    /// The least time that is enough for the other voters of some quorum; `nil` if too few are connected and may vote.
    package func fastestQuorum(by time: (PeerPace) -> MonotonicTime.Span) -> MonotonicTime.Span? {
        Quorum.fastest(in: memberships.current) { voter in
            voter == me ? .zero : paces.first { $0.node == voter.node && $0.mayVote }.map(time)
        }
    }

    // MARK: - Full links

    /// Sets how many bytes of entries one call may send to the follower on a node. With any room at all, one entry of
    /// any size passes. Votes and heartbeats are not held back.
    ///
    /// - Returns: whether entries wait for room there. `sendEntries` sends them.
    @discardableResult
    package mutating func setRoom(_ bytes: Int, for node: NodeID) -> Bool {
        var isHeldBack = false
        for position in followers.indices where followers[position].replica.node == node {
            followers[position].room = bytes
            if followers[position].isHeldBack { isHeldBack = true }
        }
        return isHeldBack
    }

    /// Sends the follower on a node the entries that have waited for room.
    package mutating func sendEntries(to node: NodeID, room: Int, _ effects: inout [RaftEffect]) {
        for position in followers.indices where followers[position].replica.node == node {
            followers[position].room = room
            if followers[position].isHeldBack { sendAppends(position, &effects) }
        }
    }

    /// The last entry that this leader has sent to enough voters for a commit.
    package var sentToQuorum: LogIndex {
        Quorum.reached(by: memberships.current) { voter in
            voter == me ? log.lastIndex : follower(voter).map { followers[$0].next.previous } ?? .zero
        } ?? .zero
    }
}
