import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// What the participants have booked from their notifications alone. The ledger gets the same sums in another way: from
/// its accounts, and from the credits that other shards send.
package struct BankBooks: Sendable {
    /// A debit or a credit.
    private struct Booking {
        let time: WallTime
        let amount: UInt64
        let window: UInt32
        let participant: ParticipantID
        let shard: ShardID
        let isDebit, isAuthorised: Bool
    }

    /// A loss can take back at least so many bookings.
    private static let recentBookings = 1 << 21

    /// Accepted payments that a bank has approved.
    package private(set) var authorised = 0
    package private(set) var refunds: [PaymentNotification] = []
    private var windows: [UInt32: [ParticipantID: SettlementRow]] = [:]
    private var recent: [Booking] = []

    package init() {}

    /// - Parameter participants: those whom the subscription covers.
    package mutating func book(_ lines: [PaymentNotification], for participants: Set<ParticipantID>) {
        if recent.count > 2 * Self.recentBookings { recent.removeFirst(Self.recentBookings) }
        for line in lines where line.payment.kind?.isPayment == true && line.payment.amount > 0 {
            let payment = line.payment
            let window = line.decision.window.rawValue
            let role = line.role(of: participants)
            // The shards forget their old reports too.
            if windows[window] == nil { windows[window &- UInt32(Limits.keptReports)] = nil }
            func book(_ participant: ParticipantID, isDebit: Bool) {
                let booking = Booking(
                    time: line.decision.ledgerTime, amount: payment.amount, window: window, participant: participant,
                    shard: line.decision.shard, isDebit: isDebit, isAuthorised: isDebit && payment.act == .accept)
                recent.append(booking)
                add(booking, times: 1)
            }
            if role.contains(.debits) { book(payment.id.debtor, isDebit: true) }
            if role.contains(.credits) { book(payment.creditor, isDebit: false) }
            if role.contains(.debits), payment.kind == .refund { refunds.append(line) }
        }
    }

    /// Takes back what these participants have booked from a shard after a ledger time.
    package mutating func lose(_ shard: ShardID, after time: WallTime, for participants: Set<ParticipantID>) {
        func isLost(_ one: Booking) -> Bool {
            one.shard == shard && one.time > time && participants.contains(one.participant)
        }
        for booking in recent.filter(isLost) { add(booking, times: -1) }
        recent.removeAll(where: isLost)
        refunds.removeAll {
            $0.decision.shard == shard && $0.decision.ledgerTime > time && participants.contains($0.payment.id.debtor)
        }
    }

    private mutating func add(_ booking: Booking, times: Int) {
        let change = UInt128(truncatingIfNeeded: Int128(booking.amount) * Int128(times))
        if booking.isDebit {
            windows[booking.window, default: [:]][booking.participant, default: .blank].debits &+= change
        } else {
            windows[booking.window, default: [:]][booking.participant, default: .blank].credits &+= change
        }
        if booking.isAuthorised { authorised += times }
    }

    /// After a loss, one report may have a lost credit, and another one its correction. So this compares the net
    /// positions of several windows together.
    package func difference(from rows: [SettlementRow], in together: ClosedRange<UInt32>) -> String? {
        var excess: [ParticipantID: Int128] = [:]
        for row in rows { excess[row.participant, default: 0] -= row.net }
        for window in together { for (id, row) in windows[window] ?? [:] { excess[id, default: 0] += row.net } }
        return excess.filter { $0.value != 0 }.keys.min().map {
            "the books of participant \($0) differ from the ledger by \(excess[$0]!) minor units in windows "
                + "\(together.lowerBound) to \(together.upperBound)"
        }
    }

    /// The first participant whose books differ from the reports of all shards; `nil` = none.
    package func difference(from rows: [SettlementRow], in window: WindowID) -> String? {
        let own = windows[window.rawValue] ?? [:]
        let ledger = Dictionary(rows.map { ($0.participant, $0) }) { $1 }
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
