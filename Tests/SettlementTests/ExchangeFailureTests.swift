import ClearingModel
import Participants
import Settlement
import Testing
import Wire

/// The provider's program ends between two steps, records are late, time-outs pass, and payer and payee change their
/// minds. The tests try these events in every order.
struct ExchangeFailureTests {
    @Test func whateverHappensBothOrNobodyIsPaid() {
        var results: [Trial.Result: Int] = [:]
        func goOn(_ trial: Trial, _ events: Int) {
            if let error = trial.error {
                Issue.record("\(error) after \(trial.events)")
                return
            }
            results[trial.result(), default: 0] += 1
            guard events > 0 else { return }
            for event in Trial.Event.allCases {
                var next = trial
                if next.happen(event) { goOn(next, events - 1) }
            }
        }
        goOn(Trial(), 5)
        #expect(results[.onlyOneIsPaid] == nil && results[.bothArePaid] != nil && results[.nobodyIsPaid] != nil)
    }
}

/// An exchange, the provider's program, and the cluster.
private struct Trial {
    enum Event: CaseIterable {
        /// The provider's program takes its next step.
        case step
        /// It takes its next step and ends. Another program begins.
        case death
        /// It sends its next record and ends. The record arrives later.
        case deathAndDelay
        case arrival
        /// 40 seconds pass: more than the timeout of the source leg. That of the destination leg is 70 seconds.
        case wait
        case payerCancels
        case payeeGivesBack
    }

    enum Result { case bothArePaid, nobodyIsPaid, onlyOneIsPaid }

    private static let sourceLeg = ExchangeTests.sourceLeg()
    private static let destinationLeg = ExchangeTests.sourceLeg().destinationLeg(in: 978)!

    private var ledger = ModelLedger()
    private var book = ExchangeBook(providers: ExchangeTests.providers)
    /// What was sent, and has not arrived.
    private var underWay: [Instruction] = []
    private var refunds: UInt64 = 0
    private(set) var events: [Event] = []

    init() {
        ledger.decide(Self.sourceLeg)
        book.receive(ledger.notifications)
    }

    /// Returns `false` if the event is not possible now.
    mutating func happen(_ event: Event) -> Bool {
        events.append(event)
        switch event {
        case .step, .death, .deathAndDelay:
            let records = takeSteps()
            if event == .deathAndDelay {
                underWay += records
            } else {
                for record in records { book.receive([FeedLine(record, ledger.decide(record), at: ledger.time)]) }
            }
            if event != .step { book = ExchangeBook(providers: ExchangeTests.providers) }
            book.receive(ledger.notifications)
            return !records.isEmpty
        case .arrival:
            guard !underWay.isEmpty else { return false }
            for record in underWay { ledger.decide(record) }
            underWay = []
        case .wait:
            guard ledger.hasReservation else { return false }
            ledger.pass(40)
        case .payerCancels:
            guard ledger.outcome(of: Self.sourceLeg) == .reserved else { return false }
            ledger.decide(.queryOrVoid(Self.sourceLeg.id))
        case .payeeGivesBack:
            guard ledger.rest(of: Self.destinationLeg) > 0 else { return false }
            ledger.decide(refund(ledger.rest(of: Self.destinationLeg), of: Self.destinationLeg))
        }
        book.receive(ledger.notifications)
        return true
    }

    private mutating func takeSteps() -> [Instruction] {
        var records: [Instruction] = []
        for step in book.takeSteps(at: WallTime(milliseconds: ledger.time * 1_000)) {
            switch step {
            case .send(let record): records.append(record)
            case .refund(let amount, let payment): records.append(refund(amount, of: payment))
            }
        }
        return records
    }

    private mutating func refund(_ amount: UInt64, of payment: Instruction) -> Instruction {
        refunds += 1
        let id = TransactionID(
            debtor: payment.creditor, instructing: payment.creditor, day: payment.id.day, sequence: refunds)
        return .refund(amount, of: payment, id: id)
    }

