import ClearingModel

extension ShardModel {
    /// Decides a note on an open day. Its payment must have an outcome that never changes, and that is not `accepted`.
    func decideNote(_ note: RecordBytes) -> Outcome {
        let id = note.notedPayment
        let fingerprint = outcomes.fingerprint(of: id)
        let restored = restored.find(fingerprint)
        let earlier =
            collisions?.find(id, fingerprint) ?? outcomes.find(id, fingerprint: fingerprint).ordinal
            ?? restored?.ordinal
        guard let earlier else { return .notFailed }
        let code = outcomes.ordinals.contains(earlier) ? outcomes[earlier] : restored?.outcome
        #if SUANPAN_MUTATIONS
            if Mutation.active == .resumeReserved, code == Outcome.reserved.rawValue { return .noted }
        #endif
        return code == Outcome.accepted.rawValue || code == Outcome.reserved.rawValue ? .notFailed : .noted
    }
}
