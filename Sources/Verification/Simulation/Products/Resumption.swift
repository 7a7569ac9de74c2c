import DequeModule
import SuanpanClearingModel

extension SimulatedWorkload {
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

/// A client resumes a failed payment only if a note has named the new payment.
struct PaidOnce: Invariant {
    static let rule = "a purchase is paid once, whoever resumes it at which bank"
    private(set) var tally = Tally()
    /// The first payment for the same purchase, for each payment that a note has named.
    private var purchases: [TransactionID: TransactionID] = [:]
    /// The accepted payment for each purchase, by its first payment.
    private var paid: [TransactionID: TransactionID] = [:]

    mutating func forget() {
        purchases = [:]
        paid = [:]
    }

    /// The log has taken a note.
    mutating func noted(_ note: Resumption) {
        purchases[note.successor] = purchases[note.failed] ?? note.failed
    }

    mutating func accepted(_ payment: TransactionID) -> String? {
        let purchase = purchases[payment]
        if purchase != nil { tally.checks += 1 }
        return paid.updateValue(payment, forKey: purchase ?? payment).map {
            "\(payment) is accepted for the same purchase as \($0)"
        }
    }
}
