import SuanpanClearingModel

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
    func decide(_ note: Resumption, _ fact: Fact) -> Outcome {
        // This may be the outcome of another id with the same key. Then nothing can be paid under the payment's
        // own id any more.
        let recent = index.find(fingerprint.key(note.failed)).flatMap { $0.isFinal(below: horizon.rawValue) ? nil : $0 }
        let outcome = (recent ?? fact.slot(.notedPayment))?.outcome
        return switch outcome {
        case nil, .accepted, .reserved: .notFailed
        default: .noted
        }
    }
}
