/// What a claim says: which payment is to pay a bill. The first claim with an id wins.
public struct Claim: Hashable, Sendable {
    /// The payment that is to pay the bill. Its instructing participant sends the claim.
    public let payment: TransactionID
    /// The payment's kind, for which the sender needs the debtor's permission.
    package let kindCode: UInt8
    /// If the payment is a source leg, the participant that pays the destination leg; otherwise `none`.
    public let provider: ParticipantID
    /// How long the payment has, from the ledger time of the claim, in units of 100 ms.
    public let hold: UInt16

    fileprivate static let holdField = Instruction.Field<UInt16>(offset: 52)
    fileprivate static let kindField = Instruction.Field<UInt8>(offset: 80)

    /// The claim with which an acquirer closes its bill. It names no payment, and no wallet passes it.
    public static let closing = Claim(payment: .none, kindCode: 0, provider: .none, hold: 0)

    /// The id of the payment that credits the acquirer.
    public var credit: TransactionID { provider == .none ? payment : payment.destinationLeg(by: provider) }

    /// The `acceptBy` that the payment must have.
    ///
    /// - Parameter time: the ledger time of the claim.
    public func acceptBy(for bill: Bill, claimedAt time: WallTime, in calendar: ClearingCalendar) -> UInt32 {
        let end = min(time.milliseconds + 100 * UInt64(hold), bill.expiry.milliseconds)
        let start = calendar.start(of: payment.day).milliseconds
        // 0 would mean no limit.
        return end > start ? UInt32(clamping: end - start) : 1
    }

    func error(in record: Instruction) -> String? {
        let isPlain = InstructionKind(rawValue: kindCode)?.isPlain == true
        let namesPayment = payment.isOfPayment && isPlain && (1...Limits.longestTimeout).contains(hold)
        let isBare = record == .claim(self, id: record.id, secret: record.billSecret)
        if record.id.isClaim, record.billSecret != 0, namesPayment || self == .closing, isBare { return nil }
        return "a claim has an id with instructing participant 0 and a bill's secret; unless it closes the bill, also "
            + "the id and kind of a payment, a hold of 1 to \(Limits.longestTimeout), and perhaps an FX provider"
    }
}

extension Claim {
    public init(for payment: Instruction, hold: UInt16) {
        self.init(
            payment: payment.id, kindCode: payment.kindCode, provider: payment.order?.provider ?? .none, hold: hold)
    }
}

extension TransactionID {
    /// Whether this is the id of a claim. No participant has this id for itself.
    @inlinable public var isClaim: Bool { instructing == .none && debtor != .none && !isNote }
}

extension Instruction {
    /// Claims a bill. The payment may be sent only after this claim is `noted`.
    public static func claim(_ claim: Claim, id: TransactionID, secret: UInt64) -> Instruction {
        var record = Instruction(id: id, kind: .claim, amount: 0, currency: 0, creditor: claim.provider)
        record.relatedID = claim.payment
        record[Claim.kindField] = claim.kindCode
        record[Claim.holdField] = claim.hold
        record.billSecret = secret
        return record
    }

    /// What this claim says. `nil` = the record is not a claim.
    public var claim: Claim? {
        guard kind == .claim else { return nil }
        return Claim(
            payment: relatedID, kindCode: self[Claim.kindField], provider: creditor, hold: self[Claim.holdField])
    }

    /// Asks for the outcome of the payment that a claim names, and whether it has the bill's terms. It changes nothing.
    ///
    /// - Parameter sender: a participant that the certificate names.
    public static func inquiry(
        about payment: TransactionID, for bill: Bill, acceptBy: UInt32, from sender: ParticipantID
    ) -> Instruction {
        var record = Instruction(
            id: payment, kind: .inquiry, amount: bill.terms.amount, currency: bill.terms.currency, creditor: sender)
        record.relatedID = bill.id
        record.creditorAccount = bill.terms.account
        record.merchant = bill.terms.merchant.rawValue
        record.acceptBy = acceptBy
        return record
    }

    /// Whether a record with the id of this inquiry follows the claim. With another deadline, it could be accepted
    /// after somebody has passed the claim, so it must never count.
    package func asksAbout(_ stored: Instruction) -> Bool { stored.bill == relatedID && stored.acceptBy == acceptBy }

    /// Whether a payment gives the acquirer what this inquiry says that the bill is for.
    package func isSatisfied(by payment: Instruction) -> Bool {
        // A destination leg names no merchant.
        let isForMerchant = payment.merchant == merchant || payment.merchant == 0 && payment.sourceLegID != nil
        return isForMerchant && payment.creditor == relatedID.debtor && payment.creditorAccount == creditorAccount
            && payment.amount == amount && payment.currency == currency
    }

    var inquiryError: String? {
        let isBare =
            !needsAuthorisation && purpose | timeoutOrReason == 0 && debtorAccount | reference | agreement == 0
            && digest == (0, 0, 0, 0)
        if id.isOfPayment, relatedID.isBill, creditor != .none, acceptBy != 0, isBare { return nil }
        return "an inquiry has the id and acceptBy of a payment, the id, merchant, account, amount and currency of its "
            + "bill, its sender as creditor, and nothing else"
    }
}
