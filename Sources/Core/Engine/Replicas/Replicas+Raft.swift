import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Connects Raft with the log, the network and the state machines.
extension Replicas {
    /// Calls the Raft replica of a group, and then carries out the effects that the replica returns.
    @discardableResult @inline(__always)
    func raft<Result>(of group: Group, _ call: (inout RaftReplica, inout [RaftEffect]) -> Result) -> Result {
        var effects: [RaftEffect] = exchange(&spareEffects, with: [])
        let result = group.callRaft { call(&$0, &effects) }
        if !effects.isEmpty { handle(&effects, of: group) }
        spareEffects = effects
        return result
    }

    /// Moves each effect out of the array. A loop over the array would copy it.
    private func handle(_ effects: inout [RaftEffect], of group: Group) {
        effects.withUnsafeMutableBufferPointer { $0.reverse() }
        while let effect = effects.popLast() { handle(effect, of: group) }
    }

    private func handle(_ effect: RaftEffect, of group: Group) {
        switch effect {
        case .persistEntries(let entries, let sequence):
            persists.add(sequence, of: group, at: log.append(entries, shard: group.shard), now: now)
        case .persistTruncate(let from, let term, let sequence):
            let logSequence = log.appendTruncate(shard: group.shard, from: from, term: term)
            persists.add(sequence, of: group, at: logSequence, now: now)
        case .persistHardState(let state, let sequence):
            if state.isRecovering != log.hardState(of: group.shard).isRecovering { reportFence(state, of: group) }
            persists.add(sequence, of: group, at: log.appendHardState(state, shard: group.shard), now: now)
        case .send(let message): if group.comparison.trusts(message.to.node) { send(message) }
        case .committed(let index): group.commit = max(group.commit, index)
        case .becameLeader(let term):
            group.leaderSince = now
            group.trialEndsAt = now
            for peer in links.peers { group.raft.setRoom(peer.room, for: peer.node) }
            links.leaders.learn(me.node, leads: group.shard, in: term)
            context.emit(.leader, of: group.shard, ["term": "\(term)", "reason": group.raft.cause.rawValue])
            raise(.nodeHeartbeatDue)
        case .becameFollower(let term, let leader):
            if group.leaderSince != nil {
                group.leaderSince = nil
                group.readyTerm = nil
                raise(.lostLeadership(group))
                context.emit(
                    .leadershipLost, of: group.shard, ["term": "\(term)", "reason": group.raft.cause.rawValue])
            }
            guard let leader else { return }
            links.leaders.learn(leader.node, leads: group.shard, in: term)
            refusePostponed(group)
        case .readReady(let token, let index): raise(.readConfirmed(group, token: token, index))
        case .readFailed(let token): raise(.readRefused(group, token: token))
        case .loadEntries(let learner, let from, let maxBytes) where mayTakeTime(learner, in: group):
            learnerReads.append((group, learner, from, maxBytes))
            readForLearners()
        case .loadEntries(let follower, let from, let maxBytes): load(for: follower, of: group, from: from, maxBytes)
        case .needsSnapshot(let follower): raise(.needsSnapshot(group, follower: follower))
        case .quarantined(let replica): context.emit(.replicaQuarantined, of: group.shard, ["replica": "\(replica)"])
        case .cameBackEmpty(let replica):
            context.emit(
                .replicaCameBackEmpty, of: group.shard,
                [
                    "replica": "\(replica)",
                    "action": "where no quorum is left that has the data: suanpan admin recover",
                ])
        case .halted(let reason): context.emit(.replicaHalted, of: group.shard, ["reason": "\(reason)"])
        case .membershipCommitted(let membership):
            context.emit(.membership, of: group.shard, ["members": "\(membership)"])
            if group.isLeader { raise(.membershipCommitted) }
        }
    }

    private func send(_ message: RaftMessage) {
        guard let peer = links.peer(message.to.node) else { return }
        peer.add(message)
        guard case .append = message.body, peer.room <= 0 else { return }
        for group in groups.all { group.raft.setRoom(0, for: peer.node) }
    }

    private func reportFence(_ state: HardState, of group: Group) {
        // In a new group, every replica is recovering until the bootstrap ends. This is normal, so the event is not
        // important.
        let severity = group.raft.lastIndex == .zero ? EngineEvent.Severity.debug : .notice
        let fence: Fence = state.isRecovering ? .noVote : []
        context.emit(.fence, of: group.shard, ["fence": "\(fence)"], severity: severity)
    }

    /// The log is durable up to `logSequence`. Notifies each group's Raft replica which of its writes are durable, with
    /// one call for each group.
    func durable(through logSequence: LogSequence) {
        persists.release(through: logSequence, now: now)
        for group in groups.all {
            guard let sequence = group.persisted else { continue }
            group.persisted = nil
            raft(of: group) { $0.persisted(through: sequence, now: now, &$1) }
        }
    }

    func propose(_ payload: Slab, in group: Group) -> Proposal { raft(of: group) { $0.propose(payload, &$1) } }

    // MARK: Inputs

    /// Takes the Raft messages of one frame.
    func step(_ reader: inout WireReader, from replica: ReplicaID) throws(WireError) {
        while reader.left > 0 {
            let message = try RaftMessage.decode(&reader)
            guard message.from == replica, let group = groups[message.group],
                group.comparison.trusts(replica.node)
            else { continue }
            raft(of: group) { $0.step(message, now: now, wall: wall, &$1) }
        }
    }

