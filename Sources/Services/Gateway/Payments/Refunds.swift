import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanWire
import Synchronization

/// The refunds that a payment's look-up shows.
extension Gateway {
    private static let mostRefunds = 1_000

    /// `GET /v1/payments/{id}`. If a store fails, the refunds are left out, because the caller needs the outcome most.
    func paymentWithRefunds(of call: Call) async throws -> PaymentView {
        var view = try await payment(of: call)
        let record = view.record
        if call.parties.contains(record.creditor) {
            view = await matchingBills([view], for: record.creditor, until: .now + .seconds(5))[0]
        }
        guard view.status == .accepted, record.kind != .refund,
            let party = [record.creditor, record.id.debtor].first(where: call.parties.contains),
            var lines = try? await inbox.refunds(of: record, for: party, limit: Self.mostRefunds)
        else { return view }
        for (line, until) in newRefunds.withLock({ $0 }) where line.payment.relatedID == record.id {
            guard .now < until, line.payment.id.debtor == record.creditor,
                !lines.contains(where: { $0.payment.id == line.payment.id })
            else { continue }
            lines.append(line)
        }
        lines.sort { $0.decision.ledgerTime < $1.decision.ledgerTime }
        view.acceptedRefunds = (try? await views(of: lines)) ?? []
        return view
    }

    /// Lets a caller find its refund in the very next look-up, although the inbox lags a little behind the cluster.
    func remember(ifRefund view: PaymentView) {
        guard view.record.kind == .refund, view.status == .accepted, let decision = view.decision else { return }
        newRefunds.withLock { refunds in
            if refunds.count == Self.mostRefunds { refunds.removeFirst() }
            refunds.append((PaymentNotification(decision, view.record), .now + .seconds(5)))
        }
    }
}
