import SuanpanClearingModel
import SuanpanWire

/// All replicas of a shard must always have the same settings. Otherwise their ledgers would become different.
package struct LedgerOptions: Hashable, Sendable {
    /// Number of closed business days whose index is kept at least. Ids of forgotten days are `expired`. The state
    /// contains this number, and only a ledger with the same number can be restored from it.
    package var retainedClosedDays: Int
    package var checkpointIntervalBytes: Int
    /// The bits of a fingerprint that are kept: all, except in tests that need two ids with the same fingerprint. Such
    /// tests need 0 `ceilings`: an id above its ceiling is not compared with the keys in the sorted runs.
    package var fingerprintMask: UInt64
    /// Ordinals in a memtable, and cells of ceilings for each open day.
    package var runRecords = Limits.runRecords
    package var ceilings = Limits.ceilings
    /// Number of payments that may be reserved at the same time.
    package var reservations: Int
    /// How many reservations share a bucket of their table when it is full. It affects only speed.
    package var reservationsPerBucket = 4
    package var products: ProductLimits

    package init(
        retainedClosedDays: Int = Limits.usualRetainedDays,
        checkpointIntervalBytes: Int = Limits.checkpointIntervalBytes, fingerprintMask: UInt64 = .max,
        reservations: Int = Limits.reservations, products: ProductLimits = ProductLimits()
    ) {
        precondition(retainedClosedDays >= 0 && checkpointIntervalBytes > 0, "ledger options")
        self.retainedClosedDays = retainedClosedDays
        self.checkpointIntervalBytes = checkpointIntervalBytes
        self.fingerprintMask = fingerprintMask
        self.reservations = reservations
        self.products = products
    }

    func isCheckpointDue(after bytes: UInt64, last: UInt64) -> Bool {
        bytes / UInt64(checkpointIntervalBytes) > last / UInt64(checkpointIntervalBytes)
    }
}

