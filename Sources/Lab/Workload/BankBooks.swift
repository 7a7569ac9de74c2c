import DequeModule
import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// What the participants have booked from their notifications alone. The ledger gets the same sums in another way: from
/// its accounts, and from the credits that other shards send.
package struct BankBooks: Sendable {
    /// A debit or a credit.
    private struct Booking {
        let amount: UInt64
        /// The position of the participant in `known`.
        let account: Int32
        let isDebit, isAuthorised: Bool
    }

    /// What one subscription has booked from one log entry.
    private struct Entry {
        let shard: ShardID
        let time: WallTime
        let window: UInt32
        var bookings: [Booking]
        /// Its memory, with what the allocator and the list need.
        let bytes: Int
    }

    /// A loss can take back the bookings that fit into this memory: about eight million at the peak.
    private static let largestBytes = 128 << 20

    /// Accepted payments that a bank has approved.
    package private(set) var authorised = 0
    package private(set) var refunds: [PaymentNotification] = []
    /// The participants that have bookings.
    private var known: ParticipantSet = []
    /// The sums of each window, in the order of `known`.
    private var windows: [UInt32: [(debits: UInt128, credits: UInt128)]] = [:]
    private var recent = Deque<Entry>()
    private var recentBytes = 0
    /// Collects the bookings of one entry. The entry keeps a copy, which has no more memory than they need.
    private var found: [Booking] = []

    package init() {}

    /// - Parameter participants: those whom the subscription covers.
    package mutating func book(_ lines: [PaymentNotification], for participants: ParticipantSet) {
        lines.forEachEntry { first, lines in
            let bookings = bookings(in: lines, for: participants)
            guard !bookings.isEmpty else { return }
            let window = first.window.rawValue
            // The shards forget their old reports too.
            if windows[window] == nil { windows[window &- UInt32(Limits.keptReports)] = nil }
            add(bookings, in: window, times: 1)
            let bytes = 128 + bookings.capacity * MemoryLayout<Booking>.stride
            recent.append(
                Entry(shard: first.shard, time: first.ledgerTime, window: window, bookings: bookings, bytes: bytes))
            recentBytes += bytes
        }
        while recentBytes > Self.largestBytes { recentBytes -= recent.removeFirst().bytes }
    }

    /// Also notes the refunds among the lines.
    private mutating func bookings(
        in lines: ArraySlice<PaymentNotification>, for participants: ParticipantSet
    ) -> [Booking] {
        found.removeAll(keepingCapacity: true)
        for line in lines where line.decision.outcomeCode == Outcome.accepted.rawValue {
            let amount = line.payment.amount
            guard let kind = line.payment.kind, kind.isPayment, amount > 0 else { continue }
            if participants.contains(line.payment.id.debtor) {
                let account = Int32(known.insert(line.payment.id.debtor))
                let isAuthorised = line.payment.act == .accept
                found.append(Booking(amount: amount, account: account, isDebit: true, isAuthorised: isAuthorised))
                if kind == .refund { refunds.append(line) }
            }
            if participants.contains(line.payment.creditor) {
                let account = Int32(known.insert(line.payment.creditor))
                found.append(Booking(amount: amount, account: account, isDebit: false, isAuthorised: false))
            }
        }
        return found.withUnsafeBufferPointer { Array($0) }
    }

    /// Takes back what these participants have booked from a shard after a ledger time.
    package mutating func lose(_ shard: ShardID, after time: WallTime, for participants: ParticipantSet) {
        let isLost = known.members.map(participants.contains)
        for at in recent.indices where recent[at].shard == shard && recent[at].time > time {
            add(recent[at].bookings.filter { isLost[Int($0.account)] }, in: recent[at].window, times: -1)
            recent[at].bookings.removeAll { isLost[Int($0.account)] }
        }
        refunds.removeAll {
            $0.decision.shard == shard && $0.decision.ledgerTime > time && participants.contains($0.payment.id.debtor)
        }
    }

    private mutating func add(_ bookings: [Booking], in window: UInt32, times: Int) {
        var sums = windows.removeValue(forKey: window) ?? []
        sums += repeatElement((debits: 0, credits: 0), count: known.members.count - sums.count)
        for booking in bookings {
            let change = UInt128(truncatingIfNeeded: Int128(booking.amount) &* Int128(times))
            let account = Int(booking.account)
            if booking.isDebit { sums[account].debits &+= change } else { sums[account].credits &+= change }
            if booking.isAuthorised { authorised += times }
        }
        windows[window] = sums
    }

    private func booked(in window: UInt32) -> [ParticipantID: SettlementRow] {
        var rows: [ParticipantID: SettlementRow] = [:]
        for (participant, sums) in zip(known.members, windows[window] ?? []) {
            rows[participant, default: .blank].debits = sums.debits
            rows[participant, default: .blank].credits = sums.credits
        }
        return rows
    }

    /// After a loss, one report may have a lost credit, and another one its correction. So this compares the net
    /// positions of several windows together.
    package func difference(from rows: [SettlementRow], in together: ClosedRange<UInt32>) -> String? {
        var excess: [ParticipantID: Int128] = [:]
        for row in rows { excess[row.participant, default: 0] -= row.net }
        for window in together { for (id, row) in booked(in: window) { excess[id, default: 0] += row.net } }
        return excess.filter { $0.value != 0 }.keys.min().map {
            "the books of participant \($0) differ from the ledger by \(excess[$0]!) minor units in windows "
                + "\(together.lowerBound) to \(together.upperBound)"
        }
    }

    /// The first participant whose books differ from the reports of all shards; `nil` = none.
    package func difference(from rows: [SettlementRow], in window: WindowID) -> String? {
        let own = booked(in: window.rawValue)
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
