import SuanpanClearingModel

/// Refunds, one by one. None is ever forgotten.
extension ModelLedger {
    /// A payment of which something was refunded, and who has done that.
    struct Refunded: Equatable {
        var payment: TransactionID
        var participant: ParticipantID

        init(_ refund: Instruction) { (payment, participant) = (refund.relatedID, refund.id.debtor) }
    }

    private var firstDay: Int { Int(newestDay.rawValue) - refundDays + 1 }

    func refusal(of refund: Instruction) -> Outcome? {
        let day = Int(refund.relatedID.day.rawValue)
        if day < firstDay || day > Int(newestDay.rawValue) + 1 { return .notRefundable }
        let payment = Refunded(refund)
        let earlier = refunds.filter { Refunded($0) == payment }
        if let first = earlier.first, first.refund != refund.refund { return .refundExceeded }
        if earlier.reduce(refund.amount, { $0 + $1.amount }) > refund.refund!.originalAmount { return .refundExceeded }
        return nil
    }
}