/// The ledger of one clearing shard, and the rules that change it.
///
///     entry (header, sections, records) ──► apply ──► one Decision for each record
///                                             │
///     WHAT CHANGES                            │  CHANGED BY
///     windows and their reports           ◄───┤  headers, creditBatch sections
///     participants, permissions, calendar ◄───┤  directoryUpdate sections
///     blocks                              ◄───┤  directoryUpdate sections
///     open days and the index             ◄───┤  openDay and closeDay sections, records
///     reservations                        ◄───┤  records
///     what products keep                  ◄───┤  records, openDay sections
///     positions in each window            ◄───┤  records, creditBatch sections
///     open and unconfirmed credit batches ◄───┘  records, flush mark, creditConfirmation sections, epochs
///
/// The same entries give the same state on every replica, byte for byte (`stateHash`). For this reason the ledger never
/// reads a clock, a disk or a random source. The ledger is a class with one owner and is never copied, because its
/// tables are large. docs/reference/entries.md has the rules and the formats.
package final class ShardLedger {
    package let shard: ShardID
    package let cluster: ClusterID
    package let slots: SlotMap
    package let shardCount: Int
    package let options: LedgerOptions
    /// Key for the hashes of credit batches and states.
    package let hashKey: SipHash
    /// The cluster's secret, from the first page of the directory that had it. Before that, no business day opens.
    @PrivateStorage package private(set) var secret = ClusterSecret.none
    /// Computes the fingerprints of ids. It is valid only after the shard has the secret.
    @PrivateStorage package private(set) var fingerprint: Fingerprint

    // Position in the log
    @PrivateStorage package internal(set) var appliedIndex = LogIndex.zero
    @PrivateStorage package internal(set) var appliedTerm = Term.zero
    /// The version in the header of the last entry.
    @PrivateStorage package internal(set) var clusterVersion = ClusterVersion.first
    @PrivateStorage package internal(set) var lastLedgerTime = WallTime.zero
    @PrivateStorage package internal(set) var nextOrdinal = Ordinal.zero
    /// Size of all entries that were ever applied, in bytes.
    @PrivateStorage package internal(set) var appliedBytes: UInt64 = 0
    @PrivateStorage package internal(set) var checkpointedBytes: UInt64 = 0
    /// About every 16th request to which the last entry had a response. This is no part of the state.
    package internal(set) var respondedSample: [Ordinal] = []
    /// A hash over all applied entries and their decisions. Each entry adds to the hash of the entries before. Two
    /// replicas that have applied the same index can compare their ledgers with this hash at almost no cost.
    @PrivateStorage package internal(set) var runningHash: UInt64 = 0
    /// The start of every epoch after 0 in which this shard has an entry, ascending.
    package internal(set) var epochStarts: [EpochStart] = []

    // Directory
    @PrivateStorage package internal(set) var calendar: ClearingCalendar
    /// The shard knows all changes of the directory up to this version.
    @PrivateStorage package internal(set) var directoryVersion = DirectoryVersion.zero
    /// The next page of changes must start after this version. Above `directoryVersion` while more pages are to come.
    @PrivateStorage package internal(set) var directoryCursor = DirectoryVersion.zero
    /// The newest version that any page has named. What changed between a page's end and this version comes later.
    /// The shard has the calendar of this version.
    @PrivateStorage package internal(set) var newestDirectory = DirectoryVersion.zero
    let accounts = AccountTable()
    let permissions = PermissionTable()
    let blocks = BlockTable()

    // Windows
    /// The windows in the header of the last entry.
    @PrivateStorage package internal(set) var windowState = WindowState.first
    /// The last closed window; 0 = none.
    @PrivateStorage package internal(set) var closedThrough = WindowID.zero
    /// The last window whose settlement this shard has applied to the settled balances; 0 = none. It is behind
    /// `windowState.settled` while a settled window is not closed here.
    @PrivateStorage package internal(set) var settledThrough = WindowID.zero
    /// The positions in the open window. The row number is the account slot.
    let positions = Storage(repeating: Position(), count: 0)
    /// All windows between `settledThrough` and the open one, ascending.
    var ended: [EndedWindow] = []
    /// The reports of the last closed windows, ascending. There are at most `Limits.keptReports`.
    var reports: [KeptReport] = []

    // Days, ascending
    var days: [Day] = []
    var closedDays: [Day] = []
    /// The newest day that was ever opened; 0 = none.
    var newestDay = BusinessDay(0)

    // The index: see ShardLedger+Index.swift
    /// The horizon in the header of the last entry.
    @PrivateStorage package internal(set) var horizon = Ordinal.zero
    /// The memtables in ascending order, without a gap. The last one is open.
    @PrivateStorage package internal(set) var memtables = [Memtable(from: .zero, digest: 0, ceilings: nil)]
    /// The reserved slots, and the final slots of the memtables.
    let index = IndexPartition()

    /// Payments of open days that wait for authorisation.
    let reservations: ReservationTable
    /// How much of each debtor's funds each other participant keeps reserved. It follows from `reservations`.
    private(set) var reservedSums = CapUsage(.none)
    var products: ProductState

    // Credits
    let openCredits: OpenCredits
    /// The position in these arrays is the number of the other shard.
    package internal(set) var outgoing: [OutgoingCreditStream]
    package internal(set) var incoming: [IncomingCreditStream]
    /// What this shard has put into batches for each participant of another shard, by `AccountRow.cell`.
    var sent = CreditSums()
    /// What the totals of other shards have changed in the last entry. They are not part of the state.
    @PrivateStorage package internal(set) var corrections: [CreditCorrection] = []

    /// Numbers of sections that changed nothing since the process started. They are not part of the state.
    package internal(set) var ignored = (batches: 0, confirmations: 0, updates: 0, markers: 0)
    let scratch = RecordScratch()

    /// A ledger before its first entry. No day is open, and the directory is empty.
    package init(
        shard: ShardID, cluster: ClusterID, slots: SlotMap, shardCount: Int, calendar: ClearingCalendar,
        options: LedgerOptions = LedgerOptions()
    ) {
        precondition(!shard.isDirectory && Int(shard.rawValue) <= shardCount, "a clearing shard of this cluster")
        precondition(shardCount <= Limits.maximumShards, "at most \(Limits.maximumShards) shards")
        self.shard = shard
        self.cluster = cluster
        self.slots = slots
        self.shardCount = shardCount
        self.options = options
        self.calendar = calendar
        fingerprint = Fingerprint(secret: .none, mask: options.fingerprintMask)
        hashKey = SipHash(cluster: cluster)
        reservations = ReservationTable(capacity: options.reservations, rowsPerBucket: options.reservationsPerBucket)
        products = ProductState(options.products)
        openCredits = OpenCredits(shardCount: shardCount, window: WindowState.first.open)
        outgoing = Array(repeating: OutgoingCreditStream(), count: shardCount + 1)
        incoming = Array(repeating: IncomingCreditStream(), count: shardCount + 1)
    }

    /// Takes the cluster's secret. The first one counts for ever, because the index has its fingerprints.
    func learn(_ new: ClusterSecret) {
        guard secret == .none, new != .none else { return }
        secret = new
        fingerprint = Fingerprint(secret: new, mask: options.fingerprintMask)
        reservedSums = CapUsage(new)
        reservations.spread(by: SipHash.factor(.reservations, of: new))
        products.learn(new)
    }

    /// The values from which a new leader continues to count its entries.
    package var sequence: EntrySequence {
        EntrySequence(
            ledgerTime: lastLedgerTime, nextOrdinal: nextOrdinal, windows: windowState, horizon: horizon,
            version: clusterVersion)
    }

    /// Whether all replicas take a checkpoint at this log index. `encodeCheckpoint` sets this to false again.
    package var checkpointDue: Bool { options.isCheckpointDue(after: appliedBytes, last: checkpointedBytes) }
}
