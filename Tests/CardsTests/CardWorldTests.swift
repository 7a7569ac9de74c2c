import SuanpanCards
import SuanpanClearingModel
import SuanpanWire
import Testing

/// The real link and the simulated issuer, between a model of the ledger and a wire that loses, delays and repeats.
struct CardWorldTests {
    @Test(arguments: 0..<4 as Range<UInt64>)
    func theBooksAreEqual(group: UInt64) throws {
        for seed in 25 * group..<25 * group + 25 {
            var world = try CardWorld(seed: seed, without: nil)
            #expect(try world.run() == [], "seed \(seed)")
        }
    }

    @Test(arguments: CardWorld.Rule.allCases)
    fileprivate func eachRuleIsNeeded(rule: CardWorld.Rule) throws {
        let breaks = try (0..<UInt64(100)).contains { seed in
            var world = try CardWorld(seed: seed, without: rule)
            return try world.run().contains { $0.hasPrefix("the issuer has") }
        }
        #expect(breaks)
    }
}

private struct CardWorld {
    enum Rule: CaseIterable { case rowFirst, askTheLedger, repeatReversal, repeatRefund, issuerRemembersReversal }

    private enum Event {
        case pay(Instruction), end(TransactionID, Outcome), refund(Instruction)
        case toLedger(Instruction), toIssuer(CardMessage), toLink(CardLink.Input)
    }

    private let without: Rule?
    private var random: SeededRandom
    /// In milliseconds. Faults end after a minute.
    private var now: UInt64 = 0
    private var events: [(time: UInt64, event: Event)] = []
    private var ledger: [TransactionID: (record: Instruction, outcome: Outcome)] = [:]
    private var feed: [PaymentNotification] = []
    /// How far the link has read the feed, as on its disk.
    private var cursor = 0
    private let book = MemoryBook()
    private var link: CardLink
    private var issuer = SimulatedIssuer()
    private var requested: Set<String> = []
    private var errors: [String] = []

    init(seed: UInt64, without: Rule?) throws {
        (self.without, random) = (without, SeededRandom(seed: seed))
        link = try CardLink(network: network, yearLimit: .max, book: book)
        events = [(0, .toLink(.connected))]
        for sequence in 1...20 as ClosedRange<UInt64> {
            events.append((random.below(30_000), .pay(cardPayment(sequence, amount: 10 + random.below(1_100_000)))))
        }
    }

    private mutating func fault(_ percent: UInt64) -> Bool { now < 60_000 && random.below(100) < percent }

    private mutating func carry(_ event: Event) {
        for _ in 0..<(fault(15) ? 0 : fault(10) ? 2 : 1) {
            events.append((now + random.below(fault(15) ? 12_000 : 500), event))
        }
    }

    /// Returns what is wrong when all is quiet.
    mutating func run() throws -> [String] {
        while now < 80_000 || now < 300_000 && book.rows.values.contains(where: { !$0.state.isFinished }) {
            now += 250
            let due = events.filter { $0.time <= now }
            events.removeAll { $0.time <= now }
            try step(due.compactMap { try handle($0.event) })
        }
        errors += book.rows.values.filter { !$0.state.isFinished }.map { "\($0.record.id) stays \($0.state)" }
        for (id, (record, outcome)) in ledger {
            let booked = issuer.bookings["\(id)", default: 0]
            let moved = outcome.isAccepted ? Int(record.amount) * (record.refund == nil ? 1 : -1) : 0
            if booked != moved { errors.append("the issuer has \(booked) for \(id), and the ledger \(moved)") }
        }
        if !ledger.values.contains(where: \.outcome.isAccepted) { errors.append("nothing was paid") }
        return errors
    }