    /// What must never be so, not even for a moment.
    var error: String? {
        let isPaid = ledger.outcome(of: Self.sourceLeg) == .accepted
        if isPaid, ledger.outcome(of: Self.destinationLeg) == nil { return "no money was reserved for the payee" }
        if !isPaid, ledger.outcome(of: Self.destinationLeg) == .accepted { return "the provider gets nothing" }
        // As 'suanpan exchange list' does it.
        var list = ExchangeBook(providers: ExchangeTests.providers)
        list.receive(ledger.notifications)
        let isEven = (ledger.rest(of: Self.sourceLeg) > 0) == (ledger.rest(of: Self.destinationLeg) > 0)
        return (list.exchanges.first?.debt == nil) == isEven ? nil : "the list does not say who owes"
    }

    /// What becomes of the exchange if the provider's program lives from now on.
    func result() -> Result {
        var trial = self
        _ = trial.happen(.arrival)
        for _ in 0..<5 {
            while trial.happen(.step) {}
            trial.ledger.pass(40)
            trial.book.receive(trial.ledger.notifications)
        }
        return switch (trial.ledger.rest(of: Self.sourceLeg), trial.ledger.rest(of: Self.destinationLeg)) {
        case (Self.sourceLeg.amount, Self.destinationLeg.amount): .bothArePaid
        case (0, 0): .nobodyIsPaid
        default: .onlyOneIsPaid
        }
    }
}

/// Decides the records of an exchange as docs/reference/entries.md says.
private struct ModelLedger {
    private struct Payment {
        /// The last record that has decided something.
        var record: Instruction
        var outcome: Outcome
        /// In seconds.
        var decidedAt: UInt64
        var deadline: UInt64
    }

    private var payments: [Payment] = []
    /// In seconds.
    private(set) var time: UInt64 = 0

    @discardableResult
    mutating func decide(_ record: Instruction) -> Outcome {
        guard let index = payments.firstIndex(where: { $0.record.id == record.id }) else {
            let isTooMuch =
                record.kind == .refund && refunded(record.relatedID) + record.amount > record.refund!.originalAmount
            let outcome: Outcome = isTooMuch ? .refundExceeded : record.authoriser == nil ? .accepted : .reserved
            let deadline = time + UInt64(record.timeoutOrReason) / 10
            payments.append(Payment(record: record, outcome: outcome, decidedAt: time, deadline: deadline))
            return outcome
        }
        if payments[index].outcome == .reserved, record.act != .payment {
            end(index, record, record.act == .accept ? .accepted : record.reason ?? .voided)
        }
        return payments[index].outcome
    }

    private mutating func end(_ index: Int, _ record: Instruction, _ outcome: Outcome) {
        payments[index].record = record
        payments[index].outcome = outcome
        payments[index].decidedAt = time
    }

    mutating func pass(_ seconds: UInt64) {
        time += seconds
        for index in payments.indices where payments[index].outcome == .reserved && payments[index].deadline < time {
            end(index, payments[index].record.expiring, .debtorTimeout)
        }
    }

    var hasReservation: Bool { payments.contains { $0.outcome == .reserved } }

    /// `nil` = nobody has sent the payment.
    func outcome(of payment: Instruction) -> Outcome? { payments.first { $0.record.id == payment.id }?.outcome }

    /// How much of a payment the creditor has.
    func rest(of payment: Instruction) -> UInt64 {
        outcome(of: payment) == .accepted ? payment.amount - refunded(payment.id) : 0
    }

    private func refunded(_ id: TransactionID) -> UInt64 {
        payments.filter { $0.outcome == .accepted && $0.record.kind == .refund && $0.record.relatedID == id }
            .reduce(0) { $0 + $1.record.amount }
    }

    /// What a provider receives if it subscribes from the start. It is not notified of a payer's cancellation.
    var notifications: [FeedLine] {
        payments.filter { $0.record.kind != .queryOrVoid }.map { FeedLine($0.record, $0.outcome, at: $0.decidedAt) }
    }
}
