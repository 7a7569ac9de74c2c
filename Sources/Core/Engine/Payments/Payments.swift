import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Serves the clients of a node: admits payments, proposes them, replies and notifies, and answers queries. It has a
/// leader object for each group that this node leads. It calls only `Replicas` and `Links`.
final class Payments: NodePart {
    let context: NodeContext
    let links: Links
    let replicas: Replicas

    /// The ready leaders of shards that clear payments, in shard order.
    private(set) var shardLeaders: [ShardLeader] = []
    private var leaderByShard: [ShardLeader?]
    private(set) var directoryLeader: DirectoryLeader?
    let router: CreditRouter
    /// Key for the hashes that link credit batches to each other.
    let hashKey: SipHash
    let batching: Batching = Batching()
    /// Whether `tick` was called in this loop iteration.
    private var isTick = false
    let windowWatch: WindowWatch

    // Each of these four uses only the one before it.
    let pageReads: PageReads
    let duplicateCheck: DuplicateCheck
    let queries: Queries
    let subscriptions: Subscriptions

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas) {
        self.context = context
        self.links = links
        self.replicas = replicas
        leaderByShard = Array(repeating: nil, count: replicas.groups.shardCount)
        router = CreditRouter(context, links, replicas)
        hashKey = SipHash(cluster: context.configuration.topology.cluster)
        windowWatch = WindowWatch(context, replicas)
        pageReads = PageReads(context, links)
        duplicateCheck = DuplicateCheck(context, links, replicas, pageReads)
        queries = Queries(context, links, replicas, duplicateCheck)
        subscriptions = Subscriptions(context, links, replicas, queries)
    }

    /// The newest settlement windows that this node has heard of. See `learn`.
    var windows: WindowState { router.windows }

    /// Number of records that this node's leaders have accepted and not applied yet.
    var queuedRecords: Int { shardLeaders.reduce(0) { $0 + $1.queuedRecords } }

    // MARK: The steps of a loop iteration

    /// Replies to the requests of an entry that was just applied, and collects its notifications.
    func entryApplied(_ applied: AppliedEntry, of group: Group) {
        if case .data = applied.entry.kind {
            switch group.machine {
            case .clearing(let shard): publishDecisions(in: applied, of: shard, isLeader: group.isLeader)
            case .directory(let replica):
                directoryLeader?.reply(to: applied.entry)
                learn(replica.ledger.windows)
            }
        }
        if applied.makesReady { beginLeadership(of: group) }
    }

    private func publishDecisions(in applied: AppliedEntry, of shard: ClearingShard, isLeader: Bool) {
        learn(shard.ledger.windowState)
        if !shard.feeds.isEmpty { subscriptions.decided(applied.entry, by: shard) }
        guard isLeader else { return }
        shard.availability.count(shard.decisions, now: now)
        for correction in shard.ledger.corrections { report(correction, of: shard.shard) }
        guard let leader = leader(of: shard.shard) else { return }
        reply(to: leader.takeRequests(of: applied), of: applied.entry, by: leader)
    }

    private func report(_ correction: CreditCorrection, of shard: ShardID) {
        context.emit(
            .creditsCorrected, of: shard,
            [
                "source": "\(correction.source)", "participants": "\(correction.participants)",
                "added_minor_units": "\(correction.added)", "removed_minor_units": "\(correction.taken)",
            ])
    }

    /// Proposes the entries that are due. At the end of a round, the leaders send their credits first.
    func propose() {
        directoryLeader?.logQueuedChanges()
        let endsRound = batching.endsRound(
            now: now, isTick: isTick, records: context.metrics.submittedRecords, undecided: queuedRecords)
        if endsRound {
            for leader in shardLeaders where !leader.isQuiet { leader.sendCredits() }
            deliverLoopback()
        }
        for leader in shardLeaders where !leader.isQuiet { leader.proposeIfDue(endsRound: endsRound) }
        // After the proposals, because a new entry carries the commit index too.
        if isTick, endsRound { replicas.broadcastCommits() }
        isTick = false
    }

    // MARK: Time

    func tick() {
        isTick = true
        directoryLeader?.tick()
        let newest = replicas.newestDirectory
        for leader in shardLeaders { leader.tick(newest: newest) }
        pageReads.tick()
        queries.tick()
        subscriptions.tick()
    }

    /// Runs at every heartbeat.
    func heartbeat() {
        subscriptions.watch()
        watchDelays()
    }

    /// Runs once a second.
    func watch() {
        duplicateCheck.watch()
        windowWatch.watch(shardLeaders)
    }

    // MARK: Leaders and replicas

    /// `nil` unless this node is the ready leader of a shard that clears payments.
    func leader(of shard: ShardID) -> ShardLeader? {
        guard Int(shard.rawValue) < leaderByShard.count, let leader = leaderByShard[Int(shard.rawValue)] else {
            return nil
        }
        return leader.isReady ? leader : nil
    }

    private func beginLeadership(of group: Group) {
        let slot = Int(group.shard.rawValue)
        switch group.machine {
        case .clearing(let shard):
            precondition(leaderByShard[slot] == nil, "the last leadership of \(group.shard) has not ended")
            var leaders: [ShardLeader?] = leaderByShard
            leaders[slot] = ShardLeader(of: shard, context, links, replicas, router)
            leaderByShard = leaders
            shardLeaders = leaderByShard.compactMap { $0 }
        case .directory(let replica): directoryLeader = DirectoryLeader(of: replica, context, links, replicas)
        }
    }

    /// Refuses all requests that a leader holds, so that the clients retry at the next leader.
    func endLeadership(of group: Group) {
        if group.shard.isDirectory { directoryLeader.take()?.refuseAll() }
        let leader: ShardLeader? = leaderByShard[Int(group.shard.rawValue)]
        leaderByShard = leaderByShard.map { $0 === leader ? nil : $0 }
        leader?.refuseAll()
        shardLeaders = leaderByShard.compactMap { $0 }
        queries.failAll(group)
    }

    /// A replica has got its ledger from a checkpoint or a snapshot.
    func ledgerReplaced(in group: Group) {
        learn(group.ledger.windowState)
        if let shard = group.clearing { subscriptions.fallBehind(shard) }
    }

    /// Sends away the subscribers of a replica that is to be removed. Returns whether no read uses the replica any
    /// more.
    func leave(_ shard: ClearingShard) -> Bool {
        for feed in shard.feeds.all { subscriptions.leave(feed, "this replica was removed: try another one") }
        return shard.searches == 0 && subscriptions.past?.shard !== shard && subscriptions.reading !== shard
    }

    /// Credits that were sent over the peer's previous connection may be lost.
    func connected(to peer: Peer) {
        for shard in links.leaders.shards(ledBy: peer.node) { resendCredits(toShard: shard) }
    }
}