    private mutating func handle(_ event: Event) throws -> CardLink.Input? {
        switch event {
        case .pay(let payment):
            decide(payment, .reserved)
            events.append((now + 10_000, .end(payment.id, .debtorTimeout)))
            if fault(15) { events.append((now + random.below(2_000), .end(payment.id, .voided))) }
        case .end(let id, let outcome): if let (record, old) = ledger[id], old == .reserved { decide(record, outcome) }
        case .refund(let record): decide(record, .accepted)
        case .toLedger(let response):
            _ = try handle(.end(response.id, response.act == .accept ? .accepted : response.reason!))
            carry(.toLink(.decision(response.id, Decision(ledger[response.id]!.outcome))))
        case .toIssuer(let message):
            let isEarly = message.kind == .reversal && issuer.bookings[message[.payment]!] == nil
            let forgets = isEarly && without == .issuerRemembersReversal
            let response = forgets ? message.response(code: "00") : issuer.respond(to: message)
            carry(.toLink(.received(try response!.encoded())))
        case .toLink(let input): return input
        }
        return nil
    }

    private mutating func decide(_ record: Instruction, _ outcome: Outcome) {
        ledger[record.id] = (record, outcome)
        // Only its sender is notified of a cancellation.
        if outcome != .voided { feed.append(PaymentNotification(Decision(outcome), record)) }
        guard outcome.isAccepted, record.refund == nil, fault(50) else { return }
        for part in 0..<2 as Range<UInt64> {
            let back = refund(2 * record.id.sequence + part, record.amount / 2, of: record)
            events.append((now + random.below(3_000), .refund(back)))
        }
    }

    private mutating func step(_ inputs: [CardLink.Input]) throws {
        // A subscription may lag, or begin before its cursor.
        let lines = fault(30) ? nil : Array(feed[(fault(2) ? 0 : cursor)...])
        let before = (book.rows, cursor)
        let outputs = try link.step(inputs + [.events(lines ?? [])], at: now)
        if lines != nil { cursor = feed.count }
        let crashes = fault(outputs.isEmpty ? 1 : 5)
        let isSynced = !crashes || fault(50)
        if !isSynced { (book.rows, cursor) = before }
        for output in outputs where (isSynced || without == .rowFirst) && !(crashes && fault(30)) {
            try perform(output)
        }
        guard crashes else { return }
        link = try CardLink(network: network, yearLimit: .max, book: book)
        events.append((now, .toLink(.connected)))
    }

    private mutating func perform(_ output: CardLink.Output) throws {
        switch output {
        case .send(let message):
            if message.kind == .request, !requested.insert(message[.payment]!).inserted {
                errors.append("a second 0200")
            }
            carry(.toIssuer(message))
            if message.kind == .reversal && without == .repeatReversal
                || message.kind == .refund && without == .repeatRefund
            {
                events.append((now, .toLink(.received(try message.response(code: "00")!.encoded()))))
            }
        case .respond(let response):
            carry(.toLedger(response))
            if without == .askTheLedger, let reason = response.act == .reject ? response.reason : nil {
                events.append((now, .toLink(.decision(response.id, Decision(reason)))))
            }
        case .disconnect: events.append((now, .toLink(.connected)))
        case .log: break
        }
    }
}

private final class MemoryBook: CardBook {
    var rows: [TransactionID: CardRow] = [:]

    func row(_ id: TransactionID) -> CardRow? { rows[id] }
    func row(reference: UInt64) -> CardRow? { rows.values.first { $0.reference == reference } }
    func newest() -> CardRow? { rows.values.max { $0.reference < $1.reference } }
    func put(_ row: CardRow) { rows[row.record.id] = row }
    func makeDue() { for id in Array(rows.keys) { rows[id]?.due = .zero } }
    func spent(by card: UInt64, on days: ClosedRange<BusinessDay>) -> UInt64 { 0 }
    func deleteSome(before day: BusinessDay) {}

    func rows(dueAt now: MonotonicTime, limit: Int) -> [CardRow] {
        rows.values.filter { $0.due <= now && !$0.state.isFinished && $0.state != .unresolved }
            .sorted { $0.reference < $1.reference }
    }
}
