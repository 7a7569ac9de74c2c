// An FX payment has two legs, each a payment. docs/reference/protocol.md, "Exchanging currencies", lists their fields.
//
//   source leg        payer ──▶ FX provider, in CNY    the provider authorises it; it says what the payee gets
//   destination leg   FX provider ──▶ payee, in EUR    the provider authorises it too; it names the source leg

/// What a source leg orders from an FX provider.
public struct ExchangeOrder: Hashable, Sendable {
    /// What the payee gets, in minor units of its own currency.
    public var amount: UInt64
    /// The participant that the destination leg credits.
    public var payee: ParticipantID
    /// The provider's participant that pays the payee. Both have the same currency.
    public var provider: ParticipantID

    public init(amount: UInt64, payee: ParticipantID, provider: ParticipantID) {
        self.amount = amount
        self.payee = payee
        self.provider = provider
    }

    // In a source leg.
    fileprivate static let payeeField = Instruction.Field<UInt32>(offset: 72)
    fileprivate static let providerField = Instruction.Field<UInt32>(offset: 76)
    fileprivate static let amountField = Instruction.Field<UInt64>(offset: 80)
    // In a destination leg: the two halves of the source leg's id.
    fileprivate static let sourcePartiesField = Instruction.Field<UInt64>(offset: 56)
    fileprivate static let sourceDayAndSequenceField = Instruction.Field<UInt64>(offset: 80)
}

extension Instruction {
    /// The source leg of an exchange. It pays an FX provider if the provider approves.
    ///
    /// - Parameters:
    ///   - id: a new id. Its debtor is the payer's bank.
    ///   - amount: what the payer pays, in minor units.
    ///   - currency: the payer's currency, as the numeric code of ISO 4217.
    ///   - receiver: the provider's participant that is credited.
    ///   - order: what the payee gets for it.
    ///   - timeout: how long the provider may take. See ``timeout``.
    public static func sourceLeg(
        _ id: TransactionID, paying amount: UInt64, currency: UInt16, to receiver: ParticipantID,
        for order: ExchangeOrder, timeout: Duration = .zero
    ) -> Instruction {
        var sourceLeg = Instruction(
            id: id, kind: .gatewayPayment, amount: amount, currency: currency, creditor: receiver)
        sourceLeg.requestAuthorisation(by: .creditor, timeout: timeout)
        sourceLeg[ExchangeOrder.payeeField] = order.payee.rawValue
        sourceLeg[ExchangeOrder.providerField] = order.provider.rawValue
        sourceLeg[ExchangeOrder.amountField] = order.amount
        return sourceLeg
    }

    /// What this payment orders. `nil` = it is not a source leg.
    public var order: ExchangeOrder? {
        guard authorisedBy == .creditor, kind == .gatewayPayment else { return nil }
        let order = ExchangeOrder(
            amount: self[ExchangeOrder.amountField], payee: ParticipantID(self[ExchangeOrder.payeeField]),
            provider: ParticipantID(self[ExchangeOrder.providerField]))
        return order.amount > 0 && order.payee != .none && order.provider != .none ? order : nil
    }

    /// A destination leg stays reserved this much longer than its source leg.
    private static let destinationLegMargin = Duration.seconds(60)

    /// The destination leg of this source leg. It is derived from the source leg alone, so it is idempotent: a provider
    /// that has lost its state sends the same payment again, and pays once. `nil` = this is not a source leg.
    ///
    /// - Parameter currency: the currency of the provider's participant.
    public func destinationLeg(in currency: UInt16) -> Instruction? {
        guard let order else { return nil }
        var destinationLeg = Instruction(
            id: id.destinationLeg(by: order.provider), kind: .payout, amount: order.amount, currency: currency,
            creditor: order.payee)
        destinationLeg.requestAuthorisation(
            timeout: min(timeout + Self.destinationLegMargin, .tenths(Limits.longestTimeout)))
        destinationLeg[ExchangeOrder.sourcePartiesField] = id.parties
        destinationLeg[ExchangeOrder.sourceDayAndSequenceField] = id.dayAndSequence
        destinationLeg.creditorAccount = creditorAccount
        destinationLeg.digest = digest
        if let bill {
            // This leg pays the bill, so it must not outlast the claim either.
            destinationLeg.bill = bill
            destinationLeg.acceptBy = acceptBy
        }
        return destinationLeg
    }

    /// The id of this payment's source leg. `nil` = this is not a destination leg.
    public var sourceLegID: TransactionID? {
        guard kind == .payout, authorisedBy == .debtor else { return nil }
        var sourceLeg = TransactionID.none
        sourceLeg.parties = self[ExchangeOrder.sourcePartiesField]
        sourceLeg.dayAndSequence = self[ExchangeOrder.sourceDayAndSequenceField]
        return id == sourceLeg.destinationLeg(by: id.debtor) ? sourceLeg : nil
    }
}

extension TransactionID {
    /// The id of the destination leg for the source leg with this id. Its highest bit is 0.
    public func destinationLeg(by provider: ParticipantID) -> TransactionID {
        let factor: UInt64 = 0x9E37_79B9_7F4A_7C15
        let mixed = ((parties &* factor) ^ dayAndSequence) &* factor
        return TransactionID(debtor: provider, instructing: provider, day: day, sequence: mixed >> 17)
    }
}

/// What one side of an exchange owes the other.
public struct ExchangeDebt: Hashable, Sendable {
    public let debtor: ParticipantID
    public let creditor: ParticipantID
    public let amount: UInt64
    public let currency: UInt16

    /// `nil` = nobody owes anything.
    ///
    /// - Parameters:
    ///   - paid: what the provider has received in the source leg, net of refunds.
    ///   - delivered: what the payee has received in the destination leg, net of refunds.
    public init?(sourceLeg: Instruction, paid: UInt64, delivered: UInt64) {
        guard let order = sourceLeg.order else { return nil }
        // The provider keeps the source amount pro rata to what the payee has received. That is rounded up, like the
        // price. Otherwise a payee could keep a part of a small payment for which nobody has paid, again and again.
        let part = UInt128(min(delivered, order.amount))
        let due = UInt64((UInt128(sourceLeg.amount) * part + UInt128(order.amount) - 1) / UInt128(order.amount))
        guard paid != due else { return nil }
        let isProviders = paid > due
        debtor = isProviders ? sourceLeg.creditor : sourceLeg.id.debtor
        creditor = isProviders ? sourceLeg.id.debtor : sourceLeg.creditor
        amount = isProviders ? paid - due : due - paid
        currency = sourceLeg.currency
    }
}
