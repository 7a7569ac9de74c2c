import SuanpanClearingModel

extension SimulatedWorkload {
    /// A notice between the parties of an earlier payment. A failed one may have had an unknown or suspended party.
    mutating func notice() -> Instruction? {
        let known = random.oneIn(4) ? recent.failed.recall(&random) : recent.accepted.recall(&random)
        guard let payment = known else { return nil }
        let subject = random.pick(Notice.Subject.allCases)
        let payer = random.oneIn(2) ? payment.id.debtor : payment.id.instructing
        let (sender, recipient) = subject == .recallRefusal ? (payment.creditor, payer) : (payer, payment.creditor)
        guard parameters.everybody.mayInstruct(sender) else { return nil }
        return .notice(
            Notice(subject, to: recipient, about: payment.id), id: newID(debtor: sender, instructing: sender, day: day),
            amount: min(payment.amount, Limits.maximumAmount), currency: payment.currency)
    }
}

/// `NotifiedPayments` checks that a notice reaches its recipient once, and nobody else.
struct RecalledByPayer: Invariant {
    static let rule = "only the debtor or the instructing participant of a payment recalls it"
    private(set) var tally = Tally()

    mutating func noted(_ recall: Instruction) -> String? {
        tally.checks += 1
        let sender = recall.id.instructing
        let payment = recall.relatedID
        return sender == payment.debtor || sender == payment.instructing ? nil : "\(sender) has recalled \(payment)"
    }
}
