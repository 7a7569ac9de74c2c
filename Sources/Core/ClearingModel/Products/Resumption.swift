/// What a note says: which payment replaces a failed one. The first note wins, so a purchase is paid once.
public struct Resumption: Hashable, Sendable {
    /// The payment that has failed.
    public let failed: TransactionID
    /// The payment that replaces it.
    public let successor: TransactionID

    func error(in record: Instruction) -> String? {
        if successor.isOfPayment, successor != failed, record == .note(failed, resumedBy: successor) { return nil }
        return
            "a note has the id of the failed payment with the highest bit, the id of another payment, and nothing else"
    }
}

extension Instruction {
    /// Says that `successor` replaces the payment `failed`. The successor may be sent only after this note is
    /// `noted`.
    public static func note(_ failed: TransactionID, resumedBy successor: TransactionID) -> Instruction {
        var note = Instruction(id: failed.note, kind: .note, amount: 0, currency: 0, creditor: .none)
        note.relatedID = successor
        return note
    }

    /// What this note says. `nil` = the record is not a note.
    public var resumption: Resumption? { kind == .note ? Resumption(failed: id.payment, successor: relatedID) : nil }

    /// The payment that replaces this failed one. It pays for the same purchase. First send
    /// `note(_:resumedBy:)`.
    ///
    /// - Parameters:
    ///   - id: a new id. Its debtor pays now, and may be another bank.
    ///   - account: the token of the account that pays now; `nil` = the same token as before.
    public func resumed(as id: TransactionID, from account: UInt64? = nil) -> Instruction {
        // The last record of a payment may be a response. A decline has its reason in the timeout field.
        var payment = with(.payment)
        payment.id = id
        // The shortest timeout, so that the bank's own response timeout applies.
        payment.timeoutOrReason = needsAuthorisation ? 1 : 0
        payment.acceptBy = 0
        payment.bill = nil
        payment.debtorAccount = account ?? debtorAccount
        // An agreement belongs to one account at one bank. And a signing has no number before the bank's approval.
        let isElsewhere = id.debtor != self.id.debtor || payment.debtorAccount != debtorAccount
        if isElsewhere || payment.kind == .sign { payment.agreement = 0 }
        return payment
    }
}
