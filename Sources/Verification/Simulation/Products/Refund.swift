import DequeModule
import SuanpanClearingModel

extension SimulatedWorkload {
    /// Gives back an accepted payment, or a part of it. Sometimes two refunds leave at the same time.
    mutating func refund() -> Instruction? {
        guard var payment = recent.accepted.recall(&random) else { return nil }
        switch random.below(20) {
        // The client is wrong about the amount. It never states too much, or it could give back more than was paid.
        case 0: payment.amount -= 1
        // The payment is too old.
        case 1:
            payment.id = TransactionID(
                debtor: payment.id.debtor, instructing: payment.id.instructing, day: day.before(40),
                sequence: payment.id.sequence)
        default: break
        }
        if random.oneIn(3) {
            let second = refund(of: payment)
            companions.append(second)
        }
        return refund(of: payment)
    }

    private mutating func refund(of payment: Instruction) -> Instruction {
        // Some want to give back everything, and some a little more.
        let amount = random.oneIn(3) ? payment.amount + random.below(2) : 1 + random.below(payment.amount + 1)
        let id = newID(debtor: payment.creditor, instructing: payment.creditor, day: day)
        var refund = Instruction.refund(amount, of: payment, id: id)
        refund.isUnverifiedRefund = amount.isMultiple(of: 3)
        ask(&refund)
        return refund
    }
}

/// The simulated clients never state a higher amount than was paid. Otherwise only the audit could see the difference.
struct RefundsWithinPayment: Invariant {
    static let rule = "all refunds of a payment together give back no more than was paid"
    private(set) var tally = Tally()
    /// What was given back of each payment.
    private var refunded: [TransactionID: UInt64] = [:]

    mutating func forget() { refunded = [:] }

    /// - Parameter payment: the accepted payment that the refund names; `nil` = there is none.
    mutating func accepted(_ refund: Instruction, of payment: Instruction?) -> String? {
        guard let payment, payment.creditor == refund.id.debtor else { return nil }
        tally.checks += 1
        let sum = refunded[payment.id, default: 0] + refund.amount
        refunded[payment.id] = sum
        return sum <= payment.amount ? nil : "\(sum) of payment \(payment.id) is refunded, which was \(payment.amount)"
    }
}
