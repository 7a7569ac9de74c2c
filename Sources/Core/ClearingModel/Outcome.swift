/// What the log decided about one record. Results, indexes and journals contain the raw values, so they never change.
public enum Outcome: UInt8, Sendable, CaseIterable, Comparable {
    /// Irrevocable: the debtor owes the amount, and the creditor will be credited exactly once.
    case accepted = 1
    /// The instructing participant has voided this id, before any payment used it or while the payment was reserved.
    /// Or the debtor or an operator has cancelled the reservation. Nothing can be paid under this id any more.
    case voided = 2
    /// The debtor's funds are reserved until the authoriser responds. Not final.
    case reserved = 3
    /// This note or claim is the first one with its id. The payment that it names may now be sent.
    case noted = 4
    case insufficientFunds = 10
    case amountZero = 11
    case amountOverLimit = 12
    case currencyNotAccepted = 13
    case permissionLimitExceeded = 14
    case noPermission = 15
    case debtorSuspended = 16
    case creditorSuspended = 17
    case debtorUnknown = 18
    case creditorUnknown = 19
    case instructingUnknown = 20
    case sameParticipant = 21
    /// The payment's business day may still open.
    case dayNotOpen = 22
    case acceptByPassed = 23
    case unsupported = 24
    case instructingSuspended = 25
    /// The permission does not allow this amount unless the debtor's bank authorises it.
    case authorisationRequired = 26
    /// The payment's business day is over. It never opens again, and nothing was decided under this id.
    case dayClosed = 27
    /// An authorisation response to a payment that is not reserved, or of which the sender is no party. Or an
    /// inquiry that finds no such payment, or a claim for a payment that its sender may not send. It changes nothing.
    case notReserved = 28
    /// A note about a payment that has no final rejection. It changes nothing.
    case notFailed = 29

    // The authoriser has not responded, or is offline.
    case debtorTimeout = 30
    case creditorTimeout = 31
    /// The debtor's bank has not responded lately, so it gets no authorisation request.
    case debtorOffline = 32
    case creditorOffline = 33

    // Refunds
    /// The refunds of the original would add up to more than the original. Or the refund says that the original had
    /// another amount than an earlier refund has said.
    case refundExceeded = 34
    /// The shard does not track the refunds of the original: it is too old, or the shard tracks too many already.
    case notRefundable = 35

    /// An authority has blocked the payer's or the payee's account. The outcome does not say which.
    case blockedByAuthority = 36
    /// The payment names no account where an authority has blocked one: the payer's, or either of an unverified refund.
    case accountMissing = 37

    // Decline reasons. The payer's account is meant, not the bank's own position.
    case accountInsufficientFunds = 40
    case debtorAccountClosed = 41
    case accountBlocked = 42
    case creditorAccountClosed = 43
    case accountLimitExceeded = 44
    case agreementMissing = 45
    case agreementExpired = 46
    case payerNotVerified = 47
    /// Another reason, which the bank does not disclose.
    case debitDeclined = 48
    /// The payee's bank has no such account.
    case creditorAccountUnknown = 49

    /// The reasons that an authoriser may give.
    public static let declineReasons: ClosedRange<Outcome> = .accountInsufficientFunds ... .creditorAccountUnknown

    /// What a participant's system may do with this outcome.
    public enum Disposition: String, Sendable {
        /// The outcome is the end of this business payment.
        case final
        /// The participant may try the same business payment again with a new id.
        case retryable
        /// The payer can remove the cause, and then pay under a new id.
        case resumable
        /// The outcome will be replaced by a final one.
        case open
    }

    /// What the payer can do, so that the same purchase is paid after all.
    public enum Guidance: String, Sendable {
        /// Put money into the account, or pay from another one.
        case fund
        /// Raise the limit of the account or of the permission.
        case raiseLimit
        /// Sign an agreement with the bank.
        case sign
        /// Connect another account.
        case rebind
        /// Prove who the payer is.
        case verify
        /// Have the account unlocked.
        case unlock
        /// Try again later, or at another bank.
        case wait
        /// Confirm the payment at the bank.
        case confirm
        case none
    }

