import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// An id in the order of statements: by debtor, instructing participant, day and sequence.
struct PaymentKey: Hashable, Comparable {
    private let parties: UInt64
    private let dayFirst: UInt64

    init(_ id: TransactionID) {
        parties = UInt64(id.debtor.rawValue) << 32 | UInt64(id.instructing.rawValue)
        dayFirst = id.dayAndSequence << 48 | id.dayAndSequence >> 16
    }

    var id: TransactionID {
        TransactionID(
            debtor: ParticipantID(UInt32(parties >> 32)),
            instructing: ParticipantID(UInt32(truncatingIfNeeded: parties)),
            dayAndSequence: dayFirst << 16 | dayFirst >> 48)
    }

    static func < (a: Self, b: Self) -> Bool { (a.parties, a.dayFirst) < (b.parties, b.dayFirst) }
}

/// A payment in a statement. It has 48 bytes, because there may be millions of them.
package struct BookedPayment: Hashable, Sendable {
    let key: PaymentKey
    /// In minor units.
    package let amount: UInt64
    /// The sender's own number for the purchase; 0 = none.
    let reference: UInt64
    /// The ledger time at which it was accepted.
    let time: WallTime
    let creditor: ParticipantID
    let currency: UInt16

    package var id: TransactionID { key.id }
}

/// What a participant has paid and received in one window.
package struct Statement: Sendable {
    package let participant: ParticipantID
    package let window: WindowID
    /// In the order of their ids.
    package let payments: [BookedPayment]

    private static let chunkSize = 1 << 20

    /// CSV with a line for each payment, or a JSON object for each. All replicas give the same bytes.
    ///
    /// No field is free text, so nothing needs to be escaped, and a line needs no String.
    ///
    /// - Parameter write: gets the text in chunks of whole lines. So a long statement needs no memory for its text.
    package func write(asJSON isJSON: Bool, to write: ([UInt8]) -> Void) {
        let columns = ["id", "type", "amountMinorUnits", "currency", "counterparty", "reference", "time", "window"]
        var bytes = isJSON ? [] : CSVWriter(columns).bytes
        var ids = IDWriter()
        var dates: [UInt64: String] = [:]
        // A participant has one currency.
        let currency = Money.letters(payments.first?.currency ?? 0)
        func append(_ text: String) { bytes.append(contentsOf: text.utf8) }
        func append(_ text: String, _ number: UInt64, width: Int = 2) {
            append(text)
            bytes.append(number: number, width: width)
        }
        func endField(json: String) { append(isJSON ? json : ",") }
        for payment in payments {
            let isDebit = payment.id.debtor == participant
            if isJSON { append(#"{"id": ""#) }
            ids.append(payment.id, to: &bytes)
            endField(json: #"", "type": ""#)
            append(isDebit ? "debit" : "credit")
            endField(json: #"", "amount": "#)
            bytes.append(number: payment.amount)
            endField(json: #", "currency": ""#)
            append(currency)
            endField(json: #"", "counterparty": "#)
            bytes.append(number: UInt64((isDebit ? payment.creditor : payment.id.debtor).rawValue))
            endField(json: #", "reference": "#)
            if payment.reference != 0 { bytes.append(number: payment.reference) } else if isJSON { append("null") }
            endField(json: #", "time": ""#)
            let (day, time) = payment.time.milliseconds.quotientAndRemainder(dividingBy: 86_400_000)
            if dates[day] == nil { dates[day] = payment.time.date }
            append(dates[day, default: ""])
            append("T", time / 3_600_000)
            append(":", time / 60_000 % 60)
            append(":", time / 1_000 % 60)
            append(".", time % 1_000, width: 3)
            append(isJSON ? #"Z", "window": "# : "Z,", UInt64(window.rawValue), width: 1)
            append(isJSON ? "}\n" : "\n")
            if bytes.count >= Self.chunkSize {
                write(bytes)
                bytes.removeAll(keepingCapacity: true)
            }
        }
        if !bytes.isEmpty { write(bytes) }
    }
}

/// Collects the payments of a statement from the subscriptions of all shards.
///
/// The closed report of the participant's own shard has the same sums. It gets them in another way: from the accounts,
/// and from the credits that other shards send.
package struct StatementCollector: Sendable {
    private let participant: ParticipantID
    private let window: WindowID
    private var payments: [BookedPayment] = []
    /// The sums of the payments received so far.
    package private(set) var sums: SettlementRow
    /// The net positions that the received payments of other windows add up to.
    package private(set) var otherNets: [WindowID: Int128] = [:]

    package init(participant: ParticipantID, window: WindowID) {
        self.participant = participant
        self.window = window
        sums = SettlementRow(participant: participant, currency: 0)
    }

    /// Takes the payments of this window. Deposits and withdrawals are in no window, and some signings pay nothing.
    package mutating func receive(_ lines: [PaymentNotification]) {
        for line in lines {
            guard line.decision.outcomeCode == Outcome.accepted.rawValue,
                line.payment.kind?.isPayment == true, line.payment.amount > 0
            else { continue }
            let payment = line.payment
            let isCredit = payment.id.debtor != participant
            guard line.decision.window == window else {
                otherNets[line.decision.window, default: 0] += Int128(payment.amount) * (isCredit ? 1 : -1)
                continue
            }
            sums.add(payment.amount, isCredit: isCredit)
            payments.append(
                BookedPayment(
                    key: PaymentKey(payment.id), amount: payment.amount, reference: payment.reference,
                    time: line.decision.ledgerTime, creditor: payment.creditor, currency: payment.currency))
        }
    }

    /// Whether the payments so far are those of the closed report.
    ///
    /// - Parameter report: `nil` = the participant has no payments in this window.
    package func isComplete(_ report: SettlementRow?) -> Bool { sums.hasPayments(of: report) }

    /// The statement. The collector is empty afterwards.
    package mutating func take() -> Statement {
        var all: [BookedPayment] = []
        swap(&all, &payments)
        all.sort { $0.key < $1.key }
        return Statement(participant: participant, window: window, payments: all)
    }
}

extension SettlementRow {
    package mutating func add(_ amount: UInt64, isCredit: Bool) {
        if isCredit { credits += UInt128(amount) } else { debits += UInt128(amount) }
        if isCredit { creditCount += 1 } else { debitCount += 1 }
    }

    /// Whether the sums and counts equal those of a report's row. A participant without payments has no row.
    package func hasPayments(of report: SettlementRow?) -> Bool {
        let report = report ?? SettlementRow(participant: participant, currency: 0)
        return debits == report.debits && credits == report.credits
            && debitCount == report.debitCount && creditCount == report.creditCount
    }
}
