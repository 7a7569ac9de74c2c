import ClearingModel
import DequeModule

/// Payments with rules of their own: refunds, signings, and payments that resume failed ones.
extension SimulatedWorkload {
    /// Remembers how a payment has ended. If a note has named a payment of this client, the client sends it now.
    mutating func note(_ record: Instruction, _ outcome: Outcome?) {
        guard let outcome, outcome.isKept, outcome != .reserved else { return }
        if outcome == .noted, let resumption = record.resumption {
            if let successor = successors.removeValue(forKey: resumption.successor) { companions.append(successor) }
        } else if record.kind?.isPlain == true {
            if outcome == .accepted { recent.accepted.add(record) } else { recent.failed.add(record) }
        }
    }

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
        ask(&refund)
        return refund
    }

    /// Makes a signing of a payment that the debtor's bank authorises. Half of them pay nothing yet.
    mutating func sign(_ payment: inout Instruction) {
        payment.makeSigning(maximumAmount: random.below(1_000_000), validUntil: day.next)
        if random.oneIn(2) { payment.amount = 0 }
    }

    /// A note about a payment that has failed, and sometimes about one that has not. Sometimes two notes leave at the
    /// same time. Each names another payment, often of another bank.
    mutating func resumption() -> Instruction? {
        let known = random.oneIn(10) ? recall() : recent.failed.recall(&random)
        guard let known, known.kind?.isPayment == true else { return nil }
        if random.oneIn(3) {
            let second = note(about: known)
            companions.append(second)
        }
        return note(about: known)
    }

    private mutating func note(about payment: Instruction) -> Instruction {
        let successor = self.payment()
        successors[successor.id] = successor
        return .note(payment.id, resumedBy: successor.id)
    }
}
