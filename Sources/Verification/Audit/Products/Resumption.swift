import ClearingModel

extension RecordBytes {
    /// Whether the record has nothing but the id of a note, the kind 33, and the id of another payment.
    var isNote: Bool {
        act == .note && kind == Kind.resumption && id.isNote && relatedID.isOfPayment
            && relatedID != id.withoutNoteBit && hasOnlyIDs
    }
}

extension ShardModel {
    /// Decides a note on an open day. Its payment must have an outcome that never changes, and that is not `accepted`.
    func decideNote(_ note: RecordBytes) -> Outcome {
        let id = note.id.withoutNoteBit
        let fingerprint = outcomes.fingerprint(of: id)
        let restored = restored.find(fingerprint)
        guard let earlier = collisions?[id, fingerprint] ?? outcomes.find(id) ?? restored?.ordinal else {
            return .notFailed
        }
        let code = outcomes.ordinals.contains(earlier) ? outcomes[earlier] : restored?.outcome
        #if SUANPAN_MUTATIONS
            if Mutation.active == .resumeReserved, code == Outcome.reserved.rawValue { return .noted }
        #endif
        return code == Outcome.accepted.rawValue || code == Outcome.reserved.rawValue ? .notFailed : .noted
    }
}
