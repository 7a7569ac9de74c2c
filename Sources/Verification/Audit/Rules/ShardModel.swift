import SuanpanClearingModel

/// The model of one clearing shard. It was written from the description in docs/reference/entries.md, "Applying an
/// entry of a clearing shard".
///
/// It applies one record after the other, in log order, in one thread. It shares no code with the ledger of the nodes.
/// It forgets no id and no refund, so it needs no memtables, ceilings or sorted runs.
final class ShardModel {
    struct Account: BitwiseCopyable {
        var id: UInt32
        /// The row of the sponsor; −1 if there is none or the shard does not know it yet.
        var sponsorRow: Int32 = -1
        /// The position in `cells` if the participant's home is another shard; otherwise −1.
        var cell: Int32 = -1
        var home: UInt16
        var currency: UInt16 = 0
        var kind: UInt8 = 0
        /// Whether its kind and its status allow it to pay, and to be paid.
        var isPayer = false
        var isPayee = false
        var mayWithdraw = false
        var hasStandIn = false
        /// The participant is indirect, and the shard does not know its sponsor yet.
        var lacksSponsor = false
        var decidesHere = false
        /// Whether its net debit cap was ever lowered, a withdrawal was booked without cover, or credits were taken
        /// back from it or from somebody that it sponsors.
        var wasLowered = false
        var netDebitCap: UInt64 = 0
        /// Deposits less withdrawals.
        var prefunded: Int128 = 0
        var settled: Int128 = 0
        /// Σ credits − Σ debits, and the dues, of all closed windows since the beginning.
        var closedNet: Int128 = 0
        var closedDues: Int128 = 0
        /// Σ credits − Σ debits of all windows that are not settled.
        var net: Int128 = 0
        /// The participant's totals in the open window.
        var totals = WindowTotals()
        /// Amounts reserved for payments that await authorisation.
        var reserved: Int128 = 0
        /// Σ `balance` of the participants that it sponsors.
        var sponsored: Int128 = 0
        var authorisations = Authorisations()

        @inline(__always)
        var maySend: Bool { isPayer && !lacksSponsor }
        @inline(__always)
        var mayReceive: Bool { isPayee && !lacksSponsor }
        /// Settled and posted money, less what is reserved.
        @inline(__always)
        var balance: Int128 { settled + net - reserved }
        @inline(__always)
        var available: Int128 { Int128(netDebitCap) + prefunded + balance + sponsored }
    }

    /// A closed batch that is not confirmed.
    struct Unconfirmed: Equatable {
        var cursor: StreamCursor
        var rows: [CreditRow]
    }

    struct Outgoing: Equatable {
        var last = StreamCursor()
        var confirmed = StreamCursor()
        var unconfirmed: [Unconfirmed] = []
        /// The window through which the credits are complete, according to the last closed batch.
        var completeThrough = WindowID.zero
        /// Rows of windows that ended before the rows were in a batch, oldest window first. In a new epoch, the rows
        /// of each batch that is resent come before them.
        var waiting: [[CreditRow]] = []
        var isHalted = false
        var openLines = 0
        /// All batches so far have paid this.
        var totals = CreditTotals()
        /// In a new epoch, the totals are sent up to this participant. `.max` = nobody waits for totals.
        var notifiedThrough = UInt32.max
    }

    struct Incoming: Equatable {
        var cursor = StreamCursor()
        /// All credits of this window and of earlier ones have arrived.
        var completeThrough = WindowID.zero
        var isHalted = false
        /// All batches so far have credited this.
        var totals = CreditTotals()
        /// As in `Outgoing`.
        var notifiedThrough = UInt32.max
    }

    struct Day: BitwiseCopyable {
        var day: UInt16
        var start: UInt64
    }

    struct CapKey: Hashable {
        var day: UInt16
        var permission: Int
        var debtor: Int
    }

    let shard: Int
    let shardCount: Int
    let topology: ClusterTopology
    let key: SipKey
    let findings: Findings
    let streams: StreamBook
    let directory: DirectoryModel
    let outcomes: OutcomeStore

    // Log position
    var index: UInt64 = 0
    var term: UInt64 = 0
    var ledgerTime: UInt64 = 0
    var nextOrdinal: UInt64 = 0
    var runningHash: UInt64 = 0
    var horizon: UInt64 = 0
    var epochStarts: [EpochStart] = []
    /// The last record that had a fact.
    var lastFact: (ordinal: UInt64, kind: FactBytes.Kind)?

    // Directory
    /// From the first page that had it. No business day opens before.
    private(set) var secret = ClusterSecret.none
    var calendar: ClearingCalendar
    var directoryCursor: UInt64 = 0
    var directoryVersion: UInt64 = 0
    var newestVersion: UInt64 = 0
    /// The version of the last entry. All rules follow it.
    var clusterVersion = ClusterVersion.first
    var accountRows = RowMap()
    let accounts = Column<Account>()
    var onePermissions = RowMap()
    var classPermissions = RowMap()
    let permissions = Column<Permission>()
    var blocks = BlockList()