    func tick() {
        let stall: OwnStall = context.stall
        for peer in links.peers where peer.fallsSilent(stall, now: now) { suspect(peer) }
        for peer in links.peers where peer.isConnected { shareRoom(of: peer) }
        let (syncAge, hasStalledDisk) = (persists.age(now: now), persists.hasStalled(now: now))
        for group in groups.all {
            retryRead(of: group)
            raft(of: group) {
                $0.syncAge = syncAge
                $0.hasStalledDisk = hasStalledDisk
                $0.suspectAfter = stall.suspectAfter
                $0.tick(now: now, wall: wall, &$1)
            }
            if group.postponed.isDue(now) { refusePostponed(group) }
        }
    }

    /// Lets this node's leaders send what has waited for room on a link. They take turns.
    func shareRoom(of peer: Peer) {
        peer.measureOutflow(now: now)
        let first = peer.nextSender
        var room = peer.room
        for step in groups.all.indices {
            let position = (first + step) % groups.all.count
            let group: Group = groups.all[position]
            guard group.isLeader else { continue }
            // With only what is left, a group with small entries would send far less in its turn than the others.
            let share = room > 0 ? max(room, peer.outflow.limit / 2) : 0
            guard group.raft.setRoom(share, for: peer.node) else { continue }
            raft(of: group) { $0.sendEntries(to: peer.node, room: share, &$1) }
            let left = peer.room
            if left < room { peer.nextSender = position + 1 }
            room = left
        }
    }

    /// Only a write shows how slow a disk is. So an idle node writes once a second if its disk was slow, or if a shard
    /// is about to return to it.
    func probeDisk() {
        let isInDoubt =
            persists.longest.wait > Lag.harmless
            || groups.all.contains { $0.standing.handicaps == Handicaps(.probation) }
        guard persists.isEmpty, isInDoubt, !isDiskFull, let group = groups.all.first(where: { $0.raft.halted == nil })
        else { return }
        raft(of: group) { $0.rewriteHardState(&$1) }
    }

    /// Measures this node's disk, and tells each replica how slow its peers are. Runs at every heartbeat.
    func measurePaces() {
        if context.maySuspect { persists.lag.add(persists.age(now: now), now: now) }
        let paces = links.peers.compactMap { peer in
            peer.heartbeat.map {
                PeerPace(node: peer.node, roundTrip: peer.delay, syncAge: $0.syncAge, longestSync: $0.longestSync)
            }
        }
        for group in groups.all {
            group.raft.paces.removeAll(keepingCapacity: true)
            for other in group.comparison.others where group.comparison.trusts(other.node) {
                guard var pace = paces.first(where: { $0.node == other.node }) else { continue }
                pace.mayVote = other.summary.mayVote
                pace.lastIndex = max(other.summary.last.index, other.summary.committed.index)
                group.raft.paces.append(pace)
            }
            guard group.isLeader else { continue }
            // Before its first round trip, a link knows only the longest usual one.
            let distance: MonotonicTime.Span? = group.callRaft { raft in
                raft.fastestQuorum { min(links.peer($0.node)?.quality.shortest ?? .zero, $0.roundTrip) }
            }
            group.quorumRoundTrip = UInt16(clamping: Int(distance?.milliseconds ?? 0))
        }
    }

    /// If a node falls silent, its shards look for other leaders, as if its connection had ended. Nothing happens if it
    /// was only stalled for a moment: the other replicas agree only if they miss the leader too.
    private func suspect(_ peer: Peer) {
        links.warnClients(of: peer)
        let led = groups.all.filter { $0.raft.leader?.node == peer.node }
        guard !led.isEmpty else { return }
        let timeout = Int(peer.silence.timeout.milliseconds)
        context.emit(.peerSilent, ["peer": "\(peer.node)", "milliseconds": "\(timeout)", "shards": "\(led.count)"])
        for group in led { raft(of: group) { $0.peerLost(peer.node, now: now, &$1) } }
    }

    /// If a peer used this connection, the replicas forget the peer. Without a goodbye, they take it for failed.
    func connectionEnded(_ connection: Connection) {
        guard let peer = links.detachPeer(from: connection) else { return }
        compareReplicas(with: peer)
        guard !connection.saidGoodbye else { return }
        for group in groups.all { raft(of: group) { $0.peerLost(peer.node, now: now, &$1) } }
    }

    /// Tells the followers of this node's leaders what is committed, if no entry has told them.
    func broadcastCommits() {
        for group in groups.all where group.isLeader { raft(of: group) { $0.broadcastCommit(&$1) } }
    }

    // MARK: Old entries for followers

    /// Whether a follower is a learner of a shard that has all its voters. Otherwise the shard needs it soon.
    func mayTakeTime(_ follower: ReplicaID, in group: Group) -> Bool {
        let members = group.raft.membership
        return members.isLearner(follower) && members.voters.count >= group.wanted.count
            && members.voters.allSatisfy { $0 == me || links.peer($0.node)?.replica == $0 }
    }

    /// Begins the waiting reads that the copy rate allows now.
    func readForLearners() {
        while now >= learnerBudget.due, let (group, learner, from, maxBytes) = learnerReads.popFirst() {
            if group.isLeader { load(for: learner, of: group, from: from, maxBytes) }
        }
    }

    private func load(for follower: ReplicaID, of group: Group, from: LogIndex, _ maxBytes: Int) {
        readLog(group.shard, from: from, maxBytes: maxBytes) { [unowned self] entries, _ in
            guard groups.contains(group) else { return }
            if mayTakeTime(follower, in: group) {
                learnerBudget.spend(entries.reduce(0) { $0 + $1.payload.count }, rate: copyRate, now: now)
            }
            raft(of: group) { $0.entriesLoaded(for: follower, entries, now: now, &$1) }
        }
    }
}
