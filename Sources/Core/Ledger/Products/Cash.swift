import SuanpanClearingModel

// Prefunding. A participant pays with funds that the settlement agent holds for it. The agent reports what it has
// received (a deposit), and needs the ledger's acceptance before it pays something back (a withdrawal).
//
// The windows are settled one after the other, and a withdrawal must leave enough money for each of them. An example: a
// bank has 100 at the agent. In window 1 it paid 80, and in window 2 it got 90. Neither is settled. The bank has 110
// available. But if it withdrew more than 20, it could not settle window 1.

extension ShardLedger {
    /// Decides a deposit or a withdrawal. docs/reference/entries.md, "Cash", lists the rules in their order.
    func decideCash(_ record: Instruction) -> Outcome {
        if record.amount == 0 { return .amountZero }
        if record.amount > Limits.maximumAmount { return .amountOverLimit }
        guard let slot = accounts.slot(of: record.id.debtor) else { return .debtorUnknown }
        guard let agentSlot = accounts.slot(of: record.id.instructing) else { return .instructingUnknown }
        let owner = accounts.rows[slot]
        let agent = accounts.rows[agentSlot]
        if agent.rights & AccountRow.maySend == 0 { return .instructingSuspended }
        if agent.kind != ParticipantKind.settlementAgent.rawValue { return .noPermission }
        switch ParticipantKind(rawValue: owner.kind) {
        case .indirect, .regulator, .settlementAgent, nil: return .unsupported
        default: break
        }
        if owner.currency != record.currency { return .currencyNotAccepted }
        let amount = Int128(record.amount)
        if record.kind == .deposit {
            accounts.prefund(amount, of: slot)
        } else {
            // Money that has left the central bank is gone. What the participant then lacks becomes due.
            if !record.isPaidOut {
                let status = ParticipantStatus(rawValue: owner.status)
                guard !owner.isInDefault, status == .active || status == .closing else { return .debtorSuspended }
                if amount > withdrawable(by: slot) { return .insufficientFunds }
            }
            accounts.prefund(-amount, of: slot)
        }
        return .accepted
    }

    /// What a direct participant can withdraw without failing a later settlement.
    private func withdrawable(by slot: Int) -> Int128 {
        // Its balance after the open window is never less than its available liquidity without its net debit cap.
        var most = accounts.rows[slot].available - Int128(accounts.rows[slot].netDebitCap)
        var money = accounts.funds(of: slot).total
        most = min(most, money)
        for window in ended {
            money += window.gain(of: slot).net
            most = min(most, money)
        }
        return most
    }
}
