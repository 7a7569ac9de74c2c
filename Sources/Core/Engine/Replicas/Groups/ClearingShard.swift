import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// This node's replica of a shard that clears payments: its ledger, its sorted runs, and what outlives a leadership.
final class ClearingShard {
    /// The group sets it as soon as it is initialised itself.
    unowned var owner: Group?
    var group: Group { owner! }
    let shard: ShardID
    private(set) var ledger: ShardLedger
    let idRuns: SortedRunSet
    let refundRuns: SortedRunSet
    var horizons = Horizons()
    /// The end of the last memtable whose records are durable in this replica's log. It becomes `next` when the log is
    /// durable up to the entry `nextAt`.
    var logged = (end: Ordinal.zero, next: Ordinal.zero, nextAt: LogIndex.zero)
    /// Whether so many runs wait for the disk that the leader takes no new payments. Responses are never held up.
    var areRunsBehind = false
    /// Whether the memtables that wait for the disk reach that limit by themselves.
    var areMemtablesBehind = false
    /// Whether the sorted runs need every tick: one is to be written or merged, or the horizon is about to rise.
    var hasRunWork: Bool = true
    /// `firstKept` when the runs last followed the ledger.
    var followed: (ids: Ordinal, refunds: Ordinal) = (.zero, .zero)
    /// When this replica has applied its last entry; `nil` = its state is from a checkpoint or a snapshot.
    private(set) var appliedAt: MonotonicTime?
    /// The undecided records of clients, by account.
    var queue = Shares(limit: Limits.shardQueueRecords)
    /// The decisions of the last applied entry.
    var decisions: [Decision] = []
    let feeds = ShardFeeds()
    /// Number of entries that the retained days need and that this replica's log lacks. Counted once a second.
    var missingEntries = 0
    /// The next round of the backfill starts no earlier than this.
    var backfillAfter = MonotonicTime(0)
    /// Whether a round has asked the peers for all that this ledger lacks.
    var hasTriedBackfill = false
    var shortage = Shortage()
    /// Duplicate checks and reads of sorted runs that are under way. The replica is not removed before they end.
    var searches = 0
    var load = Load()
    var rules = RulesWatch()
    /// The size of the last checkpoint of this process.
    var checkpointBytes = 0
    /// Whether a checkpoint after the last entry is worth its cost, because it shortens the next restart.
    private(set) var hasLongReplay = false
    var availability = ShardAvailability()

    init(ledger: ShardLedger, runs: SortedRunStore) {
        shard = ledger.shard
        self.ledger = ledger
        idRuns = runs.set(.ids, of: ledger.shard)!
        refundRuns = runs.set(.refunds, of: ledger.shard)!
        decisions.reserveCapacity(Limits.maximumRecords)
    }

    var isReady: Bool { group.isReady }

    /// Gives back a request's share of the queue.
    func dequeue(_ request: PendingRequest) {
        if let account = request.account { queue.add(-request.count, to: account) }
    }

    func install(_ restored: ShardLedger) {
        ledger = restored
        appliedAt = nil
        hasRunWork = true
        backfillAfter = MonotonicTime(0)
        hasTriedBackfill = false
        load = Load()
    }

    // MARK: Apply

    /// Ledger time in periods of four seconds. Each shard's periods begin at another moment.
    private func checkpointPeriod(of ledger: ShardLedger) -> UInt64 {
        (ledger.lastLedgerTime.rawValue + UInt64(shard.rawValue) * 1_530_000) / 4_000_000
    }

    func apply(_ entry: RaftEntry, in context: NodeContext) {
        let ledger: ShardLedger = ledger
        let (period, first): (UInt64, Ordinal) = (checkpointPeriod(of: ledger), ledger.nextOrdinal)
        ledger.apply(entry.payload.bytes, index: entry.index, term: entry.term, decisions: &decisions)
        hasLongReplay =
            checkpointPeriod(of: ledger) != period
            && ledger.appliedBytes - ledger.checkpointedBytes > max(2 * checkpointBytes, 4 << 20)
        appliedAt = context.now
        context.metrics.appliedRecords += ledger.nextOrdinal.rawValue - first.rawValue
    }
}

/// Whether a shard may take new payments by the participants, permissions and blocks that it has.
struct RulesWatch {
    /// A shard that has had no paying leader for this long was *away*. An ordinary failover is much shorter.
    static let absence = MonotonicTime.Span.seconds(1)
    /// How long a shard that was away waits for a directory that does not respond, if links and disks are quick.
    static let patience = MonotonicTime.Span.milliseconds(1_800)

    /// A paying leader moves this on in every tick, and its followers with each of its node heartbeats.
    var paysUntil = MonotonicTime(0)
    /// While a leader learns the rules: since when, and the version that the directory has named since then.
    var learning: (since: MonotonicTime, version: DirectoryVersion?)?
}

/// The records that a replica applies in a second, as a moving average.
struct Load {
    private static let seconds = 10.0
    private var last: (ordinal: Ordinal, at: MonotonicTime)?
    private(set) var perSecond = 0.0

    mutating func note(_ next: Ordinal, now: MonotonicTime) {
        defer { last = (next, now) }
        guard let last, now > last.at, next >= last.ordinal else { return }
        let elapsed = (now - last.at).milliseconds / 1_000
        let rate = Double(next.rawValue - last.ordinal.rawValue) / elapsed
        perSecond += (rate - perSecond) * min(1, elapsed / Self.seconds)
    }
}
