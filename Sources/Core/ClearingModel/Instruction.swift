/// What a record does with its id. The act is in the upper three bits of a record's kind: the kind is act × 32 + k.
public enum Act: UInt8, Sendable {
    /// A payment. `k` says which one.
    case payment = 0
    /// It says something about a payment, and moves no money: `queryOrVoid`, a note, a claim or an inquiry.
    case note = 1
    /// The authoriser approves a reserved payment.
    case accept = 2
    /// The debtor or an operator cancels a reserved payment that the creditor's side authorises. The shard itself logs
    /// this for the sender's `queryOrVoid`, whoever authorises.
    case cancel = 3
    /// The authoriser declines.
    case reject = 4
    /// The authorisation has timed out. Only the shard itself logs this.
    case expire = 6

    /// Whether the record can only end a reservation. It repeats the body of the payment that it ends.
    @inlinable public var isEnd: Bool { rawValue >= Act.accept.rawValue }
}

/// A set of instruction kinds, used in permissions. Bit `n` stands for the kind with raw value `n`.
public struct InstructionKinds: OptionSet, Hashable, Sendable {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
    @inlinable public init(_ kind: InstructionKind) { self.init(rawValue: 1 << UInt64(kind.rawValue)) }
    /// All payment kinds that this version supports.
    public static let payments = InstructionKinds(
        InstructionKind.allCases.filter(\.isPayment).map { InstructionKinds($0) })
    /// The payments without fields of their own.
    public static let plain = InstructionKinds(
        InstructionKind.allCases.filter(\.isPlain).map { InstructionKinds($0) })
}

/// The side that must authorise a payment before the ledger accepts it. Until then, its funds are reserved.
public struct AuthorisingSide: RawRepresentable, Hashable, Sendable {
    /// The flag in the record. A record with another flag than these three is refused.
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The ledger decides at once.
    @inlinable public static var nobody: Self { Self(rawValue: 0) }
    /// The payer's bank.
    @inlinable public static var debtor: Self { Self(rawValue: 1) }
    /// The payee's side.
    @inlinable public static var creditor: Self { Self(rawValue: 2) }

    @inlinable public static func == (a: Self, b: Self) -> Bool { a.rawValue == b.rawValue }
    @inlinable public static func != (a: Self, b: Self) -> Bool { a.rawValue != b.rawValue }
}

/// One instruction: a record of 128 bytes, little endian, with the same layout on the wire, in the log and in memory.
///
/// The properties are those of a plain payment. Other products use some of their bytes for fields of their own: make
/// such a record with its constructor, and read it through ``product``.
public struct Instruction: Hashable, Sendable {
    /// The size of a record in bytes.
    @inlinable public static var size: Int { 128 }

    // The stored properties are naturally aligned, so the layout in memory *is* the format. `InstructionLayoutTests`
    // checks every offset.

    /// The idempotency key. It names the debtor and the instructing participant.
    public var id: TransactionID
    /// The id of a related payment, such as the original of a refund, or of the bill that a payment names.
    @usableFromInline package var relatedID = TransactionID.none
    /// In minor units of ``currency``.
    public var amount: UInt64
    /// The participant that gets the money.
    public var creditor: ParticipantID
    /// The numeric code of ISO 4217. Debtor and creditor both have this currency.
    public var currency: UInt16
    /// The act and the kind.
    @usableFromInline package var kindCode: UInt8
    /// Who must authorise the payment. Set it with ``requestAuthorisation(by:timeout:)``.
    public package(set) var authorisedBy = AuthorisingSide.nobody
    /// The latest time for the decision, in milliseconds since midnight of the id's business day; 0 = no limit.
    public var acceptBy: UInt32 = 0
    /// The merchant category code (ISO 18245), or another code that the parties agree on. See also
    /// ``isUnverifiedRefund``.
    public var purpose: UInt16 = 0
    /// In a payment: the authorisation timeout, in units of 100 ms. In a decline: the reason, as the code of
    /// an `Outcome`.
    @usableFromInline package var timeoutOrReason: UInt16 = 0
    /// The token of the payer's account at its bank. Only the bank knows the account behind it.
    public var debtorAccount: UInt64 = 0
    /// The token of the payee's account.
    public var creditorAccount: UInt64 = 0
    /// The merchant's id in the directory; 0 = none.
    public var merchant: UInt64 = 0
    /// The sender's own number for the purchase.
    public var reference: UInt64 = 0
    /// The number of the payer's agreement that allows this debit; 0 = none.
    public var agreement: UInt64 = 0
    /// SHA-256 of the business message, as four little-endian words. The ledger does not store the message itself.
    public var digest: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

