/// The kind of an instruction. The wire and the log contain the raw values, so the raw values never change.
///
/// Kinds that this version does not support have no case. A record with such a kind is refused with `notSupported`.
public enum InstructionKind: UInt8, Sendable, CaseIterable {
    /// A payment that the debtor's standing agreement with the instructing participant allows.
    case agreementDebit = 1
    /// A single payment that the debtor confirmed at its bank's gateway.
    case gatewayPayment = 2
    /// A payment from an institution to an account: withdrawals, salaries.
    case payout = 3
    /// A QR payment; the merchant presents the QR code.
    case qrMerchantPresented = 4
    /// A QR payment; the payer presents the QR code.
    case qrConsumerPresented = 5
    /// Prefunding: the settlement agent has received funds of the debtor. There is no creditor.
    case deposit = 6
    /// Defunding: the settlement agent pays funds back to the debtor, if the ledger accepts it. There is no creditor.
    case withdrawal = 7
    /// Refunds an earlier payment, in part or in full. The related id names this payment, the *original*.
    case refund = 8
    /// The payer signs an agreement with its bank, and often pays for the first time: both or neither. The bank always
    /// authorises it, and assigns the agreement its number.
    case sign = 9
    /// Queries the outcome of an id. If there is no final one, the id becomes `voided` for ever. The other fields are
    /// zero.
    case queryOrVoid = 32
    /// Names the payment that replaces a failed one. It moves no money.
    case note = 33

    /// Whether an accepted instruction of this kind moves money from one participant to another.
    @inlinable public var isPayment: Bool { rawValue < InstructionKind.queryOrVoid.rawValue && !isCash }
    /// Whether it is a payment without a related id, and without fields of its own.
    @inlinable public var isPlain: Bool { rawValue <= InstructionKind.qrConsumerPresented.rawValue }
    /// Whether it changes a participant's prefunded balance at the settlement agent.
    @inlinable public var isCash: Bool { self == .deposit || self == .withdrawal }
}

/// What a record does with its id. The act is in the upper three bits of a record's kind: the kind is act × 32 + k.
public enum Act: UInt8, Sendable {
    /// A payment. `k` says which one.
    case payment = 0
    /// It says something about a payment, and moves no money: `queryOrVoid`, or a note.
    case note = 1
    /// The authoriser approves a reserved payment.
    case accept = 2
    /// The debtor or an operator cancels a reserved payment that the creditor's side authorises.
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
    /// The payments without a related id, and without fields of their own.
    public static let plain = InstructionKinds(
        InstructionKind.allCases.filter(\.isPlain).map { InstructionKinds($0) })
}

/// One instruction: a record of 128 bytes, little endian, with the same layout on the wire, in the log and in memory.
///
/// The stored properties are naturally aligned, so the layout in memory *is* the format. `InstructionLayoutTests`
/// checks every offset. Amounts are in minor units of `currency` (numeric code of ISO 4217).
public struct Instruction: Hashable, Sendable {
    public static let size = 128

    public var id: TransactionID
    public var relatedID = TransactionID.none
    public var amount: UInt64
    public var creditor: ParticipantID
    public var currency: UInt16
    public var kindCode: UInt8
    /// Who must authorise the payment: 0 nobody, 1 the debtor's bank, 2 the creditor's side.
    public var flags: UInt8 = 0
    /// The latest time for the decision, in milliseconds since midnight of the id's business day; 0 = no limit.
    public var acceptBy: UInt32 = 0
    public var purpose: UInt16 = 0
    /// In a payment: the authorisation timeout, in units of 100 ms. In a decline: the reason, as the code of
    /// an `Outcome`.
    public var timeoutOrReason: UInt16 = 0
    public var debtorAccount: UInt64 = 0
    public var creditorAccount: UInt64 = 0
    public var merchant: UInt64 = 0
    public var reference: UInt64 = 0
    public var agreement: UInt64 = 0
    /// SHA-256 of the business message, as four little-endian words. The ledger does not store the message itself.
    public var digest: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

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
    @inlinable public var kind: InstructionKind? {
        guard let act else { return nil }
        return InstructionKind(rawValue: act.isEnd ? kindCode & 31 : kindCode)
    }
    /// `nil` for an act that this version does not support.
    @inlinable public var act: Act? { Act(rawValue: kindCode >> 5) }

    /// The participant that must authorise the payment; `nil` = it needs no authorisation.
    @inlinable public var authoriser: ParticipantID? {
        switch flags {
        case Self.debtorAuthorises: id.debtor
        case Self.creditorAuthorises: creditor
        default: nil
        }
    }
    public static let debtorAuthorises: UInt8 = 1
    public static let creditorAuthorises: UInt8 = 2

    /// The approval of this reserved payment: the same bytes with another act. For a signing, use
    /// `accepting(agreement:)`.
    public var accepting: Instruction { with(.accept) }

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

    private func with(_ act: Act) -> Instruction {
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
        guard let kind, let act, flags <= Self.creditorAuthorises else { return .notSupported }
        guard kind.isPlain else { return productError(kind, act) }
        guard relatedID == .none, !id.isNote else { return .notSupported }
        if id.debtor == .none || id.instructing == .none { return .malformed }
        return authorisationError(act)
    }

    /// Checks the fields of an authorisation request or response.
    @inlinable
    func authorisationError(_ act: Act) -> RecordError? {
        switch act {
        case .payment:
            if flags == 0 { return timeoutOrReason == 0 ? nil : .malformed }
            return timeoutOrReason > 0 && timeoutOrReason <= Limits.longestTimeout ? nil : .malformed
        case .accept, .expire: return flags != 0 ? nil : .malformed
        // A debtor that is the authoriser declines instead.
        case .cancel: return flags == Self.creditorAuthorises ? nil : .malformed
        case .reject: return flags != 0 && reason != nil ? nil : .malformed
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
