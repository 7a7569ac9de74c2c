import ClearingModel

// An example. A purchase is to be paid with F, but the payer's account lacks funds. The payer tries it with two other
// banks at the same time.
//
//     note F → R    F has failed                 noted         R is paid
//     note F → S    the first note names R       idConflict    S is never sent
//
// If R fails too, the next note is about R. So of all payments for the purchase, only the last one can be accepted.

extension ShardLedger {
    /// Decides the first note about a payment. The payment must have a final rejection. Otherwise it could still be
    /// accepted, and its successor too.
    ///
    /// - Parameter day: the position of the payment's business day in `days`.
    func decide(_ note: Resumption, day: Int) -> Outcome {
        // This may be the outcome of another id with the same fingerprint. Then nothing can be paid under the payment's
        // own id any more.
        let outcome = days[day].partition.find(fingerprint(note.failed))?.outcome
        #if SUANPAN_MUTATIONS
            if Mutation.active == .resumeReserved, outcome == .reserved { return .noted }
        #endif
        return switch outcome {
        case nil, .accepted, .reserved: .notFailed
        default: .noted
        }
    }
}
