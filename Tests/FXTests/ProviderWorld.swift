import Foundation
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanFX
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire

/// A real ledger, and a provider with its real file. Each debtor has a feed of its own, as if it had its own shard.
///
/// ```
///  wallet 3 ──source leg──▶ 4   provider   5 ──destination leg──▶ acquirer 6
/// ```
final class ProviderWorld {
    static let (wallet, receiver, payer, acquirer) = (
        ParticipantID(3), ParticipantID(4), ParticipantID(5), ParticipantID(6)
    )
    struct Crash: Error {}
    struct Restless: Error {}

    let from, to: UInt16
    let ledger: ShardLedger
    var rates: RateTable
    private(set) var now = noon
    private(set) var store: CountingStore
    var file: ExchangeFile { store.file }
    /// The last record of each id, with its decision.
    private(set) var decided: [TransactionID: PaymentNotification] = [:]
    /// What the provider has sent, and what it has not booked yet.
    var underWay: [ExchangeBook.Step] = []
    var replies: [(ExchangeBook.Step, RecordResult)] = []
    /// What a killed provider has sent. Nobody gets the replies.
    var late: [ExchangeBook.Step] = []
    /// All that the provider has ever sent.
    private(set) var sent: [Instruction] = []

    private let directory = TemporaryDirectory()
    private var entries: EntrySequence
    private var index = LogIndex.zero
    private var sequence: UInt64 = 0
    private var feeds: [ParticipantID: [PaymentNotification]] = [:]

    var path: String { directory.path + "/exchanges.sqlite" }
    var today: BusinessDay { ClearingCalendar().day(at: now) }
    var book: ExchangeBook {
        ExchangeBook(store, currencies: [Self.receiver: from, Self.payer: to], rates: rates, at: now)
    }

    /// By default, EUR 1.00 buys CNY 7.75.
    init(from: UInt16 = 978, to: UInt16 = 156, fee: UInt64 = 0, products: ProductLimits = ProductLimits()) throws {
        (self.from, self.to) = (from, to)
        rates = RateTable([
            Rate(
                validFrom: .zero, from: CurrencyCode(number: from)!, to: CurrencyCode(number: to)!, numerator: 100,
                denominator: 775, fee: fee, largest: 1_000_000)
        ])
        ledger = ShardLedger(
            shard: ShardID(1), cluster: ClusterID(high: 1, low: 2), slots: SlotMap(shardCount: 1), shardCount: 1,
            calendar: ClearingCalendar(), options: LedgerOptions(products: products))
        entries = ledger.sequence
        entries.version = .highest
        try Data().write(to: URL(filePath: directory.path + "/exchanges.sqlite"))
        store = try CountingStore(path: directory.path + "/exchanges.sqlite")
        for id in [Self.wallet, Self.receiver, Self.payer, Self.acquirer] { set(id, .active) }
        pass(0)
    }

    // MARK: - The cluster

    @discardableResult
    private func entry(_ fill: (inout EntryBuilder) -> Void) -> [Decision] {
        var builder = EntryBuilder()
        var decisions: [Decision] = []
        fill(&builder)
        index = index.next
        ledger.apply(entries.seal(&builder, wall: now, flush: true), index: index, term: Term(1), decisions: &decisions)
        return decisions
    }

    func set(_ id: ParticipantID, _ status: ParticipantStatus) {
        let participant = Participant(
            id: id, kind: .bank, status: status, currency: id <= Self.receiver ? from : to, netDebitCap: 1 << 40)
        let (last, next) = (ledger.directoryCursor, DirectoryVersion(ledger.directoryCursor.rawValue + 1))
        let update = DirectoryUpdate(
            after: last, through: next, newest: next, calendar: ClearingCalendar(), secret: testSecret,
            participants: [Versioned(version: next, record: participant)], permissions: [])
        entry { _ = $0.add(update) }
    }

