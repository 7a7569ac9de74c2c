import SuanpanClearingModel

/// Payments and refunds that follow from their numbers. So a sender can repeat any of a billion, and remembers none.
///
/// One institution instructs them all, and gets the money. The banks pay by their shares.
package struct NumberedPayments: Sendable {
    /// Random sequences are below this, and ascending ones above. So random ids raise no ceiling of ascending ones.
    private static let firstAscending: UInt64 = 1 << 34
    /// The amount of every payment that is refunded.
    package static let refundable: UInt64 = 1_000

    package let institution: ParticipantID
    private let banks: [ParticipantID]
    private let shares: AliasTable
    private let day: BusinessDay
    private let ascending: Range<Int>

    /// - Parameter ascending: the numbers whose sequences ascend. All others have sequences in random order.
    package init(_ population: Population, day: BusinessDay, ascending: Range<Int>) {
        institution = population.instructing[0].participant
        banks = population.banks.map(\.participant)
        shares = AliasTable(weights: population.banks.map(\.share))
        self.day = day
        self.ascending = ascending
    }

    package func payment(_ number: Int) -> Instruction {
        var random = SeededRandom(seed: UInt64(number))
        // An odd factor gives every number another sequence.
        let sequence =
            ascending.contains(number)
            ? Self.firstAscending + UInt64(number) : UInt64(number) &* 0x2_78DD_E6E5 % Self.firstAscending
        let id = TransactionID(
            debtor: banks[shares.draw(&random)], instructing: institution, day: day, sequence: sequence)
        return Instruction(
            id: id, kind: .agreementDebit, amount: 1 + random.below(1_000), currency: Population.currency,
            creditor: institution)
    }

    /// A refund of the payment `number` of the day `paid`. That payment need not exist: no shard can check it.
    package func refund(
        _ amount: UInt64, of number: Int, paid: BusinessDay, on today: BusinessDay, sequence: Int
    ) -> Instruction {
        var original = payment(number)
        original.id = TransactionID(
            debtor: original.id.debtor, instructing: institution, day: paid, sequence: UInt64(number))
        original.amount = Self.refundable
        let id = TransactionID(debtor: institution, instructing: institution, day: today, sequence: UInt64(sequence))
        return .refund(amount, of: original, id: id)
    }
}
