import SuanpanClearingModel

extension ShardLedger {
    /// Decides a notice. It leaves nothing but its id in the index.
    func decide(_ notice: Notice, from sender: ParticipantID) -> Outcome {
        guard let slot = accounts.slot(of: sender) else { return .debtorUnknown }
        if accounts.slot(of: notice.recipient) == nil { return .creditorUnknown }
        // A suspension is how an operator stops a participant that abuses notices.
        return accounts.rows[slot].rights & AccountRow.maySend == 0 ? .debtorSuspended : .noted
    }
}