    /// The outcome's name in JSON and journals, its ISO 20022 external status reason code, its disposition, and what
    /// the payer can do.
    public var row: (name: String, isoReason: String?, disposition: Disposition, guidance: Guidance) {
        switch self {
        case .accepted: ("accepted", nil, .final, .none)
        case .voided: ("voided", "DS02", .final, .none)
        case .insufficientFunds: ("insufficientFunds", "AM23", .resumable, .wait)
        case .amountZero: ("amountZero", "AM01", .final, .none)
        case .amountOverLimit: ("amountOverLimit", "AM13", .final, .none)
        case .currencyNotAccepted: ("currencyNotAccepted", "AM03", .final, .none)
        case .permissionLimitExceeded: ("permissionLimitExceeded", "AM14", .resumable, .raiseLimit)
        case .noPermission: ("noPermission", "AG01", .final, .none)
        case .debtorSuspended: ("debtorSuspended", "AG10", .retryable, .wait)
        case .creditorSuspended: ("creditorSuspended", "AG11", .retryable, .wait)
        case .debtorUnknown: ("debtorUnknown", "DNOR", .final, .none)
        case .creditorUnknown: ("creditorUnknown", "CNOR", .final, .none)
        case .instructingUnknown: ("instructingUnknown", "RC08", .final, .none)
        case .sameParticipant: ("sameParticipant", "AG12", .final, .none)
        case .dayNotOpen: ("dayNotOpen", "DT04", .retryable, .wait)
        case .acceptByPassed: ("acceptByPassed", "AB06", .retryable, .wait)
        case .unsupported: ("unsupported", "AG03", .final, .none)
        case .instructingSuspended: ("instructingSuspended", "AG10", .retryable, .wait)
        case .authorisationRequired: ("authorisationRequired", "XAUT", .resumable, .confirm)
        case .dayClosed: ("dayClosed", "DT05", .final, .none)
        case .reserved: ("reserved", nil, .open, .none)
        case .noted: ("noted", nil, .final, .none)
        case .notReserved: ("notReserved", "AG09", .final, .none)
        case .notFailed: ("notFailed", "XNFL", .final, .none)
        case .debtorTimeout: ("debtorTimeout", "AB11", .retryable, .wait)
        case .creditorTimeout: ("creditorTimeout", "AB05", .retryable, .wait)
        case .debtorOffline: ("debtorOffline", "AB07", .retryable, .wait)
        case .creditorOffline: ("creditorOffline", "AB08", .retryable, .wait)
        case .refundExceeded: ("refundExceeded", "AM09", .final, .none)
        case .notRefundable: ("notRefundable", "FF12", .final, .none)
        case .blockedByAuthority: ("blockedByAuthority", "RR04", .final, .none)
        case .accountMissing: ("accountMissing", "RR01", .final, .none)
        case .accountInsufficientFunds: ("accountInsufficientFunds", "AM04", .resumable, .fund)
        case .debtorAccountClosed: ("debtorAccountClosed", "AC05", .resumable, .rebind)
        case .accountBlocked: ("accountBlocked", "AC06", .resumable, .unlock)
        case .creditorAccountClosed: ("creditorAccountClosed", "AC07", .final, .none)
        case .accountLimitExceeded: ("accountLimitExceeded", "AM02", .resumable, .raiseLimit)
        case .agreementMissing: ("agreementMissing", "MD01", .resumable, .sign)
        case .agreementExpired: ("agreementExpired", "MD01", .resumable, .sign)
        case .payerNotVerified: ("payerNotVerified", "BE01", .resumable, .verify)
        case .debitDeclined: ("debitDeclined", "MS03", .final, .none)
        case .creditorAccountUnknown: ("creditorAccountUnknown", "AC03", .final, .none)
        }
    }

    public var name: String { row.name }
    /// The name that a code has in JSON and for people, also if this version does not know the code.
    public static func name(of code: UInt8) -> String { Outcome(rawValue: code)?.name ?? "unknown outcome \(code)" }
    public var isoReason: String? { row.isoReason }
    /// Whether ISO's ExternalStatusReason1Code has no code for this outcome. Then ``isoReason`` is one of this network,
    /// and a message has it in `Prtry` instead of `Cd`.
    public var hasProprietaryReason: Bool { self == .authorisationRequired || self == .notFailed }
    /// Whether the authoriser is said to have timed out, or to be offline. The network may have been the late one.
    @inlinable public var blamesBank: Bool {
        self == .debtorTimeout || self == .creditorTimeout || self == .debtorOffline || self == .creditorOffline
    }
    @inlinable public var isAccepted: Bool { self == .accepted }
    /// Whether the ledger keeps this outcome for the id. It keeps nothing for the ids of a day that is not open, and
    /// nothing for authorisation responses and notes that come at the wrong time.
    @inlinable public var isKept: Bool {
        self != .dayNotOpen && self != .dayClosed && self != .notReserved && self != .notFailed
    }

    public static func < (a: Outcome, b: Outcome) -> Bool { a.rawValue < b.rawValue }
}

