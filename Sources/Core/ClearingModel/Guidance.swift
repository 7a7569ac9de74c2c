// After a rejection, `Outcome.row` says what the payer can do. This file says who must act, and until when the purchase
// can be resumed.

extension Outcome {
    /// A party that can remove the cause of a rejection.
    public enum Party: String, Sendable {
        case payer
        /// The payer's bank.
        case debtor
        /// The payee's side.
        case creditor
        /// The participant that has sent the payment, usually a payment institution.
        case instructing
        /// The operator, who changes participants, permissions and blocks.
        case `operator`
    }

    /// Who must act first, so that the payment can be made after all; `nil` = no payment was rejected.
    public var repairedBy: Party? {
        switch self {
        case .accepted, .reserved, .noted, .notReserved, .notFailed: nil
        case .dayNotOpen, .acceptByPassed, .authorisationRequired, .accountInsufficientFunds, .debtorAccountClosed,
            .agreementMissing, .agreementExpired, .payerNotVerified:
            .payer
        case .insufficientFunds, .debtorTimeout, .debtorOffline, .accountBlocked, .accountLimitExceeded, .debitDeclined,
            .sameParticipant:
            .debtor
        case .creditorTimeout, .creditorOffline, .creditorAccountClosed: .creditor
        case .permissionLimitExceeded, .debtorSuspended, .creditorSuspended, .instructingSuspended, .noPermission,
            .instructingUnknown, .blockedByAuthority:
            .operator
        case .voided, .amountZero, .amountOverLimit, .currencyNotAccepted, .debtorUnknown, .creditorUnknown,
            .unsupported, .dayClosed, .refundExceeded, .notRefundable, .creditorAccountUnknown, .accountMissing:
            .instructing
        }
    }

    /// Whether another payment can replace the rejected one, until its business day closes.
    public var canBeResumed: Bool { row.guidance != .none && isKept }
}

extension Instruction {
    /// The bank at which the payer can remove the cause of this rejection; `nil` if the cause is elsewhere.
    public func repairingBank(after outcome: Outcome?) -> ParticipantID? {
        switch outcome {
        case .accountInsufficientFunds, .accountLimitExceeded, .accountBlocked, .debtorAccountClosed, .payerNotVerified,
            .agreementMissing, .agreementExpired, .authorisationRequired:
            // A decline by the payee's side is about the payee's account.
            authorisedBy == .creditor ? nil : id.debtor
        default: nil
        }
    }
}

extension ClearingCalendar {
    /// When a business day closes by the usual hours. Until then, its failed payments can be resumed. An operator can
    /// keep the day open for longer.
    public func closingTime(of day: BusinessDay) -> WallTime {
        WallTime(rawValue: start(of: day).rawValue + (24 * 60 + UInt64(previousDayCloses)) * 60_000_000)
    }
}