    /// Blocks the account from which the wallet pays.
    func blockPayer(_ scope: AccountBlock.Scope) {
        let (last, next) = (ledger.directoryCursor, DirectoryVersion(ledger.directoryCursor.rawValue + 1))
        let row = BlockRow(number: 0, block: AccountBlock(participant: Self.wallet, account: 7, scope: scope))
        let update = DirectoryUpdate(
            after: last, through: next, newest: next, calendar: ClearingCalendar(), secret: testSecret,
            participants: [], permissions: [], blocks: [Versioned(version: next, record: row)])
        entry { _ = $0.add(update) }
    }

    /// Reservations time out, and business days open and close.
    func pass(_ seconds: UInt64) {
        now = WallTime(rawValue: now.rawValue + seconds * 1_000_000)
        for end in ledger.overdue(at: now, atMost: 1_000) { decide(end) }
        for marker in ledger.dueMarkers(at: now) {
            // A shard forgets only days whose windows are settled.
            let open = entries.windows.open
            for settled in [entries.windows.settled, open] {
                entries.windows.raise(to: WindowState(open: WindowID(open.rawValue + 1), settled: settled))
                entry { _ in }
            }
            entry { _ = $0.add(marker) }
        }
    }

    /// Replies as a leader does.
    @discardableResult
    func decide(_ record: Instruction) -> RecordResult {
        precondition(record.error == nil, "\(record)")
        let decision = entry { $0.append(record) }[0]
        if record.kind == .queryOrVoid, let reserved = ledger.reservedPayment(record.id) {
            return decide(reserved.cancelling)
        }
        if ledger.isExpired(record.id.day) { return .expired }
        if decision.status == .needsDuplicateCheck, var first = decided[record.id] {
            first.decision.statusCode = SubmitStatus.duplicate.rawValue
            let isSame = ShardLedger.compare(new: record, stored: first.payment) == .duplicate
            return isSame ? .decided(first.decision) : .conflict(first.decision)
        }
        guard decision.outcome?.isKept == true else { return .decided(decision) }
        decided[record.id] = PaymentNotification(decision, record)
        // Only the sender is notified of its `queryOrVoid`, and of a rejection without a reservation.
        let isOpenToCreditor =
            decision.outcome == .accepted || decision.outcome == .reserved || record.act?.isEnd == true
        let parties = [record.id.debtor] + (isOpenToCreditor ? [record.creditor] : [])
        if parties.contains(Self.receiver) || parties.contains(Self.payer) {
            feeds[record.id.debtor, default: []].append(PaymentNotification(decision, record))
        }
        return .decided(decision)
    }

    func outcome(of id: TransactionID) -> Outcome? { decided[id]?.decision.outcome }

    func newID(of debtor: ParticipantID) -> TransactionID {
        sequence += 1
        return TransactionID(debtor: debtor, instructing: debtor, day: today, sequence: sequence)
    }

    /// The provider has 10 seconds.
    ///
    /// - Parameter price: by default, the quote.
    @discardableResult
    func order(_ amount: UInt64, price: UInt64? = nil, id: TransactionID? = nil) throws -> Instruction {
        var source = try Instruction.sourceLeg(
            id ?? newID(of: Self.wallet),
            paying: price ?? rates.quote(amount: amount, from: from, to: to, at: now).price,
            currency: from, to: Self.receiver,
            for: ExchangeOrder(amount: amount, payee: Self.acquirer, provider: Self.payer), timeout: .seconds(10))
        source.debtorAccount = 7
        decide(source)
        return source
    }

    /// The acquirer refunds the destination leg.
    func refund(_ amount: UInt64, of source: Instruction) {
        decide(.refund(amount, of: source.destinationLeg(in: to)!, id: newID(of: Self.acquirer)))
    }

    /// What the ledger has given back to the payer of this source leg.
    func repaid(_ source: Instruction) -> UInt64 {
        sum { $0.id.debtor == Self.receiver && ($0.refund?.original ?? $0.payoutSource) == source.id }
    }

    /// What the payee has of it.
    func kept(_ source: Instruction) -> UInt64 {
        let id = source.id.destinationLeg(by: Self.payer)
        return sum { $0.sourceLegID == source.id } - sum { $0.refund?.original == id && $0.id.debtor == Self.acquirer }
    }

