// Some kinds of records have a related id, or fields that mean something else than in a plain payment.
// docs/reference/protocol.md, "Products", lists them.

extension Instruction {
    /// Refunds an accepted payment, in part or in full. The money goes to the account that has paid.
    ///
    /// - Parameters:
    ///   - original: a record of the payment. Its debtor gets the money.
    ///   - id: a new id. The creditor of the original is its debtor and its instructing participant.
    public static func refund(_ amount: UInt64, of original: Instruction, id: TransactionID) -> Instruction {
        var refund = Instruction(
            id: id, kind: .refund, amount: amount, currency: original.currency, creditor: original.id.debtor)
        refund.relatedID = original.id
        refund.originalAmount = original.amount
        (refund.debtorAccount, refund.creditorAccount) = (original.creditorAccount, original.debtorAccount)
        return refund
    }

    /// In a refund: the amount of the original, as the sender knows it. It is stored in the agreement field.
    public var originalAmount: UInt64 {
        get { agreement }
        set { agreement = newValue }
    }

    /// Signs an agreement. Set the debtor's account, and the digest of the message that the bank gets directly.
    ///
    /// - Parameters:
    ///   - amount: the first payment; 0 = there is none.
    ///   - maximumAmount: the largest later payment; 0 = no limit.
    ///   - validUntil: the last business day of the agreement; `none` = it has no end.
    ///   - timeout: the authorisation timeout, in units of 100 ms.
    public static func sign(
        _ id: TransactionID, paying amount: UInt64, currency: UInt16, to creditor: ParticipantID,
        maximumAmount: UInt64, validUntil: BusinessDay, timeout: UInt16
    ) -> Instruction {
        var signing = Instruction(id: id, kind: .sign, amount: amount, currency: currency, creditor: creditor)
        signing.maximumAmount = maximumAmount
        signing.validUntil = validUntil
        signing.flags = debtorAuthorises
        signing.timeoutOrReason = timeout
        return signing
    }

    /// In a signing: the largest later payment. It is stored in the first half of the related id.
    public var maximumAmount: UInt64 {
        get { relatedID.parties }
        set { relatedID.parties = newValue }
    }

    /// In a signing: the last business day of the agreement. It is stored as the related id's business day.
    public var validUntil: BusinessDay {
        get { relatedID.day }
        set { relatedID.dayAndSequence = UInt64(newValue.rawValue) }
    }

    /// The approval of this signing, with the agreement number that the bank has assigned. The number is not 0.
    public func accepting(agreement: UInt64) -> Instruction {
        var response = accepting
        response.agreement = agreement
        return response
    }

    /// Says that `successor` replaces the payment `failed`. The successor may be sent only after this note is
    /// `noted`.
    public static func note(_ failed: TransactionID, resumedBy successor: TransactionID) -> Instruction {
        var note = Instruction(id: failed.note, kind: .note, amount: 0, currency: 0, creditor: .none)
        note.relatedID = successor
        return note
    }

    /// The payment that this record refunds, or that replaces a failed one; `nil` = the kind names none.
    public var relatedPayment: TransactionID? { kind == .refund || kind == .note ? relatedID : nil }

    /// What is wrong in the fields that only this kind of record has, as a text for people; `nil` = nothing.
    public var productFieldError: String? {
        switch kind {
        case .refund where !relatedID.isOfPayment || relatedID.debtor != creditor:
            "the related id of a refund is the original payment, and the refund goes to the debtor of the original"
        case .refund where id.instructing != id.debtor:
            "only the participant that was paid sends a refund: it is the debtor and the instructing participant"
        case .sign where flags != Self.debtorAuthorises: "a signing always needs authorisation by the debtor's bank"
        case .sign where relatedID.sequence != 0: "a signing has no related id, and zeros in bytes 26 to 31"
        case .sign where (agreement != 0) != (act == .accept):
            "the bank's approval of a signing has the agreement number, and no other record of the signing has one"
        case .note where !namesSuccessor:
            "a note has the id of the failed payment with the highest bit, the id of another payment, and nothing else"
        default: nil
        }
    }

    /// Whether this is a note with the ids of two payments.
    private var namesSuccessor: Bool {
        relatedID.isOfPayment && relatedID != id.payment && self == .note(id.payment, resumedBy: relatedID)
    }

    /// Validates a record that is not a plain payment.
    @usableFromInline
    func productError(_ kind: InstructionKind, _ act: Act) -> RecordError? {
        if id.debtor == .none || id.instructing == .none { return .malformed }
        if kind == .note { return productFieldError == nil ? nil : .malformed }
        if id.isNote || relatedID != .none && !(kind == .refund || kind == .sign) { return .notSupported }
        switch kind {
        case .refund, .sign: return productFieldError == nil ? authorisationError(act) : .malformed
        case .deposit, .withdrawal:
            let isPlain = flags == 0 && timeoutOrReason == 0 && acceptBy == 0 && creditor == .none
            return act == .payment && isPlain ? nil : .malformed
        default: return self == Instruction.queryOrVoid(id) ? nil : .malformed
        }
    }
}

extension TransactionID {
    /// Whether a payment may have this id.
    fileprivate var isOfPayment: Bool { debtor != .none && instructing != .none && !isNote }
}
