import SuanpanClearingModel

// The ledger keeps nothing for a bill but ids in the index, which makes the first record with each id the only one.

extension ShardLedger {
    /// Decides a claim whose id is free. `notReserved` is not stored, so it uses up none of the bill's claims.
    func decide(_ claim: Claim, at acquirer: ParticipantID, _ context: RecordContext) -> Outcome {
        if claim == .closing { return .noted }
        // A payment of an old day may have an outcome that nobody knows any more. And no `acceptBy` is earlier than the
        // start of its day, so a payment of a future day would hold the bill until then.
        let day = claim.payment.day
        guard days.contains(where: { $0.day == day }), calendar.start(of: day).rawValue <= context.ledgerTime,
            let debtor = accounts.slot(of: claim.payment.debtor), let creditor = accounts.slot(of: acquirer),
            let instructing = accounts.slot(of: claim.payment.instructing)
        else { return .notReserved }
        var permission = -1
        let rights = context.checkRights(
            debtor: debtor, creditor: creditor, instructing: instructing, kind: claim.kindCode, &permission)
        return rights == .accepted ? .noted : .notReserved
    }

    /// Decides a payment that names a bill, by the rules of every payment.
    func decideBillPayment(_ record: NewRecord, _ context: RecordContext) -> Outcome {
        var payment = CheckedPayment()
        let outcome = context.check(record.view, scratch.days + record.day, &payment)
        return outcome == .accepted ? pay(record, payment, context) : outcome
    }
}