    /// A payment without authorisation.
    ///
    /// - Parameters:
    ///   - id: a new id. A retry keeps it.
    ///   - kind: one of the kinds that are ``InstructionKind/isPlain``, a deposit or a withdrawal.
    ///   - amount: in minor units, so 2,500 is CNY 25.00.
    ///   - currency: the numeric code of ISO 4217.
    ///   - creditor: the participant that gets the money; `none` in a deposit or withdrawal.
    public init(id: TransactionID, kind: InstructionKind, amount: UInt64, currency: UInt16, creditor: ParticipantID) {
        self.id = id
        self.amount = amount
        self.creditor = creditor
        self.currency = currency
        kindCode = kind.rawValue
    }

    /// The record that queries the outcome of `id`, and voids the id if it has no final one.
    public static func queryOrVoid(_ id: TransactionID) -> Instruction {
        Instruction(id: id, kind: .queryOrVoid, amount: 0, currency: 0, creditor: .none)
    }

    /// An authorisation response has the kind of its payment. `nil` for a kind or an act that
    /// this version does not support.
    @inlinable @inline(__always) public var kind: InstructionKind? {
        guard let act else { return nil }
        return InstructionKind(rawValue: act.isEnd ? kindCode & 31 : kindCode)
    }
    /// `nil` for an act that this version does not support.
    @inlinable public var act: Act? { Act(rawValue: kindCode >> 5) }

    /// Whether the payment is reserved until its ``authoriser`` responds.
    @inlinable public var needsAuthorisation: Bool { authorisedBy != .nobody }

    /// The participant that must authorise the payment; `nil` = it needs no authorisation.
    @inlinable public var authoriser: ParticipantID? {
        authorisedBy == .debtor ? id.debtor : authorisedBy == .creditor ? creditor : nil
    }

    /// How long the authoriser may take, in steps of 100 ms. If its own response timeout is longer, that one applies. A
    /// record with more than ten minutes is refused. A decline has its ``reason`` here instead.
    public var timeout: Duration { .tenths(timeoutOrReason) }

    /// Lets one side authorise this payment.
    ///
    /// - Parameters:
    ///   - side: who authorises; `nobody` takes an earlier request back.
    ///   - timeout: see ``timeout``. It is rounded up. By default, the authoriser's own response timeout applies.
    public mutating func requestAuthorisation(by side: AuthorisingSide = .debtor, timeout: Duration = .zero) {
        let tenths = UInt16(clamping: (timeout.attoseconds - 1) / Duration.tenths(1).attoseconds + 1)
        authorisedBy = side
        timeoutOrReason = side == .nobody ? 0 : max(tenths, 1)
    }

    /// The approval of this reserved payment: the same bytes with another act. For a signing, use
    /// `accepting(agreement:)`.
    @inlinable public var accepting: Instruction { with(.accept) }

    /// The decline of this reserved payment. The reason is one of `Outcome.declineReasons`.
    public func rejecting(_ reason: Outcome) -> Instruction {
        var response = with(.reject)
        response.timeoutOrReason = UInt16(reason.rawValue)
        return response
    }

    /// The record with which the debtor or an operator cancels this reserved payment.
    public var cancelling: Instruction { with(.cancel) }

    /// The record with which a shard ends this payment when its authorisation has timed out.
    public var expiring: Instruction { with(.expire) }

