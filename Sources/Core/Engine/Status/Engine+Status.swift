import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanWire

/// Reports the state of this node and of every group.
extension Engine {
    static let learning = NodeStatus.NotVoting(
        "it is a learner, and is catching up", do: "wait until it has all entries")

    /// Why this node's replica of a shard is not voting: the others cannot rely on it for their quorum. `nil` = it
    /// votes, or this node has no replica of the shard.
    package func notVoting(_ shard: ShardID) -> NodeStatus.NotVoting? {
        let anew = Replicas.newDisk(for: me.node)
        if replicas.wants(shard), placement.barred.contains(shard) {
            return NodeStatus.NotVoting("its disk knows entries that the shard has lost", do: anew)
        }
        guard let group = replicas.groups[shard], !group.isLeftOver, !context.map.isDown(shard) else { return nil }
        let fence = group.raft.fence
        if let contradiction = replicas.contradiction(in: group) { return contradiction }
        if links.peers.count(where: \.hasOtherTopology) * 2 > links.peers.count {
            return NodeStatus.NotVoting(
                "most nodes are from another bootstrap of the cluster", do: anew)
        }
        if group.raft.awaitsRecovery, links.leaders[shard] == nil {
            return NodeStatus.NotVoting(
                "the shard's recovery is not finished", do: "repeat 'admin recover' or 'admin restore'")
        }
        let awaited = group.raft.awaitedForBootstrap
        if !awaited.isEmpty {
            let nodes = Set(awaited.map(\.node)).sorted().map(\.description).joined(separator: ", ")
            return NodeStatus.NotVoting(
                "its disk is new, and the shard needs node \(nodes) to bootstrap",
                do: "start it; if there was data, and its disks are lost: suanpan admin recover")
        }
        if links.peers.flatMap({ $0.report?[shard]?.voters ?? [] }).contains(where: { $0.node == me.node && $0 > me }) {
            return NodeStatus.NotVoting("another disk has replaced this one", do: anew)
        }
        if group.part == .learner { return Self.learning }
        if group.lacksState {
            return NodeStatus.NotVoting("its checkpoints are damaged", do: "wait until the leader has sent a snapshot")
        }
        let damaged = replicas.damagedEntries(group)
        if damaged > 0 {
            return NodeStatus.NotVoting(
                "\(damaged) entries of its log are damaged", do: "wait until other nodes have sent them")
        }
        if replicas.isDiskFull {
            return NodeStatus.NotVoting("its disk is full", do: "free space on node \(me.node)", stores: true)
        }
        if group.stuckSince != nil {
            return NodeStatus.NotVoting(
                "it cannot read its log back", do: "check the disk of node \(me.node)", stores: true)
        }
        if replicas.isOldImage, fence.contains(.noVote) {
            return NodeStatus.NotVoting(
                "its disk is an old image", do: "wait for a leader; without a quorum: suanpan admin recover")
        }
        // `leaderlessSince` is up to a second old: the shard may have a leader since then.
        if !group.raft.leaderIsLive, let since = group.leaderlessSince, now - since >= LeaderWatch.patience {
            // Recovering replicas may be the reason: they elect nobody.
            let advice =
                fence.contains(.noVote)
                ? "start the other nodes; without a quorum: suanpan admin recover"
                : "start the other nodes, or repair the network"
            return NodeStatus.NotVoting("it has no leader", do: advice)
        }
        if fence.contains(.noVote) {
            return NodeStatus.NotVoting("the end of its log may be lost", do: "wait until a leader has recovered it")
        }
        return nil
    }

    /// The peers that have another history than this node, or that run on two machines.
    package var splits: [NodeStatus.Split] {
        links.peers.compactMap { $0.processes.split(of: $0.node, from: context.map.lineage, now: now) }
    }

    /// The current state hashes of all groups, to compare replicas. O(state).
    package func stateHashes() -> [StateHash] { replicas.groups.all.filter { !$0.lacksState }.map(\.stateHash) }

    /// The running hash of a clearing shard's ledger, after the last applied entry.
    package func runningHash(of shard: ShardID) -> UInt64? {
        replicas.groups[shard].flatMap { $0.lacksState ? nil : $0.clearing?.ledger.runningHash }
    }

    /// Number of records that this node's leaders have accepted and not applied yet.
    package var queuedRecords: Int { payments.queuedRecords }

    /// For each shard, the number of entries that the retained days need and that this node's log lacks. Contains only
    /// shards that lack entries.
    package var missingEntries: [(shard: ShardID, entries: Int)] {
        replicas.groups.clearing.map { ($0.shard, Int(placement.report(of: $0.group).missingEntries)) }.filter {
            $0.1 > 0
        }
    }

