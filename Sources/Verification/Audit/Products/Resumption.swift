import SuanpanClearingModel

extension RecordBytes {
    /// Whether the record has nothing but the id of a note, the kind 33, and the id of another payment.
    var isNote: Bool {
        act == .note && kind == Kind.resumption && id.isNote && relatedID.isOfPayment
            && relatedID != id.withoutNoteBit && hasOnlyIDs
    }
}

extension ShardModel {
    /// Decides a note on an open day. Its payment must have an outcome that never changes, and that is not `accepted`.
    func decideNote(_ note: RecordBytes, _ ordinal: UInt64) -> Outcome {
        guard let payment = decision(of: note.id.withoutNoteBit) else { return .notFailed }
        use(payment, as: .notedPayment, note.id, at: ordinal)
        let code = payment.outcome
        return code == Outcome.accepted.rawValue || code == Outcome.reserved.rawValue ? .notFailed : .noted
    }
}
