import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanRaft

/// The write-ahead log of one node, for all its shards. Log records reach the disk in write batches: one write and one
/// sync for each batch (group commit). The log never touches the disk itself. It emits disk operations and takes their
/// results.
///
/// ```
///  directory   identity   segment-0000000001.log … segment-0000000042.log (active)   segment.spare
///              checkpoint-00003-00000000000000081920.state …
///
///  segment     0      4 KiB                                                                size
///              ┌──────┬─────────┬─────────┬──── ─ ─ ────┬─────────┬ unused ─┬───────┬───────┬──────┐
///              │header│ batch   │ batch   │             │ batch   │         │summary│ table │footer│  once sealed
///              └──────┴─────────┴─────────┴──── ─ ─ ────┴─────────┴ ─ ─ ─ ─ ┴───────┴───────┴──────┘
///
///  batch       ┌────────────┬────────┬────────┬─ ─┬────────┬─ zeros ─┬───────────┬───────────┬─ ─┐
///  (begins at  │batch header│record 1│record 2│   │record n│         │ payload 1 │ payload 2 │   │
///   a multiple │ 192 bytes  │ header │ header │   │ header │         │           │           │   │
///   of 4 KiB)  └────────────┴────────┴────────┴─ ─┴────────┴─────────┴───────────┴───────────┴─ ─┘
///              one slab, made when the batch is closed                payload slabs, not copied
///
///  append ──▶ ShardLog, StagedRecords ──▶ flush ──▶ WriteBatchesInFlight: write, sync ──▶ .durable(through:)
/// ```
/// docs/reference/log.md describes every byte. The log is not thread-safe, so only one thread may use it at a time.
package struct NodeLog {
    /// Limits and sizes. Tests use smaller ones.
    package struct Options: Hashable, Sendable {
        package var segmentBytes = Limits.segmentBytes
        /// The largest size of a write batch. Only a batch with a single new log record may be larger.
        package var batchBytes = 4 << 20
        /// While a write batch is in flight, a second one needs this many bytes. Fewer bytes wait for the first batch,
        /// and share their sync with the records that arrive meanwhile.
        package var secondBatchBytes = 64 << 10
        package var diskReserveBytes = Limits.diskReserveBytes
        /// The log queries the free space each time it has written this many bytes.
        package var freeSpaceIntervalBytes = 16 << 20
        /// How many tables stay in memory: those of the newest sealed segments, and those of older segments that were
        /// read.
        package var recentTables = 4
        package var loadedTables = 8
        /// How many rows of a table on disk the search for a payment reads at a time.
        package var searchedRows = 512
        package init() {}
    }

    package let cluster: ClusterID
    package let me: ReplicaID
    package let shards: [ShardID]
    package let options: Options
    let shardPositions: ShardPositions
    var owner: NodeIdentity { NodeIdentity(cluster: cluster, replica: me) }

    // Each of these values keeps its own state consistent. The extensions of `NodeLog` connect them.
    var phase = Phase.closed
    var disk = DiskRequests()
    /// The logs of the shards, in the order of `shards`.
    var logs: [ShardLog]
    var staged = StagedRecords()
    var batches = WriteBatchesInFlight()
    var segments: SegmentCatalog
    var active = ActiveSegment()
    var spare: SpareSegment
    var roll = Roll.none
    var expiry: Expiry?
    var space: DiskSpace
    var fileCheck = FileCheck()
    var reads = ReadsInFlight()
    var checked = CheckedEntries()
    var snapshot: IncomingSnapshot?
    /// The version of the segments that are prepared from now on.
    package var activeVersion = ClusterVersion.first
    /// The version that `identity` gets, and the one that it is known to have on disk.
    var requiredVersion = ClusterVersion.first
    var durableVersion = ClusterVersion.first
    /// Whether release 0.1.0 has written the generation before this one. Known after log replay.
    package internal(set) var isFromFirstRelease = false

    /// Makes a log that has not used the disk yet. Call `recover` next.
    /// - Parameter shards: the shards that may ever have a replica on this node.
    package init(cluster: ClusterID, me: ReplicaID, shards: [ShardID], options: Options = Options()) {
        precondition(
            options.segmentBytes % FileFormat.alignment == 0 && options.segmentBytes >= 16 * FileFormat.alignment)
        precondition(options.segmentBytes <= 1 << 31 && options.batchBytes <= FileFormat.maximumBatchBytes / 2)
        precondition(shards.allSatisfy { Int($0.rawValue) < ShardSet.capacity })
        self.cluster = cluster
        self.me = me
        self.shards = shards
        self.options = options
        shardPositions = ShardPositions(shards)
        spare = SpareSegment(size: options.segmentBytes)
        space = DiskSpace(options)
        segments = SegmentCatalog(shardPositions: shardPositions, options: options)
        logs = shards.map { ShardLog(ShardReplay($0, cluster: cluster)) }
    }

    // The engine reads the next three values in every round. Their getters are `mutating` only to avoid a copy: a
    // getter that is called through a property of a class first copies the whole log.

    /// The size of all log records that are not durable yet, including the staged records. The owner keeps this size
    /// below `Limits.maximumUnsyncedBytes`.
    package var unsyncedBytes: Int { mutating get { staged.bytes + batches.bytes } }
    /// The newest log record that was appended.
    package var appendedThrough: LogSequence { mutating get { staged.through } }
    /// The newest log record that is durable.
    package var syncedThrough: LogSequence { mutating get { batches.durableThrough } }
    /// The address of the next batch.
    package var lastAddress: LogAddress { active.address }
    /// The end of the last durable batch. On one disk it never goes back, unless the disk is damaged.
    package var syncedAddress: LogAddress { batches.synced }
    /// Whether the disk has too little space for new work.
    package var isDiskFull: Bool { space.isFull }

    /// The last entry of the shard's log, including staged entries.
    package func lastIndex(of shard: ShardID) -> LogIndex { logs[shardPosition(shard)].tail.last }

    /// The last hard state that was staged, or that the log replay has found.
    package func hardState(of shard: ShardID) -> HardState { logs[shardPosition(shard)].tail.hard }

    /// The term of an entry between the log's start and its end.
    package func term(of shard: ShardID, at index: LogIndex) -> Term? {
        logs[shardPosition(shard)].tail.term(at: index)
    }

    /// The terms and memberships of a shard's log after all appends and repairs. They are exact if the log has no
    /// holes.
    package func known(of shard: ShardID) -> RecoveredState {
        let tail = logs[shardPosition(shard)].tail
        let kept = lastKept(of: shard)
        let holes = holes(of: shard).filter { $0.from <= kept }.map {
            IndexRange(from: $0.from, through: min($0.through, kept))
        }
        return tail.recovered(holes)
    }

    /// What log replay would find about a shard, once all its log records are durable.
    package func recovered(_ shard: ShardID) -> RecoveredShard {
        RecoveredShard(
            shard: shard, raft: known(of: shard), checkpoints: checkpoints(of: shard), holes: holes(of: shard))
    }

    /// The entries above the log's start that cannot be read, in ascending order.
    package func holes(of shard: ShardID) -> [IndexRange] { logs[shardPosition(shard)].holes }

    /// The last entry that no staged truncation removes. The written log may have holes above this entry. They do not
    /// matter, because the missing entries are truncated.
    private func lastKept(of shard: ShardID) -> LogIndex {
        min(lastIndex(of: shard), staged.firstTruncated(of: shard)?.previous ?? LogIndex(.max))
    }

    /// Returns those of a peer's entries that fill holes.
    package func wanted(_ entries: [RaftEntry], of shard: ShardID) -> [RaftEntry] {
        let holes = holes(of: shard)
        let last = lastKept(of: shard)
        return entries.filter { entry in entry.index <= last && holes.contains { $0.contains(entry.index) } }
    }

    /// The entries from `from` up to the log's start that no segment of this node contains, in ascending order. A
    /// snapshot skipped these entries, or they were damaged. They are committed, so `appendRepair` can take them from a
    /// peer.
    package func missing(of shard: ShardID, from: LogIndex) -> [IndexRange] {
        let shardPosition = shardPosition(shard)
        return logs[shardPosition].index.gaps(after: from.previous, through: logs[shardPosition].written.start.index)
    }

    /// The first entry at or above `from` that can be read back. This entry may be below the log's start.
    package func firstReadable(of shard: ShardID, from: LogIndex) -> LogIndex? {
        logs[shardPosition(shard)].index.first(from: from)
    }

    /// The last entry before the start of the written log, and its term.
    package func start(of shard: ShardID) -> (index: LogIndex, term: Term) {
        let start = logs[shardPosition(shard)].written.start
        return (start.index, start.term)
    }

    func shardPosition(_ shard: ShardID) -> Int {
        guard let shardPosition = shardPositions[shard] else {
            preconditionFailure("shard \(shard) has no replica in this log")
        }
        return shardPosition
    }
}
