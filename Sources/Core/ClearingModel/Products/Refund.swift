/// What a refund says about the payment that it gives back, the *original*.
///
/// The shard of the refund does not know the original. So check both fields in your own books before you credit a
/// customer.
public struct Refund: Hashable, Sendable {
    /// The id of the original.
    public let original: TransactionID
    /// The amount of the original in minor units, as the sender states it. All refunds together give back no more.
    public let originalAmount: UInt64

    fileprivate static let originalAmountField = Instruction.Field<UInt64>(offset: 88)

    func error(in record: Instruction) -> String? {
        guard original.isOfPayment, original.debtor == record.creditor else {
            return
                "the related id of a refund is the original payment, and the refund goes to the debtor of the original"
        }
        guard record.id.instructing == record.id.debtor else {
            return "only the participant that was paid sends a refund: it is the debtor and the instructing participant"
        }
        return nil
    }
}

extension Limits {
    /// Number of business days on which a payment can be refunded. The first one is its own.
    public static let refundDays = 30
}

extension Instruction {
    /// Refunds an accepted payment, in part or in full. The money goes to the account that has paid.
    ///
    /// - Parameters:
    ///   - amount: what to give back, in minor units of the original's currency.
    ///   - original: a record of the payment. Its debtor gets the money.
    ///   - id: a new id. The creditor of the original is its debtor and its instructing participant.
    public static func refund(_ amount: UInt64, of original: Instruction, id: TransactionID) -> Instruction {
        var record = Instruction(
            id: id, kind: .refund, amount: amount, currency: original.currency, creditor: original.id.debtor)
        record.relatedID = original.id
        record[Refund.originalAmountField] = original.amount
        record.debtorAccount = original.creditorAccount
        record.creditorAccount = original.debtorAccount
        return record
    }

    /// Marks a refund whose sender has not seen the original. Blocks stop it like any other payment. The mark is a
    /// ``purpose`` that is no merchant category.
    public var isUnverifiedRefund: Bool {
        get { kind == .refund && purpose == .max }
        set { purpose = newValue ? .max : 0 }
    }

    /// What this record refunds. `nil` = it is not a refund.
    public var refund: Refund? {
        kind == .refund ? Refund(original: relatedID, originalAmount: self[Refund.originalAmountField]) : nil
    }
}
