import SuanpanClearingModel
import SuanpanWire

/// Finds the reservations of one debtor that have not ended, from the notifications of its shard.
package struct OpenReservations: Sendable {
    private var open: [TransactionID: PaymentNotification] = [:]

    package init() {}

    package mutating func receive(_ lines: [PaymentNotification]) {
        for line in lines { open[line.payment.id] = line.decision.outcome == .reserved ? line : nil }
    }

    /// In log order.
    package var lines: [PaymentNotification] {
        open.values.sorted { ($0.decision.index, $0.decision.slot) < ($1.decision.index, $1.decision.slot) }
    }
}
