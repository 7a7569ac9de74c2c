/// A merchant's bill, which any wallet may pay, but only one.
public struct Bill: Hashable, Sendable {
    /// The merchant's acquirer, whose shard decides the claims.
    public let acquirer: ParticipantID
    public let merchant: MerchantID
    /// The bill can be claimed while this day is open.
    public let day: BusinessDay
    /// A number that tells the merchant's bills of one day apart.
    public let number: UInt64

    public init(acquirer: ParticipantID, merchant: MerchantID, day: BusinessDay, number: UInt64) {
        self.acquirer = acquirer
        self.merchant = merchant
        self.day = day
        self.number = number
    }

    /// The id of one of the bill's claims, from 0. Wallets try them in order.
    public func claimID(_ position: Int) -> TransactionID {
        let mixed = [merchant.rawValue, number, UInt64(position)].reduce(0 as UInt64) { sum, word in
            var random = SeededRandom(seed: sum ^ word)
            return random.next()
        }
        return TransactionID(debtor: acquirer, instructing: .none, day: day, sequence: mixed >> 17)
    }
}

/// What a claim says: which payment is to pay a bill. The first claim with an id wins.
public struct Claim: Hashable, Sendable {
    public let bill: Bill
    /// The payment that is to pay the bill. Its instructing participant sends the claim.
    public let payment: TransactionID
    /// How long the payment has, from the ledger time of the claim, in units of 100 ms.
    public let hold: UInt16

    fileprivate static let holdField = Instruction.Field<UInt16>(offset: 52)

    public init(_ bill: Bill, for payment: TransactionID, hold: UInt16) {
        self.bill = bill
        self.payment = payment
        self.hold = hold
    }

    /// The `acceptBy` that the payment must have.
    ///
    /// - Parameter time: the ledger time of the claim.
    public func acceptBy(claimedAt time: WallTime, in calendar: ClearingCalendar) -> UInt32 {
        let end = time.rawValue / 1_000 + 100 * UInt64(hold)
        let start = calendar.start(of: payment.day).rawValue / 1_000
        // 0 would mean no limit.
        return end > start ? UInt32(clamping: end - start) : 1
    }

    func error(in record: Instruction) -> String? {
        let hasFields = payment.isOfPayment && bill.merchant != .zero && (1...Limits.longestTimeout).contains(hold)
        if record.id.isClaim, hasFields, record == .claim(self, id: record.id) { return nil }
        return "a claim has an id with instructing participant 0, the id of a payment, a hold of 1 to "
            + "\(Limits.longestTimeout), a merchant, a bill's number, and nothing else"
    }
}

extension TransactionID {
    /// Whether this is the id of a claim. No participant has this id for itself.
    @inlinable public var isClaim: Bool { instructing == .none && debtor != .none && !isNote }
}

extension Instruction {
    /// Claims a bill. The payment may be sent only after this claim is `noted`.
    public static func claim(_ claim: Claim, id: TransactionID) -> Instruction {
        var record = Instruction(id: id, kind: .claim, amount: 0, currency: 0, creditor: .none)
        record.relatedID = claim.payment
        record[Claim.holdField] = claim.hold
        record.merchant = claim.bill.merchant.rawValue
        record.reference = claim.bill.number
        return record
    }

    /// What this claim says. `nil` = the record is not a claim.
    public var claim: Claim? {
        guard kind == .claim else { return nil }
        let bill = Bill(acquirer: id.debtor, merchant: MerchantID(merchant), day: id.day, number: reference)
        return Claim(bill, for: relatedID, hold: self[Claim.holdField])
    }

    /// Asks for the outcome of the payment that another wallet's claim names. It changes nothing.
    ///
    /// - Parameter sender: a participant that the certificate names.
    public static func inquiry(
        about payment: TransactionID, to merchant: MerchantID, acceptBy: UInt32, from sender: ParticipantID
    ) -> Instruction {
        var record = Instruction(id: payment, kind: .inquiry, amount: 0, currency: 0, creditor: sender)
        record.merchant = merchant.rawValue
        record.acceptBy = acceptBy
        return record
    }

    /// Whether this payment, or response to it, follows a claim. No other payment may resume it without a claim.
    public var paysBill: Bool { acceptBy != 0 && (kind == .qrMerchantPresented && merchant != 0 || order != nil) }

    /// Whether this inquiry is about the bill that a record with the same id pays.
    package func asksAbout(_ stored: Instruction) -> Bool {
        // A source leg names no merchant. Only the claim tells its exact deadline.
        stored.paysBill && (stored.order != nil || stored.merchant == merchant) && stored.acceptBy == acceptBy
    }

    var inquiryError: String? {
        let bare = Self.inquiry(about: id, to: MerchantID(merchant), acceptBy: acceptBy, from: creditor)
        if id.isOfPayment, creditor != .none, self == bare { return nil }
        return "an inquiry has the id, merchant and acceptBy of a payment, its sender as creditor, and nothing else"
    }
}
