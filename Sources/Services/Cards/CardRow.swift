import SuanpanClearingModel
import SuanpanText

/// What the link knows of a payment, signing or refund. Each message to the issuer is made from a row that is on disk.
package struct CardRow: Hashable, Sendable {
    /// The file has the raw values.
    package enum State: Int, CaseIterable, Sendable {
        /// A payment waits for its outcome, or a refund for that of its original.
        case open
        /// The link repeats the 0420, or the 0220, until the issuer confirms it.
        case reversing, refunding
        /// The link cannot know what is right, so an operator decides.
        case unresolved
        /// Ledger and issuer both have it, or neither has.
        case booked, reversed

        package var isFinished: Bool { self == .booked || self == .reversed }
    }

    /// What the cardholder pays or gets back: fields 6, 10 and 51.
    package struct Billing: Hashable, Sendable {
        package var amount, rate, currency: UInt64
    }

    /// The retrieval reference. It only grows. That of a signing is the number of its agreement too.
    package let reference: UInt64
    /// 1 to 999,999, and then 1 again. So it cannot identify a row.
    package let trace: UInt64
    package let time: WallTime
    package let record: Instruction
    package var state = State.open
    /// A payment has it once the issuer has approved it in time.
    package var billing: Billing?
    /// The sum of a payment's refunds.
    package var refunded: UInt64 = 0
    /// When the link next looks at an unfinished row.
    package var due = MonotonicTime.zero
    /// Whether this is a signing that has neither failed nor been ended. Such a row is never deleted.
    package var bindsCard = false

    /// A signing without a first payment only verifies the account.
    var requestKind: CardMessage.Kind { record.kind == .sign && record.amount == 0 ? .verification : .request }
    var approval: Instruction { record.kind == .sign ? record.accepting(agreement: reference) : record.accepting }

    /// What counts towards its card's year.
    package var spent: UInt64 { record.refund == nil && state != .reversing && state != .reversed ? record.amount : 0 }

    /// The 0100, 0200, 0420 or 0220 of this row.
    ///
    /// - Parameter payment: the row of the 0100 or 0200, which is this one unless it is a refund.
    func message(_ kind: CardMessage.Kind, payment: CardRow) -> CardMessage {
        let paid = payment.record
        let acquirer = payment.record.id.instructing.rawValue
        var message = CardMessage(kind)
        message[.processingCode] = kind == .refund ? "200000" : "000000"
        message[.transmitted] = time.cardText
        message[.reference] = reference.zeroPadded(12, radix: 36).uppercased()
        message[.payment] = record.id.description
        message.set(.trace, trace)
        message.set(.amount, record.amount)
        message.set(.currency, record.currency)
        message.set(.acquirer, acquirer)
        message.set(.token, paid.debtorAccount)
        if (1...9_999).contains(paid.purpose) { message.set(.merchantType, paid.purpose) }
        if (1..<1_000_000_000_000_000).contains(paid.merchant) { message.set(.merchant, paid.merchant) }
        if paid.kind == .sign { message[.agreement] = "S\(payment.reference)" }
        if let agreement = paid.usedAgreement { message[.agreement] = "D\(agreement.number)" }
        if kind == .reversal || kind == .refund {
            message[.original] =
                payment.requestKind.rawValue + payment.trace.zeroPadded(6) + payment.time.cardText
                + acquirer.zeroPadded(11) + "00000000000"
        }
        if kind == .refund, let billing {
            message.set(.billingAmount, billing.amount)
            message.set(.billingRate, billing.rate)
            message.set(.billingCurrency, billing.currency)
        }
        return message
    }
}

extension WallTime {
    /// `MMDDhhmmss` in UTC, as in field 7.
    var cardText: String { String(stamp.filter(\.isNumber).suffix(10)) }
}

/// The rows of one link. The caller of `CardLink.step` makes each step one transaction.
package protocol CardBook: AnyObject {
    func row(_ id: TransactionID) throws -> CardRow?
    func row(reference: UInt64) throws -> CardRow?
    /// The row with the highest reference.
    func newest() throws -> CardRow?
    func put(_ row: CardRow) throws
    /// Rows that are open, reversing or refunding. The rows that have been due for longest come first.
    func rows(dueAt now: MonotonicTime, limit: Int) throws -> [CardRow]
    /// Makes every row due that is open, reversing or refunding.
    func makeDue() throws
    /// The sum of `CardRow.spent`.
    func spent(by card: UInt64, on days: ClosedRange<BusinessDay>) throws -> UInt64
    /// Deletes a few of the oldest finished rows that bind no card, if their day is earlier.
    func deleteSome(before day: BusinessDay) throws
}
