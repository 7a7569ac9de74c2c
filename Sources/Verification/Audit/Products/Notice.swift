import SuanpanClearingModel

extension RecordBytes {
    /// Whether the record has the kind 42, and follows the rules for the fields of a notice.
    var isNotice: Bool {
        guard act == .note, kind == Kind.notice, id.isOfPayment, debtor == instructing,
            relatedID == IDWords() || relatedID.isOfPayment, amount <= 1_000_000_000_000,
            [47..<52, 54..<80].joined().allSatisfy({ field(at: $0, UInt8.self) == 0 })
        else { return false }
        let payerSide = relatedID.isOfPayment ? [relatedID.debtor, relatedID.instructing] : []
        // The subject 3 is a recall, and 4 its refusal.
        switch field(at: 52, UInt16.self) {
        case 1, 2, 5: return true
        case 3: return payerSide.contains(instructing)
        case 4: return payerSide.contains(creditor)
        default: return false
        }
    }
}

extension ShardModel {
    func decideNotice(_ record: RecordBytes) -> Outcome {
        let sender = accountRows.find(record.instructing)
        if sender < 0 { return .debtorUnknown }
        if accountRows.find(record.creditor) < 0 { return .creditorUnknown }
        return accounts.base[sender].maySend ? .noted : .debtorSuspended
    }
}
