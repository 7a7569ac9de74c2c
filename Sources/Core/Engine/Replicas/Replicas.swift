import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft

/// The replicas of a node: their Raft groups and ledgers, and the log and the sorted runs that they share.
///
/// It calls only `Links`. The owners above it learn from `applyNext` what was decided, and from `ReplicaEvent` what
/// else has happened.
final class Replicas: NodePart {
    let context: NodeContext
    let links: Links
    private var events = Deque<ReplicaEvent>()
    /// The length of `events`. It is read after every frame, and needs no check of exclusive access.
    private var eventCount: Int = 0

    // The groups.
    var groups: GroupTable
    /// Shards whose checkpoints are being loaded while the node starts.
    var loading: [RecoveredShard] = []
    /// Removed replicas, oldest first, until the new start of their log is durable.
    var removals: [(shard: ShardID, begins: LogSequence)] = []
    /// Position of the group with which `checkpointLaggards` continues.
    var nextLaggard = 0
    /// Always empty. It is kept for its memory.
    var spareEffects: [RaftEffect] = []
    var persists = PendingPersists()
    /// Limits the old entries that this node sends to learners. The reads wait until it allows them.
    let learnerBudget = CopyBudget()
    var learnerReads = Deque<(group: Group, learner: ReplicaID, from: LogIndex, maxBytes: Int)>()
    private let leaderWatch: LeaderWatch
    /// How many records this node had applied a second ago, and whether it has applied many since then.
    private var appliedBefore: UInt64 = 0
    private(set) var isBusy = false

    // The log.
    var log: NodeLog
    /// The events of the log, and how many of them are handled.
    var logEvents: [LogEvent] = []
    var handledLogEvents = 0
    /// Who gets the result of each read that is in flight, by its token.
    var logReaders: [UInt64: (LogEvent) -> Void] = [:]
    /// Who gets the checkpoint that is being opened, by its shard.
    var checkpointReaders: [ShardID: (OpenCheckpoint?) -> Void] = [:]
    /// The end of the log, and since when it has not moved. Shows `closeIdleLog` that the log is idle.
    var logEnd = (position: LogSequence.zero, since: MonotonicTime(0))
    var isDiskFull = false
    /// Where the replayed log ended, and whether a peer has known a longer one.
    var startAddress: LogAddress?
    var isOldImage = false
    /// The last record with a fence that the old image has caused.
    var fencedAt = LogSequence.zero
    let scrubber: Scrubber
    /// Free bytes in the file system of the data directory, as last measured.
    var freeBytes: UInt64?

    // The sorted runs.
    let runs: SortedRunStore
    /// The items that the sorted runs may still sort in this tick, and the applied records for which they got their
    /// share.
    var runWork = (items: 0, appliedRecords: UInt64(0))
    /// When the sorted runs of all shards were last updated.
    var runsVisitedAt: MonotonicTime = MonotonicTime(0)
    /// Whether an operation of the sorted runs has completed in this loop iteration.
    private var hasRunProgress = false

    init(_ context: NodeContext, _ links: Links) {
        self.context = context
        self.links = links
        let settings = context.configuration
        let cluster = settings.topology.cluster
        let shards = settings.topology.placements.map(\.shard)
        groups = GroupTable(shards: shards.count)
        leaderWatch = LeaderWatch(context, links)
        log = NodeLog(cluster: cluster, me: context.me, shards: shards, options: settings.logOptions)
        runs = SortedRunStore(
            cluster: cluster, shards: shards.filter { !$0.isDirectory }, runRecords: settings.ledgerOptions.runRecords,
            options: settings.runOptions)
        scrubber = Scrubber(runs, period: settings.scrubPeriod, now: context.now)
    }

    // MARK: Events for the owners above

    func raise(_ event: ReplicaEvent) {
        events.append(event)
        eventCount += 1
    }