    /// The damaged replicas: how many entries cannot be read, and whether the state is lost.
    package var repairs: [(shard: ShardID, entries: Int, lacksState: Bool)] {
        replicas.groups.all.map { (shard: $0.shard, entries: replicas.damagedEntries($0), lacksState: $0.lacksState) }
            .filter { $0.entries > 0 || $0.lacksState }
    }

    /// The failover time of a shard that this node has taken over: from the previous leader's last message, until this
    /// node was ready. `nil` = there was no previous leader, or this node does not lead.
    package func failoverTime(of shard: ShardID) -> MonotonicTime.Span? {
        replicas.groups[shard].flatMap { $0.isReady ? $0.failoverTime : nil }
    }

    /// How far a shard is committed; `nil` unless this node is its ready leader.
    package func position(of shard: ShardID) -> Witness.Position? {
        replicas.groups[shard].flatMap { $0.isReady ? Witness.Position($0.appliedEnd) : nil }
    }

    /// Whether this node leads the shard, awaits the date, and lacks entries that the backup has.
    package func isBehindBackup(_ shard: ShardID) -> Bool {
        guard let group = replicas.groups[shard], group.isReady, group.awaitsDate(in: context) else { return false }
        return group.backupEnd.index > group.applied || group.backupEnd.ledgerTime > group.lastLedgerTime
    }

    /// The time that this node would give to an entry.
    package var clock: WallTime { context.wall }

    /// The last transfer of a shard's leadership that this node has begun since it started.
    package func handOver(of shard: ShardID) -> NodeStatus.HandOver? { replicas.groups[shard]?.handOver }

    /// By how many microseconds this node's wall clock is ahead of the median of its voters' clocks. If the shards that
    /// this node leads give different results, the result that is furthest from 0 counts. `nil` = this node leads no
    /// shard, or does not know the clocks yet.
    package var clockOffsetMicros: Int64? {
        replicas.groups.all.compactMap { $0.raft.clockSkewMicros }.max { $0.magnitude < $1.magnitude }
    }

    /// The version of the last entry that this node's replica has applied; `nil` = it has no replica.
    package func clusterVersion(of shard: ShardID) -> ClusterVersion? { replicas.groups[shard]?.ledger.clusterVersion }

    /// The round-trip time to each connected node, as far as it is known.
    package var roundTrips: [(node: NodeID, span: MonotonicTime.Span)] {
        links.peers.filter(\.isConnected).compactMap { peer in peer.roundTrip.span.map { (node: peer.node, span: $0) } }
    }

    /// The nodes whose links to this node lag far more than its other links.
    package var slowPeers: [NodeID] { links.peers.filter(\.quality.isSlow).map(\.node) }

    /// Why this node leaves its clients to others; `nil` = it serves them.
    package var clientTrouble: NodeStatus.ClientTrouble? {
        if links.clientReach.isUnreached { return .cutOff }
        guard links.clientReach.hasRetreated(now: now) else { return nil }
        return links.clientReach.lag.lasting > Lag.harmless ? .slow : .wasSlow
    }

    /// How long the writes of the log wait, if the disk has been slow for a second or more; otherwise `nil`.
    package var slowSync: MonotonicTime.Span? {
        let wait = replicas.persists.syncTime(now: now)
        return min(wait, replicas.persists.lag.lasting) > Lag.harmless ? wait : nil
    }

    /// Replies with the description of the cluster. All requests in the same loop iteration get the same bytes, because
    /// it takes long to write them.
    func describeCluster(to reply: ReplyAddress) {
        guard let connection = links.connections[reply.connection] else { return }
        if clusterDescription.iteration != context.iteration {
            var writer = WireWriter()
            clusterReply().encode(into: &writer)
            clusterDescription = (context.iteration, writer.bytes)
        }
        clusterDescription.body.withUnsafeBytes { body in
            connection.output.write { $0.frame(ClusterReply.frameType, request: reply.request) { $0.raw(body) } }
        }
        links.markDirty(connection)
    }

    private func clusterReply() -> ClusterReply {
        var map = context.map
        // Operators may have changed the calendar since the cluster was created.
        let newest = replicas.groups.all.max { $0.ledger.directoryVersion < $1.ledger.directoryVersion }
        map.topology.calendar = newest?.ledger.calendar ?? map.topology.calendar
        return ClusterReply(replica: me, map: map, groups: groupStatuses())
    }