    // Days
    var openDays: [Day] = []
    /// All days that were closed since the replay began.
    var closedDays: [UInt16] = []
    var newestDay: UInt16 = 0
    var capSums: [CapKey: UInt64] = [:]

    // Windows
    /// From the headers of the entries.
    var windows = WindowState.first
    var closedThrough = WindowID.zero
    var settledThrough = WindowID.zero
    /// The reports of the last closed windows, oldest first.
    var reports: [ReplayedReport] = []
    /// What participants have paid and received in earlier windows that are not closed.
    var earlierTotals: [WindowID: [UInt32: WindowTotals]] = [:]

    /// Payments that await authorisation, by id.
    var reservations: [IDWords: Reservation] = [:]
    /// The sums of the reservations, by the first eight bytes of their ids: debtor and instructing participant.
    let reservedSums = Sums()
    var products: ProductBooks

    // Credits
    /// For each other shard, the credits of each of its participants since the last batch.
    var cells: [Column<CreditRow>]
    var outgoing: [Outgoing]
    var incoming: [Incoming]

    // What was found
    /// The sums of all closed windows since `firstWindow`. The window before it has the net sum of all earlier ones.
    var closedBooks: [BookKey: WindowTotals] = [:]
    /// The replay knows no sums of earlier windows.
    var firstWindow = WindowID(1)
    /// What has changed the money at the central bank, by currency.
    var cash: [UInt16: AuditReport.Cash] = [:]
    /// Deposits and withdrawals among the accepted records.
    var acceptedCash: UInt64 = 0
    var accepted: UInt64 = 0
    var records: UInt64 = 0
    var repeated: UInt64 = 0
    var touched: UInt64 = 0
    /// Ids that were decided before the replay started. Empty if the replay started with the first entry.
    var restored = RestoredIndex()
    /// Set if the ledgers keep only a part of each fingerprint.
    var collisions: MaskedFingerprints?

    init(
        shard: Int, topology: ClusterTopology, directory: DirectoryModel, streams: StreamBook,
        entries: any EntrySource, findings: Findings, limits: ProductLimits = ProductLimits()
    ) {
        self.shard = shard
        self.directory = directory
        self.streams = streams
        self.topology = topology
        self.findings = findings
        outcomes = OutcomeStore(entries: entries)
        products = ProductBooks(limits)
        shardCount = topology.shardCount
        calendar = topology.calendar
        key = SipKey(k0: topology.cluster.high, k1: topology.cluster.low)
        cells = (0...shardCount).map { _ in Column() }
        outgoing = Array(repeating: Outgoing(), count: shardCount + 1)
        incoming = Array(repeating: Incoming(), count: shardCount + 1)
    }

    /// The entry that is applied now, for messages.
    var place: String { "shard \(shard), entry \(index)" }
    func problem(_ text: @autoclosure () -> String) { findings.problem("\(place): \(text())") }

    /// The number of accepted payments.
    var payments: UInt64 { accepted - acceptedCash }

    /// Applies one data entry: its windows, its sections, its records, and its flush mark.
    func apply(_ payload: UnsafeRawBufferPointer, index: UInt64, term: UInt64) throws(DecodeError) {
        let head = try EntryHead(payload)
        self.index = index
        self.term = term
        if head.version < clusterVersion { problem("its version falls from \(clusterVersion) to \(head.version)") }
        clusterVersion = head.version
        if Term(term).epoch > epoch { begin(Term(term).epoch, with: head) }
        if head.ledgerTime <= ledgerTime { problem("ledger time \(head.ledgerTime) does not continue \(ledgerTime)") }
        if head.firstOrdinal != nextOrdinal {
            problem("its first ordinal is \(head.firstOrdinal), the records before it end at \(nextOrdinal)")
        }
        if head.horizon < horizon { problem("its horizon \(head.horizon) is below the one before, \(horizon)") }
        ledgerTime = head.ledgerTime
        horizon = head.horizon
        if head.timeShift != 0 { shiftTimeouts(by: head.timeShift) }
        if head.windows != windows { enter(head.windows) }
        for (type, body) in head.sections { try applySection(type, body) }
        closeWindows()
        applyRecords(head, payload)
        nextOrdinal = head.firstOrdinal + UInt64(head.records)
        if head.isFlush { closeBatches() }
        mix(index)
        mix(term)
        mix(ledgerTime)
        mix(directoryCursor)
    }

    /// The outcome code of an id's last decision; `nil` if the replay knows none (see `wouldKnow`).
    func outcome(of id: IDWords) -> UInt8? { decision(of: id)?.outcome }

    /// The first secret is final.
    func learn(_ new: ClusterSecret) {
        guard secret == .none, new != .none else { return }
        secret = new
        outcomes.key = SipKey(.fingerprints, of: new)
        products.refunds.hash = SipKey(.refunds, of: new)
    }

    @inline(__always)
    func mix(_ word: UInt64) { runningHash = Self.mixed(runningHash, word) }

    /// One step of the running hash.
    @inline(__always)
    static func mixed(_ hash: UInt64, _ word: UInt64) -> UInt64 {
        let product = (hash ^ word) &* 0x9E37_79B9_7F4A_7C15
        return product ^ product >> 32
    }
}