    /// The oldest event that was not taken yet.
    func takeEvent() -> ReplicaEvent? {
        guard eventCount > 0 else { return nil }
        eventCount -= 1
        return events.removeFirst()
    }

    // MARK: Inputs

    /// Takes the result of an operation on the log or on the sorted runs.
    func complete(_ completion: DiskCompletion) {
        guard runs.complete(completion) else {
            return log.complete(completion, ops: &context.effects.disk, events: &logEvents)
        }
        hasRunProgress = true
        if runs.repair != nil { raise(.runRepairAdvanced) }
    }

    /// Gives the work on the disk that is not urgent its share of a tick.
    func tickStorage() {
        if scrubber.isDue(now) { scrub() }
        tickRuns()
        closeIdleLog()
        readForLearners()
    }

    /// Runs once a second.
    func watch() {
        isBusy = context.metrics.appliedRecords - appliedBefore > Limits.busyRecords
        appliedBefore = context.metrics.appliedRecords
        checkFreeSpace()
        log.checkFiles(&context.effects.disk)
        checkpointLaggards()
        leaderWatch.watch(groups.all)
        probeDisk()
    }

    func checkFreeSpace() { log.checkFreeSpace(&context.effects.disk) }

    /// Continues the checkpoints and sorted runs that have waited for the disk.
    func continueWrites() {
        writeCheckpoints()
        if hasRunProgress { stepRuns() }
        hasRunProgress = false
    }

    /// Hands everything that this loop iteration has appended to the disk, as one write.
    func flushLog() {
        log.flush(isDiskSlow: persists.age(now: now) > Limits.heartbeatInterval * 2, &context.effects.disk)
    }

    // MARK: Who has what

    /// Whether the map wants a replica of a shard on this node.
    func wants(_ shard: ShardID) -> Bool { context.map.wanted(shard).contains(me.node) }

    /// The directory's replica on this node. `nil` if there is none, or if its state is lost: a lost directory must not
    /// look like an empty one.
    var directory: DirectoryShard? {
        guard let group = groups[.directory], !group.lacksState, case .directory(let directory) = group.machine else {
            return nil
        }
        return directory
    }

    /// The newest directory version that this node knows of, and the node that has it.
    var newestDirectory: (version: DirectoryVersion, node: NodeID) {
        var newest = (version: servedDirectory?.version ?? .zero, node: me.node)
        for peer in links.peers where peer.isConnected && peer.directoryVersion > newest.version {
            newest = (peer.directoryVersion, peer.node)
        }
        return newest
    }

    /// The directory on this node, if shards may fetch its changes.
    var servedDirectory: DirectoryLedger? {
        guard let directory, directory.ledger.epoch == context.map.epoch, directory.group.raft.halted == nil else {
            return nil
        }
        return directory.ledger
    }

    /// The connected nodes whose logs may have entries that this node's log lacks.
    /// A learner that replays the log knows old members, whose replicas may be removed.
    func reachableMembers(of group: Group) -> [NodeID] {
        var nodes = group.memberNodes
        if let leader = group.raft.leader?.node, !nodes.contains(leader) { nodes.append(leader) }
        return group.raft.halted == nil ? nodes.filter(group.comparison.trusts) : []
    }

    /// The connected nodes whose replicas an unsafe recovery has left out of the shard, and that have applied nothing
    /// that it lost. They may have the last copy of old entries and sorted runs: the longest log can be that of a
    /// learner.
    func leftOutReplicas(of group: Group) -> [NodeID] {
        guard let loss = context.map.losses.last(where: { $0.shard == group.shard }) else { return [] }
        return links.peers.filter { peer in
            guard group.comparison.trusts(peer.node), !group.memberNodes.contains(peer.node) else { return false }
            return peer.report?[group.shard].map { $0.applied <= loss.kept } ?? false
        }.map(\.node)
    }

    /// The nodes from which old entries and sorted runs may be fetched.
    func copySources(of group: Group) -> [NodeID] { reachableMembers(of: group) + leftOutReplicas(of: group) }
}