    /// The same bytes with another act.
    @inlinable
    package func with(_ act: Act) -> Instruction {
        var record = self
        record.kindCode = act.rawValue << 5 | kindCode & 31
        return record
    }

    /// Gives `body` the record's bytes. They are valid only inside `body`.
    @inlinable
    public func withBytes<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { withUnsafeBytes(of: self, body) }

    public static func == (a: Instruction, b: Instruction) -> Bool {
        a.withBytes { a in b.withBytes { b in a.elementsEqual(b) } }
    }

    public func hash(into hasher: inout Hasher) { withBytes { hasher.combine(bytes: $0) } }
}

extension Duration {
    /// Records and the directory have timeouts in units of 100 ms.
    package static func tenths(_ count: UInt16) -> Duration { .milliseconds(100 * Int(count)) }
}

/// Why a record is refused before it is logged.
public enum RecordError: UInt8, Error, Sendable {
    /// This version does not support the kind, a flag or a field.
    case notSupported = 1
    /// The record contradicts itself. For example, its id has no debtor, or it requests authorisation without a
    /// timeout.
    case malformed = 2
}

extension Instruction {
    /// The checks that need no ledger state. The leader makes them before it logs a record, and apply makes them again.
    ///
    /// Business rules (amounts, dates, participants) are not checked here. Only apply decides them.
    @inlinable
    public var error: RecordError? {
        guard let kind, let act, authorisedBy.rawValue <= AuthorisingSide.creditor.rawValue else {
            return .notSupported
        }
        guard kind.isPlain else { return productError(kind, act) }
        guard relatedID == .none || relatedID.isBill, !id.isNote else { return .notSupported }
        if id.debtor == .none || id.instructing == .none { return .malformed }
        return authorisationError(act)
    }

    /// Whether this is a plain payment without a bill, and ``error`` is `nil`. Nearly every record is such a payment or
    /// its approval. The check reads only a few fields, so a record in a buffer need not be copied for it.
    @inlinable @inline(__always)
    package var isPlainPayment: Bool {
        guard isPlain(.payment) else { return false }
        return needsAuthorisation ? timeoutOrReason &- 1 < Limits.longestTimeout : timeoutOrReason == 0
    }

    /// Whether this approves a plain payment without a bill, and ``error`` is `nil`.
    @inlinable @inline(__always)
    package var isPlainApproval: Bool { isPlain(.accept) && needsAuthorisation }

    @inlinable @inline(__always)
    func isPlain(_ act: Act) -> Bool {
        let kind = kindCode ^ act.rawValue << 5
        return kind >= InstructionKind.agreementDebit.rawValue && kind <= InstructionKind.qrConsumerPresented.rawValue
            && authorisedBy.rawValue <= AuthorisingSide.creditor.rawValue
            && relatedID.parties | relatedID.dayAndSequence == 0 && !id.isNote && id.debtor != .none
            && id.instructing != .none
    }

    /// Checks the fields of an authorisation request or response.
    @inlinable
    func authorisationError(_ act: Act) -> RecordError? {
        switch act {
        case .payment:
            if !needsAuthorisation { return timeoutOrReason == 0 ? nil : .malformed }
            return timeoutOrReason > 0 && timeoutOrReason <= Limits.longestTimeout ? nil : .malformed
        case .accept, .expire: return needsAuthorisation ? nil : .malformed
        // A debtor that is the authoriser declines instead.
        case .cancel: return authorisedBy == .creditor ? nil : .malformed
        case .reject: return needsAuthorisation && reason != nil ? nil : .malformed
        // No payment has this act.
        case .note: return .notSupported
        }
    }

    /// The decline reason; `nil` if the field holds no reason that an authoriser may give.
    public var reason: Outcome? {
        UInt8(exactly: timeoutOrReason).flatMap(Outcome.init(rawValue:)).flatMap {
            Outcome.declineReasons.contains($0) ? $0 : nil
        }
    }
}
