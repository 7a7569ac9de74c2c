import ClearingModel

/// The simulated clients never state a higher amount than was paid. Otherwise only the audit could see the difference.
struct RefundsWithinPayment: Invariant {
    static let rule = "all refunds of a payment together give back no more than was paid"
    private(set) var tally = Tally()
    /// What was given back of each payment.
    private var refunded: [TransactionID: UInt64] = [:]

    /// - Parameter payment: the accepted payment that the refund names; `nil` = there is none.
    mutating func accepted(_ refund: Instruction, of payment: Instruction?) -> String? {
        guard let payment, payment.creditor == refund.id.debtor else { return nil }
        tally.checks += 1
        let sum = refunded[payment.id, default: 0] + refund.amount
        refunded[payment.id] = sum
        return sum <= payment.amount ? nil : "\(sum) of payment \(payment.id) is refunded, which was \(payment.amount)"
    }
}
