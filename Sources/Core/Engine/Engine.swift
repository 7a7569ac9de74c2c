import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// All replicas of one node. One event loop calls the engine. The engine itself never reads a clock, socket or file:
/// bytes, times and finished disk operations come in as arguments, and the work for others goes out as effects.
///
/// The state belongs to five owners. Each calls only those below it, and answers upwards with values. The engine only
/// hands frames, times and those values to their owner (docs/internals/architecture.md#the-engine).
///
/// ```
///   Placement       the cluster map, moves of replicas, transfers of leadership
///   StateTransfer   snapshots, repairs, old entries and sorted runs, backups
///   Payments        admission, leaders, credits, replies, queries, subscriptions
///   Replicas        Raft groups, ledgers, the log, sorted runs, checkpoints
///   Links           connections, peers, who leads which shard
/// ```
/// In each iteration of the event loop, the node passes on everything that has arrived, calls `endIteration`, and then
/// carries out the `effects`. Nothing here waits. Each payment costs only a check, one copy, its decision and its
/// reply.
package final class Engine: NodePart {
    let context: NodeContext
    let links: Links
    let replicas: Replicas
    let payments: Payments
    let stateTransfer: StateTransfer
    let placement: Placement
    let heartbeats: NodeHeartbeats
    /// When the owners last did the work that is due once a second.
    private var watchedAt = MonotonicTime(0)
    /// The last reply to a `cluster` request, and the loop iteration in which it was written.
    var clusterDescription: (iteration: UInt64, body: [UInt8]) = (0, [])
    /// Empty outside of `received`. It is kept for its memory.
    var singleSubmits: SingleSubmits

    package init(configuration: EngineConfiguration, now: MonotonicTime, wall: WallTime) {
        Limits.check()
        context = NodeContext(configuration: configuration, now: now, wall: wall)
        links = Links(context)
        replicas = Replicas(context, links)
        payments = Payments(context, links, replicas)
        stateTransfer = StateTransfer(context, links, replicas)
        placement = Placement(context, links, replicas, payments, stateTransfer)
        heartbeats = NodeHeartbeats(context, links, replicas, payments)
        singleSubmits = SingleSubmits(shardCount: replicas.groups.shardCount)
    }

    // MARK: A loop iteration

    /// Ends an iteration of the event loop: apply, reply, propose, send, flush. Afterwards the node carries out the
    /// effects.
    package func endIteration(now: MonotonicTime, wall: WallTime) {
        observe(now, wall)
        context.iteration += 1
        guard context.isServing else { return }
        for peer in links.peers where peer.room <= 0 { replicas.shareRoom(of: peer) }
        drainLog()
        for group in replicas.groups.all where group.applied < group.commit {
            payments.batching.noteWork(now)
            applyAndReply(group)
            dispatchEvents()
        }
        payments.propose()
        drainLog()
        stateTransfer.continueInstalls()
        replicas.continueWrites()
        links.flushPeers()
        // Payments wait for other nodes, so subscribers come after them.
        payments.subscriptions.sendNotifications()
        replicas.flushLog()
    }

    /// Goes entry by entry, because a replica keeps only the decisions of its last entry.
    private func applyAndReply(_ group: Group, loaded: [RaftEntry] = []) {
        var turn = ApplyTurn(group: group, loaded: loaded[...])
        var hasDirectoryChanged = false
        while let applied = replicas.applyNext(&turn) {
            payments.entryApplied(applied, of: group)
            if applied.makesReady { placement.hurryMoves() }
            guard group.shard.isDirectory else { continue }
            placement.directoryApplied(applied)
            if applied.entry.kind == .data { hasDirectoryChanged = true }
        }
        // A start may apply thousands of entries. A heartbeat for each of them would fill a narrow link for minutes.
        if hasDirectoryChanged { heartbeats.broadcast() }
        payments.queries.serve(group)
    }

    /// A disk operation has finished.
    package func completed(_ completion: DiskCompletion, now: MonotonicTime) {
        context.advance(to: now)
        // After an internal error, the process ends at the end of this loop iteration. Until then the engine does
        // nothing more.
        guard phase != .failed else { return }
        if !placement.files.complete(completion) { replicas.complete(completion) }
        drainLog()
    }

    /// The work that has been collected since the last call of `takeEffects`.
    package var effects: EngineEffects { context.effects }

    /// Returns the effects that were collected since the last call.
    package func takeEffects() -> EngineEffects {
        var taken = EngineEffects()
        takeEffects(into: &taken)
        return taken
    }

    /// Replaces effects that were carried out by the new ones. The next effects use the memory of the old ones.
    package func takeEffects(into taken: inout EngineEffects) {
        taken.clear()
        swap(&taken, &context.effects)
        replicas.runs.drain(to: &taken.disk)
        placement.files.drain(to: &taken.disk)
    }

    // MARK: Time

    /// Handles timeouts. Call this function every `tickInterval`, after the sockets of the loop iteration have been
    /// read. The engine detects failed peers from the messages that it has read. So if the event loop was blocked,
    /// healthy peers do not look silent.
    ///
    /// - Parameter hasReadSockets: if false, the engine suspects no peer. It only does what is due.
    package func tick(now: MonotonicTime, wall: WallTime, hasReadSockets: Bool = true) {
        observe(now, wall)
        var watch: OwnStall = context.stall
        let stall: MonotonicTime.Span? = watch.tick(now: self.now, hasReadSockets: hasReadSockets)
        context.stall = watch
        if let stall, stall >= Limits.minimumTimeout {
            context.emit(.nodeStalled, ["milliseconds": "\(Int(stall.milliseconds))"])
        }
        if phase == .starting {
            // The log replay may take long. Without heartbeats, the peers would take the silence for a network failure.
            if heartbeats.isDue(now) { heartbeats.beat() }
            // A log that had no room for its first segment opens as soon as there is room.
            if replicas.isDiskFull, beginsSecond() { replicas.checkFreeSpace() }
        }
        guard context.isServing else { return }
        replicas.tick()
        dispatchEvents()
        if heartbeats.isDue(now) {
            links.endSilentLinks()
            links.compareLinks()
            replicas.measurePaces()
            placement.rankLeaders()
            heartbeats.beat()
            payments.heartbeat()
        }
        payments.tick()
        replicas.tickStorage()
        drainLog()
        if beginsSecond() {
            links.watch()
            links.spreadRevocations()
            replicas.watch()
            payments.watch()
            stateTransfer.watch()
            drainLog()
        }
        stateTransfer.tick()
        placement.tick()
        dispatchEvents()
    }

    /// `tick` is due at the next multiple of this time on the monotonic clock, so that it meets the heartbeats. The
    /// time may become shorter in every loop iteration.
    package var tickInterval: MonotonicTime.Span {
        let isIdle =
            phase == .running && !payments.batching.isBusy(now) && !payments.subscriptions.hasBacklog
            && !replicas.runs.isBuilding && links.peers.allSatisfy { $0.room > 0 && !$0.outflow.hasBacklog }
            && !replicas.scrubber.isHurried && replicas.groups.all.allSatisfy { $0.raft.leader != nil }
        return isIdle ? Limits.idleTickInterval : Limits.tickInterval
    }

    /// Whether a second has passed since this function last returned true.
    private func beginsSecond() -> Bool {
        guard now - watchedAt >= .seconds(1) else { return false }
        watchedAt = now
        return true
    }

    private func observe(_ now: MonotonicTime, _ wall: WallTime) {
        context.observe(now, wall) { replicas.groups.all.map(\.lastLedgerTime).max() ?? .zero }
    }

    // MARK: Events of the replicas

    /// Hands the waiting events to their owners. This must happen before the next frame, log event or `ApplyTurn`:
    /// a leader that has lost its term must be dropped before its replica applies the entries of another leader.
    func dispatchEvents() {
        while let event = replicas.takeEvent() { dispatch(event) }
    }

    /// Also lets the replicas handle all events of their log.
    private func drainLog() {
        repeat { dispatchEvents() } while replicas.handleLogEvent()
    }

    private func dispatch(_ event: ReplicaEvent) {
        switch event {
        case .nodeHeartbeatDue: heartbeats.broadcast()
        case .loaded(let group, let entries): applyAndReply(group, loaded: entries)
        case .lostLeadership(let group):
            payments.endLeadership(of: group)
            placement.lostLeadership(of: group)
        case .readConfirmed(let group, let token, let index): payments.queries.confirmed(token, at: index, group)
        case .readRefused(let group, let token): payments.queries.fail(token, group)
        case .ledgerReplaced(let group): payments.ledgerReplaced(in: group)
        case .needsSnapshot(let group, let follower): stateTransfer.snapshotSender.begin(of: group, to: follower)
        case .snapshotWritten(let shard, let index, let bytes):
            stateTransfer.snapshotReceiver.written(shard, index, bytes)
        case .snapshotFailed(let shard, let index, let error):
            stateTransfer.snapshotReceiver.unwritten(shard, index, error)
        case .checkpointDurable(let group, let index): stateTransfer.checkpointDurable(group, index)
        case .checkpointFailed(let group, let index): stateTransfer.snapshotReceiver.checkpointFailed(group, index)
        case .runRepairAdvanced: stateTransfer.runCopier.requestBlocks()
        case .diskFull: placement.rankLeaders()
        case .scrubBegan: placement.scrubMap()
        case .membershipCommitted: placement.hurryMoves()
        case .stateOutvoted(let group, let index, let node): placement.rebuild(group, differingAt: index, from: node)
        }
    }

    // MARK: Start and stop

    /// Starts the log replay. The engine accepts work when the replay is complete.
    package func start() { replicas.start() }

    package var isRunning: Bool { phase == .running }

    /// Stops accepting work and transfers the leadership of all groups to other nodes. `isDrained` shows when this is
    /// complete.
    package func stop() {
        guard phase == .running else { return }
        context.phase = .stopping
        placement.rankLeaders()
        dispatchEvents()
    }

    package var isDrained: Bool {
        phase != .stopping
            || replicas.groups.all.allSatisfy { !$0.isLeader || $0.raft.membership.voters.count == 1 }
                && replicas.log.unsyncedBytes == 0
    }

    /// Announces on every connection that this node closes it gracefully.
    package func sayGoodbye() {
        for connection in links.connections.all where !connection.isClosing { links.sayGoodbye(to: connection) }
    }
}