    func sum(where counts: (Instruction) -> Bool) -> UInt64 {
        decided.values.reduce(0) {
            $0 + ($1.decision.outcome == .accepted && counts($1.payment) ? $1.payment.amount : 0)
        }
    }

    // MARK: - The provider

    /// One transaction of the provider.
    ///
    /// - Parameters:
    ///   - lines: how many lines it reads of a debtor's feed.
    ///   - commits: otherwise it is killed before the sync.
    /// - Returns: whether it has read or sent anything.
    @discardableResult
    func turn(lines: (ParticipantID) -> Int = { _ in .max }, commits: Bool = true) throws -> Bool {
        var isBusy = !replies.isEmpty
        defer { replies = [] }
        do {
            let steps = try file.change {
                var steps: [ExchangeBook.Step] = []
                for (debtor, feed) in feeds.sorted(by: { $0.key < $1.key }) {
                    let cursor = try file.cursor(of: debtor).flatMap { Int($0) } ?? 0
                    let read = feed[cursor...].prefix(lines(debtor))
                    if read.isEmpty { continue }
                    isBusy = true
                    steps += try read.filter { !ledger.isExpired($0.payment.id.day) }.compactMap(book.receive)
                    try file.save(cursor: "\(read.endIndex)", of: debtor)
                }
                for (step, result) in replies { try book.receive(result, of: step) }
                steps += try book.takeSteps()
                try file.prune(on: today)
                if !commits { throw Crash() }
                return steps
            }
            underWay += steps
            sent += steps.map(\.record)
            return isBusy || !steps.isEmpty
        } catch is Crash {
            return true
        }
    }

    /// All that the provider has sent arrives.
    func deliver() {
        for step in late { decide(step.record) }
        replies += underWay.map { ($0, decide($0.record)) }
        (underWay, late) = ([], [])
    }

    /// The provider runs without failures until it waits.
    func run() throws {
        for _ in 0..<1_000 {
            deliver()
            if try !turn() { return }
        }
        throw Restless()
    }

    /// The provider runs all the time, and a day is not forgotten within a step.
    func run(days: Int) throws {
        for _ in 0..<days {
            pass(86_400)
            try run()
            pass(100)
            try run()
        }
    }

    /// Starts the provider again.
    ///
    /// - Parameter backup: the content of its file from now on.
    /// - Returns: the content before.
    @discardableResult
    func restart(from backup: Data? = nil) throws -> Data {
        let (url, other) = (URL(filePath: path), directory.path + "/other")
        try Data().write(to: URL(filePath: other))
        // The last connection empties the write-ahead log.
        store = try CountingStore(path: other)
        let content = try Data(contentsOf: url)
        try backup?.write(to: url)
        (store, replies, late, underWay) = (try CountingStore(path: path), [], late + underWay, [])
        return content
    }
}

/// The provider's file, and how much is read of it.
final class CountingStore: ExchangeStore {
    let file: ExchangeFile
    private(set) var refundsRead = 0

    init(path: String) throws { file = try ExchangeFile(path: path) }

    func exchange(_ id: TransactionID) throws -> Exchange? { try file.exchange(id) }
    func exchange(deliveredBy id: TransactionID) throws -> Exchange? { try file.exchange(deliveredBy: id) }
    func exchanges(dueAt time: WallTime) throws -> [Exchange] { try file.exchanges(dueAt: time) }
    func save(_ exchange: Exchange) throws { try file.save(exchange) }
    func remove(_ id: TransactionID) throws { try file.remove(id) }
    func add(_ refund: Instruction, of payment: TransactionID) throws -> Bool { try file.add(refund, of: payment) }

    func refund(of payment: Instruction, after position: UInt64) throws -> (position: UInt64, record: Instruction)? {
        let next = try file.refund(of: payment, after: position)
        if next != nil { refundsRead += 1 }
        return next
    }
}

extension Instruction {
    /// The source leg that a payout gives back, as docs/reference/protocol.md says.
    fileprivate var payoutSource: TransactionID {
        var id = TransactionID.none
        (id.parties, id.dayAndSequence) = (agreement, reference)
        return id
    }
}
