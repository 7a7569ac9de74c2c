/// The terms of an agreement (ISO 20022: mandate) that a payer signs with its bank.
///
/// The bank keeps the agreement, and checks later debits against it. Its number is in ``Instruction/agreement`` of the
/// bank's approval.
public struct Signing: Hashable, Sendable {
    /// The largest later payment, in minor units; 0 = no limit.
    public let maximumAmount: UInt64
    /// The last business day of the agreement; `none` = it has no end.
    public let validUntil: BusinessDay

    fileprivate static let maximumAmountField = Instruction.Field<UInt64>(offset: 16)
    /// Two bytes of the day, and six reserved bytes.
    fileprivate static let validUntilField = Instruction.Field<UInt64>(offset: 24)

    func error(in record: Instruction) -> String? {
        if record.authorisedBy != .debtor { return "a signing always needs authorisation by the debtor's bank" }
        if record[Self.validUntilField] > UInt16.max {
            return "a signing has no related id, and zeros in bytes 26 to 31"
        }
        guard (record.agreement != 0) != (record.act == .accept) else { return nil }
        return "the bank's approval of a signing has the agreement number, and no other record of the signing has one"
    }
}

extension Instruction {
    /// Signs an agreement. Set the debtor's account, and the digest of the message that the bank gets directly.
    ///
    /// - Parameters:
    ///   - id: a new id. Its debtor is the payer's bank.
    ///   - amount: the first payment, in minor units; 0 = there is none.
    ///   - currency: the numeric code of ISO 4217.
    ///   - creditor: who gets the first payment.
    ///   - maximumAmount: the largest later payment, in minor units; 0 = no limit.
    ///   - validUntil: the last business day of the agreement; `none` = it has no end.
    ///   - timeout: how long the bank may take. See ``timeout``.
    public static func sign(
        _ id: TransactionID, paying amount: UInt64, currency: UInt16, to creditor: ParticipantID,
        maximumAmount: UInt64, validUntil: BusinessDay, timeout: Duration = .zero
    ) -> Instruction {
        var record = Instruction(id: id, kind: .sign, amount: amount, currency: currency, creditor: creditor)
        record.makeSigning(maximumAmount: maximumAmount, validUntil: validUntil)
        record.requestAuthorisation(timeout: timeout)
        return record
    }

    /// Makes this payment the first one of an agreement with these terms.
    package mutating func makeSigning(maximumAmount: UInt64, validUntil: BusinessDay) {
        kindCode = InstructionKind.sign.rawValue
        self[Signing.maximumAmountField] = maximumAmount
        self[Signing.validUntilField] = UInt64(validUntil.rawValue)
    }

    /// The terms that this record signs. `nil` = it is not a signing.
    public var signing: Signing? {
        guard kind == .sign else { return nil }
        let day = BusinessDay(UInt16(truncatingIfNeeded: self[Signing.validUntilField]))
        return Signing(maximumAmount: self[Signing.maximumAmountField], validUntil: day)
    }

    /// The approval of this signing, with the agreement number that the bank has assigned. The number is not 0.
    public func accepting(agreement: UInt64) -> Instruction {
        var response = accepting
        response.agreement = agreement
        return response
    }
}
