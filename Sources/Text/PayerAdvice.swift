import ClearingModel

// Somebody at a till, or on the phone with a customer, has a rejected payment and asks: what now?

extension Outcome {
    /// What the payer can do after a rejection, who must help, and until when. If the payer can do nothing, it says who
    /// else can do something. `nil` = no payment was rejected.
    ///
    /// - Parameters:
    ///   - id: the rejected payment.
    ///   - command: goes on with the purchase.
    ///   - end: until when the purchase can go on. `nil` = its business day is over.
    public func advice(on id: TransactionID, resuming command: String, until end: WallTime?) -> String? {
        guard let party = repairedBy else { return nil }
        let name =
            switch party {
            case .payer: "the payer"
            case .debtor: "participant \(id.debtor)"
            case .creditor: "the payee's side"
            case .instructing: "participant \(id.instructing)"
            case .operator: "the operator"
            }
        let step = payerStep(name).map { "The payer can \($0)." }
        let text = step ?? "The payer can do nothing about it, but \(name) can \(otherStep(id))."
        if canBeResumed, let end { return "\(text) Then '\(command)' goes on, until \(end.minute)." }
        // An outcome that is kept for the id is the only one that this id ever gets.
        return isKept ? "\(text) A new try needs a new id." : text
    }

    /// The end of the sentence "The payer can …"; `nil` = the payer can do nothing.
    ///
    /// - Parameter helper: who must act first.
    private func payerStep(_ helper: String) -> String? {
        switch row.guidance {
        case .fund: "put money into the account, or pay from another one"
        case .raiseLimit: "have the limit raised by \(helper), or pay less"
        case .sign: "sign an agreement with the bank"
        case .rebind: "pay from another account"
        case .verify: "prove to the bank who they are"
        case .unlock: "have the account unlocked by \(helper)"
        case .wait: repairedBy == .payer ? "try again later" : "try again later. It depends on \(helper)"
        case .confirm: "confirm the payment at the bank"
        case .none: nil
        }
    }

    /// What the party of `repairedBy` can do if the payer can do nothing.
    private func otherStep(_ id: TransactionID) -> String {
        switch self {
        case .amountZero: "send the payment with an amount"
        case .amountOverLimit: "divide the payment into smaller ones"
        case .currencyNotAccepted:
            "send the payment in the currency of both sides. If they have two, an FX provider must exchange the money"
        case .noPermission: "permit participant \(id.instructing) to debit participant \(id.debtor)"
        case .debtorUnknown: "correct the payer's bank, because there is no participant \(id.debtor)"
        case .creditorUnknown: "correct the payee's side, because there is no such participant"
        case .instructingUnknown: "add participant \(id.instructing), which has sent the payment"
        case .sameParticipant: "move the money in its own books, because it also has the payee's account"
        case .unsupported: "correct its program, because the cluster cannot read the payment"
        case .dayClosed: "send the payment with an id of today"
        case .creditorAccountClosed: "name another account of the payee"
        case .debitDeclined: "say why it has refused the payment"
        case .refundExceeded: "give back less"
        case .notRefundable: "still give the money back with a payout"
        // It was cancelled.
        default: "send the payment again"
        }
    }
}
