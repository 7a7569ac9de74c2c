import SuanpanClearingModel

// Failure guidance: somebody at a till, or on the phone with a customer, has a rejected payment and needs the next
// step.

extension Outcome {
    /// Why the payment was rejected, its ISO 20022 reason code, and what to do. `nil` = this outcome is no rejection.
    ///
    ///     unknown creditor 99999 (CNOR): correct it, and use a new id
    ///
    /// - Parameters:
    ///   - id: the rejected payment.
    ///   - creditor: `nil` = the caller knows only the id.
    ///   - response: what the record that has ended the payment says; `nil` = not known.
    ///   - command: resumes the purchase.
    ///   - end: until when the purchase can be resumed. `nil` = its business day is over.
    package func advice(
        on id: TransactionID, to creditor: ParticipantID? = nil, response: Act? = nil,
        resuming command: String, until end: WallTime?
    ) -> String? {
        let name = creditor.map { "creditor \($0)" } ?? "creditor"
        guard let (cause, remedy) = explanation(id, creditor: name) else { return nil }
        let text = "\(lateness(of: response) ?? cause)\(isoReason.map { " (\($0))" } ?? ""): \(remedy)"
        if self == .blockedByAuthority { return text }
        if canBeResumed, let end { return "\(text), then run '\(command)' before \(end.minute)" }
        // An outcome that is kept for the id is the only one that this id ever gets.
        return isKept ? "\(text), and use a new id" : text
    }

    /// What has become of a response that the ledger has, although the payment has timed out. The response may have
    /// waited for a quorum, so nobody is blamed. `nil` = that is not the case.
    package func lateness(of response: Act?) -> String? {
        guard self == .debtorTimeout || self == .creditorTimeout, response == .accept || response == .reject else {
            return nil
        }
        return "\(response == .accept ? "approved" : "declined"), but recorded after the deadline"
    }

    private func explanation(_ id: TransactionID, creditor: String) -> (cause: String, remedy: String)? {
        let bank = "bank \(id.debtor)"
        let sender = "instructing participant \(id.instructing)"
        let declined = "declined by \(bank)"
        let offline = "it has missed recent authorisation requests, or too many are pending"
        return switch self {
        case .accepted, .reserved, .noted, .notReserved, .notFailed: nil
        case .voided: ("voided", "submit the payment again if it is still wanted")
        case .insufficientFunds:
            ("debtor \(id.debtor) has insufficient liquidity", "wait until it has credits or deposits money")
        case .amountZero: ("the amount is zero", "give an amount")
        case .amountOverLimit: ("the amount is over the limit", "split the payment")
        case .currencyNotAccepted:
            ("wrong currency", "pay in the currency of both parties, or through an FX provider if they have two")
        case .permissionLimitExceeded:
            ("over a limit of the permission of \(sender)", "pay less, or have the operator raise it")
        case .noPermission: ("\(sender) may not debit \(id.debtor)", "have the operator add a permission")
        case .debtorSuspended: ("debtor \(id.debtor) is suspended", "wait until the operator reinstates it")
        case .creditorSuspended: ("\(creditor) is suspended", "wait until the operator reinstates it")
        case .instructingSuspended: ("\(sender) is suspended", "wait until the operator reinstates it")
        case .debtorUnknown: ("unknown debtor \(id.debtor)", "correct it")
        case .creditorUnknown: ("unknown \(creditor)", "correct it")
        case .instructingUnknown: ("unknown \(sender)", "have the operator add it")
        case .sameParticipant:
            ("participant \(id.debtor) is debtor and creditor", "let it book this on-us, or correct a party")
        case .dayNotOpen: ("business day \(id.day.compactText) is not open yet", "try again later")
        case .dayClosed: ("business day \(id.day.compactText) is closed", "use an id of today")
        case .acceptByPassed: ("the payment's deadline has passed", "let the payer try again")
        case .unsupported: ("unsupported instruction", "correct the program of \(sender)")
        case .authorisationRequired: ("the amount needs authorisation by \(bank)", "let the payer confirm it there")
        case .debtorTimeout: ("no response from \(bank) was recorded in time", "wait a moment")
        case .creditorTimeout: ("no response from \(creditor) was recorded in time", "wait a moment")
        case .debtorOffline: ("\(bank) is offline", "wait a moment, because \(offline)")
        case .creditorOffline: ("\(creditor) is offline", "wait a moment, because \(offline)")
        case .refundExceeded: ("the refunds would exceed the original payment", "refund less")
        case .notRefundable: ("the payment is at least \(Limits.refundDays) days old", "send a payout")
        case .accountMissing: ("an account is required for a regulatory reason", "name the payer's account")
        case .blockedByAuthority: ("stopped for a regulatory reason", "do not try again, and contact the bank")
        case .accountInsufficientFunds: ("\(declined), insufficient funds", "fund the account or choose another")
        case .debtorAccountClosed: ("\(declined), account closed", "choose another account")
        case .accountBlocked: ("\(declined), account blocked", "have the bank unblock it")
        case .creditorAccountClosed: ("declined, the payee's account is closed", "name another account")
        case .creditorAccountUnknown: ("declined, the payee's account is unknown", "correct its number")
        case .accountLimitExceeded: ("\(declined), account limit exceeded", "pay less, or have the bank raise it")
        case .agreementMissing: ("\(declined), no agreement", "sign one")
        case .agreementExpired: ("\(declined), agreement expired", "sign a new one")
        case .payerNotVerified: ("\(declined), payer not verified", "prove the payer's identity to the bank")
        // The creditor's side gives this reason too, so the text names nobody.
        case .debitDeclined: ("authorisation declined without a reason", "contact the authoriser")
        }
    }
}
