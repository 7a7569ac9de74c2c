import ClearingModel
import Text
import Wire

/// A payment in a statement, or in a participant's own list. It has 32 bytes, because there may be millions of them.
package struct BookedPayment: Hashable, Sendable {
    /// The id as one number: debtor, instructing participant, day and sequence. Statements are in this order.
    let key: UInt128
    /// In minor units.
    package let amount: UInt64
    /// Who was paid. A participant's own list only says whether it was this participant; `none` = it was not.
    let creditor: ParticipantID
    /// The line of a participant's own list, from 1.
    let line: UInt32

    init(id: TransactionID, amount: UInt64, creditor: ParticipantID = .none, line: UInt32 = 0) {
        let parties = UInt64(id.debtor.rawValue) << 32 | UInt64(id.instructing.rawValue)
        let dayFirst = id.dayAndSequence << 48 | id.dayAndSequence >> 16
        key = UInt128(parties) << 64 | UInt128(dayFirst)
        self.amount = amount
        self.creditor = creditor
        self.line = line
    }

    package var id: TransactionID {
        let (parties, dayFirst) = (UInt64(truncatingIfNeeded: key >> 64), UInt64(truncatingIfNeeded: key))
        return TransactionID(
            debtor: ParticipantID(UInt32(parties >> 32)),
            instructing: ParticipantID(UInt32(truncatingIfNeeded: parties)),
            dayAndSequence: dayFirst << 16 | dayFirst >> 48)
    }
}

/// What a participant has paid and received in one window.
package struct Statement: Sendable {
    package let participant: ParticipantID
    /// In the order of their ids.
    package let payments: [BookedPayment]

    private static let chunkSize = 1 << 20

    /// CSV with a line for each payment, or a JSON object for each. All replicas give the same bytes.
    ///
    /// - Parameter write: gets the text in chunks of whole lines. So a long statement needs no memory for its text.
    package func write(asJSON isJSON: Bool, to write: ([UInt8]) -> Void) {
        var bytes: [UInt8] = []
        var ids = IDWriter()
        if !isJSON { bytes.append(contentsOf: "id,type,amountMinorUnits,creditor\n".utf8) }
        let (idEnd, typeEnd) = isJSON ? ("\", \"type\": \"", "\", \"amount\": ") : (",", ",")
        let amountEnd = isJSON ? ", \"creditor\": " : ","
        for payment in payments {
            if isJSON { bytes.append(contentsOf: "{\"id\": \"".utf8) }
            ids.append(payment.id, to: &bytes)
            bytes.append(contentsOf: idEnd.utf8)
            bytes.append(contentsOf: (payment.id.debtor == participant ? "debit" : "credit").utf8)
            bytes.append(contentsOf: typeEnd.utf8)
            bytes.append(number: payment.amount)
            bytes.append(contentsOf: amountEnd.utf8)
            bytes.append(number: UInt64(payment.creditor.rawValue))
            bytes.append(contentsOf: (isJSON ? "}\n" : "\n").utf8)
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

    package init(participant: ParticipantID, window: WindowID) {
        self.participant = participant
        self.window = window
        sums = SettlementRow(participant: participant, currency: 0)
    }

    /// Takes the payments of this window. Deposits and withdrawals are in no window, and some signings pay nothing.
    package mutating func receive(_ lines: [FeedLine]) {
        for line in lines {
            guard line.decision.window == window, line.decision.outcomeCode == Outcome.accepted.rawValue,
                line.payment.kind?.isPayment == true, line.payment.amount > 0
            else { continue }
            let payment = line.payment
            if payment.id.debtor == participant {
                sums.debits += UInt128(payment.amount)
                sums.debitCount += 1
            } else {
                sums.credits += UInt128(payment.amount)
                sums.creditCount += 1
            }
            payments.append(BookedPayment(id: payment.id, amount: payment.amount, creditor: payment.creditor))
        }
    }

    /// Whether the payments so far are those of the closed report.
    ///
    /// - Parameter report: `nil` = the participant has no payments in this window.
    package func isComplete(_ report: SettlementRow?) -> Bool {
        let report = report ?? SettlementRow(participant: participant, currency: 0)
        return sums.debits == report.debits && sums.credits == report.credits
            && sums.debitCount == report.debitCount && sums.creditCount == report.creditCount
    }

    /// The statement. The collector is empty afterwards.
    package mutating func take() -> Statement {
        var all: [BookedPayment] = []
        swap(&all, &payments)
        all.sort { $0.key < $1.key }
        return Statement(participant: participant, payments: all)
    }
}
