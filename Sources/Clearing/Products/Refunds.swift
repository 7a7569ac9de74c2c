import SuanpanClearingModel
import SuanpanClient

/// Why a payment cannot be refunded.
package enum RefundRefusal: Error, Hashable {
    /// The decision is `nil` if there is no such payment.
    case notAccepted(Decision?)
    case paidNobody
    /// A refund passes blocks. So the refund of a refund could take money out of a blocked account.
    case isRefund

    /// Returns `nil` if this record can be refunded once it is accepted.
    package init?(_ record: Instruction) {
        if record.kind?.isPayment != true || record.amount == 0 {
            self = .paidNobody
        } else if record.kind == .refund {
            self = .isRefund
        } else {
            return nil
        }
    }
}

extension SuanpanClient {
    /// Finds and checks the payment that is to be refunded. The ledger believes what a refund says about its original,
    /// so every sender must check it first.
    ///
    /// - Parameters:
    ///   - isMeant: whether the record with this id is the payment that the sender means, and may see.
    ///   - archived: looks in the sender's own store, if the cluster no longer keeps the day.
    /// - Returns: `nil` if neither has the payment any more. Then the refund must be marked as unverified.
    /// - Throws: `RefundRefusal` or `ClientError`.
    package func refundable(
        _ id: TransactionID, isMeant: (PaymentNotification) async throws -> Bool,
        archived: () async throws -> PaymentNotification?
    ) async throws -> Instruction? {
        let line: PaymentNotification
        do {
            let status = try await payment(id)
            guard let status, let record = status.instruction else { throw RefundRefusal.notAccepted(status?.decision) }
            line = PaymentNotification(status.decision, record)
        } catch ClientError.outcomeUnknown(.expired) {
            guard let kept = try await archived() else { return nil }
            line = kept
        }
        guard try await isMeant(line) else { throw RefundRefusal.notAccepted(nil) }
        guard line.decision.outcome == .accepted else { throw RefundRefusal.notAccepted(line.decision) }
        if let refusal = RefundRefusal(line.payment) { throw refusal }
        return line.payment
    }
}
