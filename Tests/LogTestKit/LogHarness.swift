import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft

/// The log of one node on a memory disk, with two lanes that are interleaved by a seed.
package final class LogHarness {
    package static let cluster = ClusterID(high: 0x1122_3344_5566_7788, low: 0x99AA_BBCC_DDEE_FF00)
    package static let me = ReplicaID(node: NodeID(3), incarnation: Incarnation(1))
    package static let shards = [ShardID(0), ShardID(1), ShardID(2)]
    package static let membership = Membership(
        voters: (1...3).map { ReplicaID(node: NodeID($0), incarnation: Incarnation(1)) })

    package private(set) var disk: MemoryDisk
    package var log: NodeLog
    package var random: SeededRandom
    package var events: [LogEvent] = []
    package var ops: [DiskOperation] = []
    private var lanes: [[DiskOperation]] = [[], []]
    private var nextToken: UInt64 = 1

    package init(
        seed: UInt64 = 1, segmentBytes: Int = 256 << 10, cluster: ClusterID = LogHarness.cluster,
        me: ReplicaID = LogHarness.me, shards: [ShardID] = LogHarness.shards, disk: MemoryDisk = MemoryDisk(),
        secondBatchBytes: Int = 0
    ) {
        self.disk = disk
        var options = NodeLog.Options()
        options.segmentBytes = segmentBytes
        options.batchBytes = 64 << 10
        options.secondBatchBytes = secondBatchBytes
        options.diskReserveBytes = 1 << 20
        options.freeSpaceIntervalBytes = 128 << 10
        options.recentTables = 1
        options.loadedTables = 1
        options.searchedRows = 16
        random = SeededRandom(seed: seed)
        log = NodeLog(cluster: cluster, me: me, shards: shards, options: options)
    }

    /// A log on a copy of the disk. It has not recovered yet.
    package func copy() -> LogHarness {
        LogHarness(
            segmentBytes: log.options.segmentBytes, cluster: log.cluster, me: log.me, shards: log.shards,
            disk: disk.copy(), secondBatchBytes: log.options.secondBatchBytes)
    }

    package var isIdle: Bool { ops.isEmpty && lanes[0].isEmpty && lanes[1].isEmpty }

    private func collect() {
        for op in ops { lanes[op.lane == .write ? 0 : 1].append(op) }
        ops = []
    }

    /// Performs one operation of either lane; false where there is none. A lane stands still before one that is held.
    @discardableResult
    package func step(holding isHeld: (DiskOperation.Kind) -> Bool = { _ in false }) -> Bool {
        collect()
        let busy = lanes.indices.filter { lanes[$0].first.map { !isHeld($0.kind) } ?? false }
        guard !busy.isEmpty else { return false }
        let lane = busy[Int(random.below(UInt64(busy.count)))]
        log.complete(disk.perform(lanes[lane].removeFirst()), ops: &ops, events: &events)
        collect()
        return true
    }

    /// Performs everything, flushing as a loop does at the end of each loop iteration.
    package func settle(holding isHeld: (DiskOperation.Kind) -> Bool = { _ in false }) {
        log.flush(&ops)
        while step(holding: isHeld) { log.flush(&ops) }
    }

    /// Appends to the log, and performs what follows.
    package func write(_ change: (inout NodeLog) -> LogSequence) {
        _ = change(&log)
        settle()
    }

    /// The log marks its end where nothing more comes.
    package func closeIdle() {
        log.closeIdle(&ops)
        settle()
    }

    package func takeEvents() -> [LogEvent] {
        defer { events = [] }
        return events
    }

    /// Begins to recover from what the disk holds: a new generation of the log, by default of the same owner.
    package func reopen(cluster: ClusterID? = nil, me: ReplicaID? = nil, shards: [ShardID]? = nil) {
        log = NodeLog(
            cluster: cluster ?? log.cluster, me: me ?? log.me, shards: shards ?? log.shards, options: log.options)
        events = []
        ops = []
        lanes = [[], []]
        log.recover(&ops)
    }

    /// Reopens and recovers; the recovered shards, or `nil` with the refusal left in `events`.
    @discardableResult
    package func recover() -> [RecoveredShard]? {
        reopen()
        settle()
        for case .recovered(let shards) in events { return shards }
        return nil
    }

    /// Begins the log of every shard of a new disk.
    package func begin(_ membership: Membership) {
        precondition(recover() != nil, "\(events)")
        for shard in log.shards { log.appendLogStart(shard: shard, index: .zero, term: .zero, membership: membership) }
        settle()
        events = []
    }

    /// A log in which each shard has begun with the usual membership.
    package static func fresh(seed: UInt64 = 1, segmentBytes: Int = 256 << 10) -> LogHarness {
        let harness = LogHarness(seed: seed, segmentBytes: segmentBytes)
        harness.begin(membership)
        return harness
    }

    /// Writes a checkpoint. `term` is by default the one of the log's entry there.
    package func checkpoint(
        _ shard: ShardID, index: LogIndex, term: Term? = nil, _ content: CheckpointContent,
        membership: Membership = LogHarness.membership
    ) {
        log.writeCheckpoint(
            shard: shard,
            at: SnapshotHead(index: index, term: term ?? log.term(of: shard, at: index)!, membership: membership),
            content: content, ops: &ops)
        settle()
    }

    /// Receives a peer's snapshot of the state after `index`.
    package func snapshot(_ shard: ShardID, index: LogIndex, term: Term, state: [UInt8]) {
        log.beginSnapshot(shard: shard, index: index, sectionBytes: [UInt64(state.count)], ops: &ops)
        state.withUnsafeBytes { log.appendSnapshot($0, ops: &ops) }
        let head = SnapshotHead(index: index, term: term, membership: LogHarness.membership)
        log.finishSnapshot(at: head, version: .first, ops: &ops)
        settle()
    }

    // MARK: - Reading back

    package func token() -> UInt64 {
        defer { nextToken += 1 }
        return nextToken
    }

    package func readAll(_ shard: ShardID, from: LogIndex, through: LogIndex) -> [RaftEntry]? {
        var found: [RaftEntry] = []
        var next = from
        while next <= through {
            let token = token()
            log.read(shard: shard, from: next, maxBytes: 20_000, token: token, ops: &ops, events: &events)
            settle()
            var got: [RaftEntry]?
            for event in takeEvents() {
                if case .entries(token, let entries) = event { got = entries }
            }
            guard let got, !got.isEmpty else { return nil }
            found += got.filter { $0.index <= through }
            next = got[got.count - 1].index.next
        }
        return found
    }

    package func record(_ shard: ShardID, _ ordinal: UInt64) -> StoredRecord? {
        let token = requestRecords(shard, [ordinal])
        settle()
        return takeEvents().records(token).first
    }

    /// Requests payments and returns the token of the result. Nothing is read yet.
    package func requestRecords(_ shard: ShardID, _ ordinals: [UInt64]) -> UInt64 {
        let token = token()
        log.readRecords(
            shard: shard, ordinals: ordinals.map { Ordinal($0) }[...], token: token, ops: &ops,
            events: &events)
        return token
    }
}

extension [LogEvent] {
    /// The payments that the log gave for a token.
    package func records(_ token: UInt64) -> [StoredRecord] {
        for case .records(token, let records) in self { return records }
        return []
    }
}