    /// The state of every group as this node knows it. Used for the `cluster` message and for `/status`.
    package func groupStatuses() -> [GroupStatus] {
        context.configuration.topology.placements.map { placement in
            let known = links.leaders[placement.shard]
            guard let group = replicas.groups[placement.shard], !group.isLeftOver else {
                return GroupStatus(
                    shard: placement.shard, part: .none, leader: known?.node, term: known?.term ?? .zero,
                    commit: .zero, applied: .zero, replicas: [])
            }
            let membership = group.raft.membership
            let followers = group.raft.followerStatus
            let match = { (replica: ReplicaID) in
                replica == self.me ? group.raft.lastIndex : followers.first { $0.replica == replica }?.match ?? .zero
            }
            let ledger = group.clearing?.ledger
            return GroupStatus(
                shard: placement.shard, part: group.part,
                leader: group.raft.leader?.node ?? known?.node, term: group.raft.term, commit: group.commit,
                applied: group.applied, lastIndex: group.raft.lastIndex, lastTerm: group.raft.lastTerm,
                ledgerTime: group.lastLedgerTime, directoryVersion: group.ledger.directoryVersion,
                openDays: ledger.flatMap { $0.openDays.first }.map { $0...(ledger?.openDays.last ?? $0) },
                replicas: membership.voters.map { ReplicaStatus(replica: $0, part: .voter, match: match($0)) }
                    + membership.learners.map { ReplicaStatus(replica: $0, part: .learner, match: match($0)) })
        }
    }

    /// How full each shared limit of the engine is, from 0 to 1. The names are those of docs/reference/files.md.
    /// O(shards × accounts), so too slow for every loop iteration.
    package var limitFills: [(name: String, fill: Double)] {
        [
            ("shard_queue", replicas.groups.clearing.map(\.queue.fill).max() ?? 0),
            ("query_ids", payments.queries.ids.fill),
            ("repeated_payments", payments.duplicateCheck.repeats.fill),
            ("disk_reads", Double(payments.duplicateCheck.readCount) / Double(Limits.originalReads)),
            ("audiences", payments.subscriptions.audiences.shares.fill),
            (
                "directory_commands",
                Double(payments.directoryLeader?.openCommands ?? 0) / Double(Limits.directoryCommands)
            ),
        ]
    }

    /// By how many seconds the wall clock is ahead of the time that this node uses. 0 while the node follows the wall
    /// clock.
    package var clockJumpSeconds: Int { Int(context.clock.jumpMicros / 1_000_000) }

    /// Number of subscriptions of this node, each to one shard.
    package var subscriptionCount: Int { replicas.groups.clearing.reduce(0) { $0 + $1.feeds.count } }

    /// The shared slots that clients have taken.
    package var clientCount: Int { links.clientLimits.used }

    /// Number of ordinals whose sorted runs this node's replica of a shard lacks or has found damaged. 0 = it has all
    /// runs.
    package func missingRunRecords(of shard: ShardID) -> UInt64 {
        replicas.groups[shard]?.clearing?.missingRunRecords ?? 0
    }

    /// How far a shard is with its windows; `nil` for the directory, and without a replica on this node. O(shards).
    package func windowStatus(of shard: ShardID) -> NodeStatus.Windows? {
        guard let clearing = replicas.groups[shard]?.clearing else { return nil }
        let ledger = clearing.ledger
        var status = NodeStatus.Windows(
            ledger.windowState, closed: ledger.closedThrough, waitsFor: ledger.awaitedShards,
            halted: payments.stoppedCredits(of: clearing))
        let streams: [OutgoingCreditStream] = ledger.outgoing
        status.unconfirmedFrom = streams.indices.lazy.filter { !streams[$0].unconfirmed.isEmpty }
            .map { streams[$0].unconfirmed[0].sourceIndex.rawValue }.min()
        return status
    }

    // MARK: Values that an owner documents

    package var me: ReplicaID { context.me }
    package var map: ClusterMap { context.map }
    /// The number of `map`, without a copy of the map.
    package var mapNumber: UInt64 { context.map.number }
    package var metrics: EngineMetrics { context.metrics }
    package var distributions: EngineDistributions { context.distributions }
    package var scrubber: Scrubber { replicas.scrubber }
    package var freeBytes: UInt64? { replicas.freeBytes }
    package var forks: [ClusterMap.Fork] { replicas.forks }
    package var backup: NodeStatus.Backup? { stateTransfer.backupSource.status }
    package var windows: WindowState { payments.windows }
    package func blockers(of shard: ShardID) -> [Blocker] { payments.blockers(of: shard) }
    package func isStalled(_ shard: ShardID) -> Bool { payments.isStalled(shard) }
    package var census: Census { placement.census }
    package var isDropped: Bool { placement.isDropped }

    /// The memory that the process may still take. The node sets it about once a second.
    package var freeMemoryBytes: UInt64? {
        get { placement.freeMemoryBytes }
        set { placement.freeMemoryBytes = newValue }
    }
}
