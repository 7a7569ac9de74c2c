import SuanpanClearingModel

// An example. A payer signs an agreement with bank 104, and pays 25.00 for the first time. Institution 7 sends both as
// one record, which the bank authorises:
//
//     institution 7    sign, 25.00                     reserved
//     bank 104         the same, agreement number 77   accepted: the agreement exists, and 25.00 are paid
//
// If the bank declines, there is neither an agreement nor a payment. Later debits name agreement 77. The bank compares
// them with the agreement when it authorises them. The ledger keeps no agreements.

extension ShardLedger {
    /// Decides a signing, with a first payment or without.
    func decideSigning(_ record: NewRecord, _ context: RecordContext) -> Outcome {
        var payment = CheckedPayment()
        let outcome = context.check(record.view, scratch.days + record.day, &payment, needsAmount: false)
        return outcome == .accepted ? pay(record, payment, context) : outcome
    }
}
