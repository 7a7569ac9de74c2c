import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// All replicas of one node. One event loop calls the engine. The engine itself never reads a clock, socket or file:
/// bytes, times and finished disk operations come in as arguments, and the work for others goes out as effects.
///
/// ```
///                received, opened, closed        completed (disk)        tick
///                            │                           │                  │
///                            ▼                           ▼                  ▼
///   ┌────────────────────────────────────────────── Engine ──────────────────────────────────────────────┐
///   │  Connection ──▶ frames ──▶ ClearingShard.open ──▶ Raft.propose ──▶ NodeLog ──▶ disk operations     │
///   │                                     apply ◀── committed ◀── durable on this node and on followers  │
///   │                                       │                                                            │
///   │  replies ◀── decisions ◀───────── ShardLedger ──▶ credit batches ──▶ leaders of other shards       │
///   └────────────────────────────────────────────────────────────────────────────────────────────────────┘
///                            │                           │
///                            ▼                           ▼
///                 output of each connection     log thread, read thread
/// ```
/// In each iteration of the event loop, the node passes on everything that has arrived, calls `endIteration`, and then
/// carries out the `effects`. Nothing here waits. Each payment costs only a check, one copy, its decision and its
/// reply.
package final class Engine {
    package let configuration: EngineConfiguration
    package let me: ReplicaID
    package internal(set) var effects = EngineEffects()
    package internal(set) var metrics = EngineMetrics()

    private(set) var now: MonotonicTime
    /// The time according to `clock`, which may differ from the node's wall clock.
    private(set) var wall: WallTime
    /// When `wall` was read. During a loop iteration, `now` moves on.
    private(set) var wallReadAt: MonotonicTime
    private(set) var clock: SteadyClock
    var phase = Phase.starting
    /// The number of this loop iteration.
    private(set) var iteration: UInt64 = 1
    /// Whether `tick` was called in this loop iteration.
    private var isTick = false
    private(set) var batching = Batching()
    var random: SeededRandom
    private var nextToken: UInt64 = 1
    /// Key for the hashes that link credit batches to each other.
    let hashKey: SipHash

    // The log.
    var log: NodeLog
    var logEvents = DoubleBuffer<LogEvent>()
    var logReads: [UInt64: LogRead] = [:]
    /// The end of the log, and since when it has not moved. Shows `closeIdleLog` that the log is idle.
    var logEnd = (position: LogSequence.zero, since: MonotonicTime(0))
    var isDiskFull = false
    /// Where the recovered log ended, and whether a peer has known a longer one.
    var startAddress: LogAddress?
    var isOldImage = false
    /// The last record with a fence that the old image has caused.
    var fencedAt = LogSequence.zero
    package let scrubber: Scrubber
    /// Free bytes in the file system of the data directory, as last measured.
    package internal(set) var freeBytes: UInt64?
    /// The memory that the process may still take. The node sets it about once a second.
    package var freeMemoryBytes: UInt64?
    /// The newest settlement windows that this node has heard of. See `learn`.
    package internal(set) var windows = WindowState.first

    // The runs.
    let runs: RunStore
    /// The items that the runs may still sort in this tick, and the applied records for which they got their share.
    var runWork = (items: 0, appliedRecords: UInt64(0))
    /// Whether an operation of the runs has completed in this loop iteration.
    private var hasRunProgress = false
    var copyBudget = CopyBudget()

    // The groups.
    var groups: GroupTable
    /// Shards whose checkpoints are being loaded while the node starts.
    var recovering: [RecoveredShard] = []
    /// Removed replicas, oldest first, until the new start of their log is durable.
    var removals: [(shard: ShardID, begins: LogSequence)] = []
    /// The wanted replicas that were reported because they `isAheadOfShard`.
    var barred: Set<ShardID> = []
    /// The replicas that this process has rebuilt, because a quorum had another state.
    var rebuilt: Set<ShardID> = []
    /// Position of the group with which `checkpointLaggards` continues.
    var nextLaggard = 0
    /// Effects that the last called Raft replica has returned.
    var raftEffects = DoubleBuffer<RaftEffect>()
    var persists = PendingPersists()
    /// Credit messages to shards that this node leads itself. They are delivered at the end of the round.
    var loopback = DoubleBuffer<CreditMessage>()

    // Other nodes and clients.
    var connections = ConnectionTable()
    var clientLimits = ClientLimits()
    let topologyDigest: TopologyDigest
    var peers: [Peer]
    var leaders: LeaderTable
    var linkWatch = LinkWatch()
    var clientReach: ClientReach
    /// The last reply to a `cluster` request, and the loop iteration in which it was written.
    var clusterDescription: (iteration: UInt64, body: [UInt8]) = (0, [])

    // Each of these objects has one task, and keeps its own state.
    let queries: Queries
    let duplicateCheck = DuplicateCheck()
    let subscriptions: Subscriptions
    let snapshotSender = SnapshotSender()
    let snapshotReceiver = SnapshotReceiver()
    let backfill = Backfill()
    let runCopier = RunCopier()
    let backupSource = BackupSource()
    let restoreTarget = RestoreTarget()
    let pageReads = PageReads()
    let windowWatch = WindowWatch()
    let housekeeping: Housekeeping
    let maps: MapKeeper
    let moves = Moves()
    let planning = MapPlanning()

    enum Phase { case starting, running, stopping, failed }

    /// Why the engine has requested entries from the log.
    enum LogRead {
        case apply(Group)
        case follower(Group, ReplicaID)
        case repair(RepairRequest, NodeID)
        /// Old entries for subscribers.
        case past(ClearingShard, PastRead)
        case backup(([RaftEntry]) -> Void)

        /// The group that gets the entries.
        var group: Group? {
            switch self {
            case .apply(let group), .follower(let group, _): group
            case .repair, .past, .backup: nil
            }
        }
    }

    package init(configuration: EngineConfiguration, now: MonotonicTime, wall: WallTime) {
        Limits.check()
        self.configuration = configuration
        me = configuration.replica
        hashKey = SipHash(cluster: configuration.topology.cluster)
        self.now = now
        self.wall = wall
        wallReadAt = now
        housekeeping = Housekeeping(now: now)
        clientReach = ClientReach(now: now)
        clock = SteadyClock(now: now, wall: wall)
        random = SeededRandom(seed: configuration.seed)
        let (map, topology) = (configuration.map, configuration.topology)
        let shards = topology.placements.map(\.shard)
        maps = MapKeeper(map)
        topologyDigest = TopologyDigest(map)
        groups = GroupTable(shards: topology.placements.count)
        queries = Queries(shards: topology.placements.count)
        subscriptions = Subscriptions(secret: configuration.secret)
        leaders = LeaderTable(shards: topology.placements.count)
        let nodes = map.topology.nodes.map(\.id)
        let others = nodes.filter { $0 != configuration.replica.node }
        peers = others == nodes ? [] : others.map { Peer(node: $0, now: now) }
        log = NodeLog(
            cluster: topology.cluster, me: configuration.replica, shards: shards,
            options: configuration.logOptions)
        runs = RunStore(
            cluster: topology.cluster, shards: shards.filter { !$0.isDirectory },
            runRecords: configuration.ledgerOptions.runRecords, options: configuration.runOptions)
        scrubber = Scrubber(runs, period: configuration.scrubPeriod, now: now)
    }

    package var isRunning: Bool { phase == .running }

    // MARK: Inputs

    /// Starts the recovery of the log. The engine accepts work when the recovery is complete.
    package func start() { log.recover(&effects.disk) }

    /// A disk operation has finished.
    package func completed(_ completion: DiskCompletion, now: MonotonicTime) {
        advance(to: now)
        // After an internal error, the process ends at the end of this loop iteration. Until then the engine does
        // nothing more.
        guard phase != .failed else { return }
        if runs.complete(completion) {
            if runs.repair != nil { runCopier.goOn(in: self) }
            hasRunProgress = true
        } else if !maps.files.complete(completion) {
            log.complete(completion, ops: &effects.disk, events: &logEvents.waiting)
        }
        drainLogEvents()
    }

    /// Handles timeouts. Call this function every `tickInterval`, after the sockets of the loop iteration have been
    /// read. The engine detects failed peers from the messages that it has read. So if the event loop was blocked,
    /// healthy peers do not look silent.
    ///
    /// - Parameter hasReadSockets: if false, the engine suspects no peer. It only does what is due.
    package func tick(now: MonotonicTime, wall: WallTime, hasReadSockets: Bool = true) {
        observe(now, wall)
        if !hasReadSockets { linkWatch.holdFailureDetection(now) }
        if phase == .starting {
            // Recovery may take long. Without notices, the peers would mistake the silence for a network failure.
            if linkWatch.isDue(now) { sendNotices() }
            return housekeeping.awaitRoom(in: self)
        }
        guard phase == .running || phase == .stopping else { return }
        isTick = true
        if hasReadSockets { suspectSilentPeers() }
        let syncAge = persists.age(now: now)
        for group in groups.all {
            let age = max(syncAge, retryRead(of: group))
            raft(of: group) {
                if !hasReadSockets { $0.holdFailureDetection(now) }
                $0.tick(now: now, wall: self.wall, &$1)
                $0.logSyncAge(age, now: now, &$1)
            }
            if group.postponed.isDue(now) { refusePostponed(group) }
        }
        if linkWatch.isDue(now) {
            endSilentLinks()
            sendNotices()
            subscriptions.watch(in: self)
            watchDelays()
            housekeeping.preferReadyLeaders(in: self)
        }
        directory?.tick(in: self)
        let newest = newestDirectory
        for shard in groups.clearing { shard.tick(now: now, wall: self.wall, newest: newest, in: self) }
        pageReads.tick(in: self)
        subscriptions.tick(in: self)
        if scrubber.isDue(now) { scrub() }
        tickRuns()
        closeIdleLog()
        moves.readForLearners(in: self)
        drainLogEvents()
        housekeeping.runIfDue(in: self)
        runCopier.goOn(in: self)
        backfill.goOn(in: self)
        backupSource.goOn(in: self)
        moves.tick(in: self)
    }

    /// Ends an iteration of the event loop. Afterwards the node carries out the effects.
    package func endIteration(now: MonotonicTime, wall: WallTime) {
        observe(now, wall)
        iteration += 1
        guard phase == .running || phase == .stopping else { return }
        drainLogEvents()
        for group in groups.all where group.applied < group.commit {
            batching.noteWork(now)
            apply(group)
        }
        let endsRound = batching.endsRound(
            now: now, isTick: isTick, records: metrics.submittedRecords,
            undecided: groups.clearing.reduce(0) { $0 + $1.queuedRecords })
        if endsRound {
            for shard in groups.clearing where !shard.isQuiet { shard.sendCredits(now: now, in: self) }
            deliverLoopback()
        }
        for shard in groups.clearing where !shard.isQuiet {
            shard.proposeIfDue(now: now, endsRound: endsRound, in: self)
        }
        // After the proposals, because a new entry carries the commit index too.
        if isTick, endsRound {
            for group in groups.all where group.isLeader { raft(of: group) { $0.broadcastCommit(&$1) } }
        }
        isTick = false
        drainLogEvents()
        snapshotReceiver.finish(in: self)
        restoreTarget.goOn(in: self)
        writeCheckpoints()
        if hasRunProgress { stepRuns() }
        hasRunProgress = false
        flushPeers()
        // Payments wait for other nodes, so subscribers come after them.
        subscriptions.sendNotifications(in: self)
        log.flush(&effects.disk)
    }

    func advance(to now: MonotonicTime) { self.now = max(self.now, now) }

    private func observe(_ now: MonotonicTime, _ wall: WallTime) {
        advance(to: now)
        let leaptBefore = clock.jumpMicros != 0
        self.wall = clock.read(now: self.now, wall: wall) { [all = groups.all] in
            all.map(\.lastLedgerTime).max() ?? .zero
        }
        wallReadAt = self.now
        guard leaptBefore != (clock.jumpMicros != 0) else { return }
        if leaptBefore { return emit(.clockRestored) }
        emit(
            .clockJump,
            [
                "seconds": "\(clock.jumpMicros / 1_000_000)",
                "action": "set the clock right; if it is right now, restart the nodes one after the other",
            ])
    }

    /// By how many seconds the wall clock is ahead of the time that this node uses. 0 while the node follows the wall
    /// clock.
    package var clockJumpSeconds: Int { Int(clock.jumpMicros / 1_000_000) }

    /// Returns the effects that were collected since the last call.
    package func takeEffects() -> EngineEffects {
        runs.drain(to: &effects.disk)
        maps.files.drain(to: &effects.disk)
        var taken = EngineEffects()
        swap(&taken, &effects)
        return taken
    }

    /// Takes back effects that were carried out, so that the next effects can use their memory.
    package func reuse(_ done: consuming EngineEffects) {
        guard effects.isEmpty else { return }
        done.clear()
        swap(&effects, &done)
    }

    // MARK: Shared by the extensions

    func fail(configuration: Bool = false, _ text: String) {
        phase = .failed
        if effects.fatal == nil { effects.fatal = EngineFailure(isConfiguration: configuration, text: text) }
    }

    func token() -> UInt64 {
        defer { nextToken += 1 }
        return nextToken
    }
}
