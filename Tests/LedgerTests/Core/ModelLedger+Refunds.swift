import ClearingModel

/// Refunds, one by one, and the payments that they belong to.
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
        let own = refunded.count { $0.participant.direct == payment.participant.direct }
        return refunded.contains(payment) || own < refundRoom - refunded.count ? nil : .notRefundable
    }

    mutating func add(_ refund: Instruction) {
        refunds.append(refund)
        if !refunded.contains(Refunded(refund)) { refunded.append(Refunded(refund)) }
    }

    /// After a new business day, the refunds of old payments are forgotten.
    mutating func forgetRefunds() {
        let first = firstDay
        refunds.removeAll { Int($0.relatedID.day.rawValue) < first }
        refunded.removeAll { Int($0.payment.day.rawValue) < first }
    }
}
