import ClearingModel
import Text
import Wire
import Workload

/// What the participants have booked from their notifications alone. The ledger gets the same sums in another way: from
/// its accounts, and from the credits that other shards send.
package struct BankBooks: Sendable {
    /// Accepted payments that a bank has approved.
    package private(set) var authorised = 0
    package private(set) var refunds: [Instruction] = []
    private var windows: [UInt32: [ParticipantID: SettlementRow]] = [:]

    package init() {}

    /// - Parameter participants: those whom the subscription covers.
    package mutating func book(_ lines: [FeedLine], for participants: Set<ParticipantID>) {
        for line in lines where line.payment.kind?.isPayment == true && line.payment.amount > 0 {
            let (payment, window, role) = (line.payment, line.decision.window.rawValue, line.role(of: participants))
            // The shards forget their old reports too.
            if windows[window] == nil { windows[window &- UInt32(Limits.keptReports)] = nil }
            if role.contains(.debits) {
                windows[window, default: [:]][payment.id.debtor, default: .blank].debits += UInt128(payment.amount)
                if payment.act == .accept { authorised += 1 }
                if payment.kind == .refund { refunds.append(payment) }
            }
            if role.contains(.credits) {
                windows[window, default: [:]][payment.creditor, default: .blank].credits += UInt128(payment.amount)
            }
        }
    }

    /// The first participant whose books differ from the reports of all shards; `nil` = none.
    package func difference(from rows: [SettlementRow], in window: WindowID) -> String? {
        let (own, ledger) = (windows[window.rawValue] ?? [:], Dictionary(rows.map { ($0.participant, $0) }) { $1 })
        func text(_ row: SettlementRow?) -> String {
            "debits of \(Money(row?.debits ?? 0, currency: Population.currency)) and credits of "
                + "\(Money(row?.credits ?? 0, currency: Population.currency))"
        }
        let wrong = Set(own.keys).union(ledger.keys).filter { id in
            (own[id]?.debits ?? 0, own[id]?.credits ?? 0) != (ledger[id]?.debits ?? 0, ledger[id]?.credits ?? 0)
        }
        return wrong.min().map {
            "participant \($0) has booked \(text(own[$0])) in window \(window), but the ledger has \(text(ledger[$0]))"
        }
    }
}
