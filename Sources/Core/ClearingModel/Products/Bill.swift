// An acquirer registers a bill on its own shard. A wallet that knows the bill's token reads it, claims it, and pays it.
// docs/reference/protocol.md, "Paying a bill once", lists the fields of these records.

/// What a merchant wants to be paid.
public struct BillTerms: Hashable, Sendable {
    public var merchant: MerchantID
    /// The token of the merchant's account at its acquirer.
    public var account: UInt64
    /// In minor units.
    public var amount: UInt64
    /// The numeric code of ISO 4217.
    public var currency: UInt16
    /// How long the bill can be paid, in seconds from its registration.
    public var lifetime: UInt32
    /// The acquirer's own number for the bill.
    public var reference: UInt64

    fileprivate static let lifetimeField = Instruction.Field<UInt32>(offset: 48)

    public init(
        merchant: MerchantID, account: UInt64, amount: UInt64, currency: UInt16, lifetime: UInt32, reference: UInt64 = 0
    ) {
        self.merchant = merchant
        self.account = account
        self.amount = amount
        self.currency = currency
        self.lifetime = lifetime
        self.reference = reference
    }

    func error(in record: Instruction) -> String? {
        let token = BillToken(bill: record.id, secret: record.billSecret)
        let hasFields = merchant != .zero && (1...Limits.maximumAmount).contains(amount) && lifetime > 0
        if record.id.isBill, token.secret != 0, hasFields, record == .registration(self, token) { return nil }
        return "a bill has an id with instructing participant 0 and the highest bit, a secret, a merchant, an amount "
            + "of 1 to \(Limits.maximumAmount), a lifetime, a currency, an account, a reference, and nothing else"
    }
}

/// What the QR code of a bill carries. Only those who know it can read the bill and its claims, or claim it.
public struct BillToken: Hashable, Sendable {
    /// The id under which the bill is registered. Others may guess it.
    public let bill: TransactionID
    /// A random number other than 0.
    public let secret: UInt64

    public init(bill: TransactionID, secret: UInt64) {
        self.bill = bill
        self.secret = secret
    }

    /// The second half of the bill's id and the secret, in 16 hexadecimal digits each.
    public var text: String {
        String(UInt128(bill.dayAndSequence) << 64 | UInt128(secret), radix: 16, uppercase: true)
    }

    /// Reads ``text``.
    ///
    /// - Parameter acquirer: the merchant's acquirer, from the directory. Any other participant could register a bill
    ///   of its own with that merchant's number.
    public init?(_ text: String, acquirer: ParticipantID) {
        guard text.utf8.count == 32, let number = UInt128(text, radix: 16) else { return nil }
        bill = TransactionID(debtor: acquirer, instructing: .none, dayAndSequence: UInt64(number >> 64))
        secret = UInt64(truncatingIfNeeded: number)
        guard bill.isBill else { return nil }
    }

    /// The id of one of the bill's claims, from 0. Everybody goes through them in order.
    public func claimID(_ position: Int) -> TransactionID {
        let mixed = [secret, bill.dayAndSequence, UInt64(position)].reduce(0 as UInt64) { sum, word in
            var random = SeededRandom(seed: sum ^ word)
            return random.next()
        }
        return TransactionID(debtor: bill.debtor, instructing: .none, day: bill.day, sequence: mixed >> 17)
    }
}

/// A registered bill, which any wallet may pay, but only one.
public struct Bill: Hashable, Sendable {
    public let token: BillToken
    public let terms: BillTerms
    /// No payment pays the bill after this ledger time: the end of its lifetime, or of its business day.
    public let expiry: WallTime

    public var id: TransactionID { token.bill }
    public var acquirer: ParticipantID { id.debtor }

    /// `nil` if the record registers no bill.
    ///
    /// - Parameter time: the ledger time of the record.
    public init?(_ record: Instruction, registeredAt time: WallTime, in calendar: ClearingCalendar) {
        guard let terms = record.billTerms else { return nil }
        token = BillToken(bill: record.id, secret: record.billSecret)
        self.terms = terms
        // Operators' overrides do not count, because everybody must compute the same time, also later.
        let closes = calendar.closingTime(of: record.id.day).milliseconds
        expiry = WallTime(milliseconds: min(time.milliseconds + 1_000 * UInt64(terms.lifetime), closes))
    }
}

/// What has become of a bill.
public enum BillState: Hashable, Sendable {
    /// The next wallet can claim the bill.
    case open
    /// A claimed payment can still be accepted. If it fails, the bill is open again.
    case pending
    /// With the id of the acquirer's credit: the claimed payment, or its destination leg.
    case paid(by: TransactionID)
    /// Nothing has paid the bill, and nothing ever will.
    case closed

    public var isFinal: Bool { self != .open && self != .pending }

    public var name: String {
        if case .paid = self { "paid" } else { "\(self)" }
    }

    /// Whether the acquirer must give back a credit that names the bill. `nil` = the state is not final, so a claim may
    /// still make this credit the bill's payment.
    public func mustRefund(_ credit: TransactionID) -> Bool? { isFinal ? self != .paid(by: credit) : nil }
}

extension TransactionID {
    /// The id of a bill. No payment has it, and only the acquirer can use it.
    ///
    /// - Parameter sequence: a number below 2⁴⁷.
    public static func bill(of acquirer: ParticipantID, day: BusinessDay, sequence: UInt64) -> TransactionID {
        TransactionID(debtor: acquirer, instructing: .none, day: day, sequence: sequence).note
    }

    /// Whether this is the id of a bill.
    @inlinable public var isBill: Bool { instructing == .none && debtor != .none && isNote }
}

extension Instruction {
    /// Registers a bill. The first record with an id wins.
    public static func registration(_ terms: BillTerms, _ token: BillToken) -> Instruction {
        var record = Instruction(
            id: token.bill, kind: .bill, amount: terms.amount, currency: terms.currency, creditor: .none)
        record.merchant = terms.merchant.rawValue
        record.creditorAccount = terms.account
        record.reference = terms.reference
        record[BillTerms.lifetimeField] = terms.lifetime
        record.billSecret = token.secret
        return record
    }

    /// What this record registers. `nil` = it is not a registration.
    public var billTerms: BillTerms? {
        guard kind == .bill else { return nil }
        return BillTerms(
            merchant: MerchantID(merchant), account: creditorAccount, amount: amount, currency: currency,
            lifetime: self[BillTerms.lifetimeField], reference: reference)
    }

    /// The secret of the bill's token, in a registration or a claim; 0 in other records.
    package var billSecret: UInt64 {
        get { kind == .bill || kind == .claim ? digest.0 : 0 }
        set { digest.0 = newValue }
    }

    /// The id of the bill that this payment names. Only the bill's ``BillState`` says whether it has paid that bill.
    public var bill: TransactionID? {
        get { relatedID.isBill && kind?.isPlain == true ? relatedID : nil }
        set { if kind?.isPlain == true { relatedID = newValue ?? .none } }
    }

    /// Whether this payment, or response to it, names a bill. No other payment may resume it without a claim.
    public var paysBill: Bool { bill != nil }
}