/// The result of the duplicate check: the id was decided now, or earlier with the same body or another one.
public enum SubmitStatus: UInt8, Sendable, CaseIterable {
    /// This record decided the id.
    case decided = 0
    /// The id was decided earlier, with the same body. `outcome` and log position are those of the first record.
    case duplicate = 1
    /// The id was decided earlier, with another body (AM05). `outcome` and log position are those of the first record.
    case idConflict = 2
    /// Another id has the same fingerprint. Nothing is decided; the sender has to choose another sequence.
    case chooseAnotherSequence = 3
    /// Only for queries: the id has no outcome yet. This may change; `queryOrVoid` makes it final.
    case notFound = 4
    /// The id's day is older than the records that this shard keeps, so it cannot tell whether the id was decided.
    case expired = 5
    /// Only inside a node: the index knows the fingerprint, and the full record must still be compared.
    case needsDuplicateCheck = 255
}

/// The result of one record. `index`, `slot`, `window` and `ledgerTime` say where and when the id was decided.
public struct Decision: Hashable, Sendable {
    public static let size = 32

    public var outcomeCode: UInt8
    public var statusCode: UInt8
    /// The record's position in its entry, from 0.
    public var slot: UInt16
    /// The settlement window in which the payment is booked.
    public var window: WindowID
    /// Log index of the entry. While `status` is `needsDuplicateCheck`: the `Ordinal` of the earlier record.
    public var index: UInt64
    public var ledgerTime: WallTime
    public var shard: ShardID
    @usableFromInline var reserved0: UInt16 = 0
    @usableFromInline var reserved1: UInt32 = 0

    @inlinable
    public init(
        outcome: Outcome, status: SubmitStatus, slot: UInt16, window: WindowID, index: LogIndex, shard: ShardID,
        ledgerTime: WallTime
    ) {
        outcomeCode = outcome.rawValue
        statusCode = status.rawValue
        self.slot = slot
        self.window = window
        self.index = index.rawValue
        self.ledgerTime = ledgerTime
        self.shard = shard
    }

    /// `nil` for a code that this version does not know.
    @inlinable public var outcome: Outcome? { Outcome(rawValue: outcomeCode) }
    @inlinable public var status: SubmitStatus? { SubmitStatus(rawValue: statusCode) }
}

/// Why a request was refused. A refusal says nothing about the outcomes of its ids; the client may send them again.
/// After `notLeader`, `unavailable` and `shuttingDown` the next leader may still decide them.
public enum RefusalCode: UInt8, Error, Sendable, CaseIterable {
    case malformed = 1
    case notSupported = 2
    /// The certificate does not name the instructing participant, or its role does not allow this request.
    case unauthorised = 3
    case wrongShard = 4
    /// The node does not lead the shard. The refusal names the leader if the node knows it.
    case notLeader = 5
    case overloaded = 6
    case diskFull = 7
    /// At the moment the shard has no leader that can commit.
    case unavailable = 8
    case chooseAnotherSequence = 9
    case shuttingDown = 10
    case unsupportedVersion = 11
    case frameTooLarge = 12
    case wrongCluster = 13
    /// A subscriber's cursor is beyond everything that the shard has decided.
    case cursorAhead = 14
    case tooManySubscriptions = 15
    /// The node has reached a connection limit, and closes the connection.
    case tooManyConnections = 16
    /// The leader's clock is days ahead of its log, and no operator has confirmed the date.
    case dateNotConfirmed = 17
    /// The request needs older ids or refunds that were given up after a loss. Its id may have been decided before.
    /// Only a recovery with a backup can change that, so the client does not repeat it.
    case unavailableForGood = 18

    /// Whether the same request, unchanged, may succeed later or on another node.
    public var isTransient: Bool {
        switch self {
        case .notLeader, .overloaded, .diskFull, .unavailable, .shuttingDown, .tooManyConnections, .dateNotConfirmed,
            .unavailableForGood:
            true
        default: false
        }
    }

    /// The name in JSON, journals and log lines.
    public var name: String { "\(self)" }

    /// What the shard or node lacks, as a text for people. If the request itself is wrong, the name says enough.
    public var reason: String {
        switch self {
        case .notLeader, .unavailable, .shuttingDown: "no leader"
        case .overloaded: "overloaded"
        case .diskFull: "disk full"
        case .dateNotConfirmed: "the date waits for 'suanpan window calendar confirm'"
        case .unavailableForGood: "unavailable, because the index of its day was given up after a loss"
        case .tooManyConnections: "too many connections"
        default: name
        }
    }
}
