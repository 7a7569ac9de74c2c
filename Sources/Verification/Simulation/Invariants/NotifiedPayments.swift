import SuanpanAudit
import SuanpanClearingModel
import SuanpanWire

/// The filter of a subscription.
package struct FeedInterest: Sendable, CustomStringConvertible {
    package var filter: FeedFilter
    /// Empty = everybody.
    package var participants: [ParticipantID]

    package init(filter: FeedFilter, participants: [ParticipantID]) {
        self.filter = filter
        self.participants = participants
    }

    package var description: String {
        switch participants.count {
        case 0: "everybody"
        case 1: "participant \(participants[0])"
        default: "\(participants.count) participants"
        }
    }

    /// Whether the subscriber is notified of a record with this outcome.
    func includes(_ record: Instruction, _ outcome: Outcome) -> Bool {
        let watches = wants(.reservations, record.id.debtor)
        if outcome == .reserved { return watches || wants(.authorisations, record.authoriser) }
        if wants(.instructed, record.id.instructing) { return true }
        if record.kind == .notice { return outcome == .noted && wants(.notices, record.creditor) }
        if outcome.isAccepted { return wants(.debits, record.id.debtor) || wants(.credits, record.creditor) }
        // A `queryOrVoid` names no authoriser.
        return record.act?.isEnd == true && (watches || wants(.authorisations, record.authoriser))
    }

    private func wants(_ event: FeedFilter, _ participant: ParticipantID?) -> Bool {
        guard let participant, filter.contains(event) else { return false }
        return participants.isEmpty || participants.contains(participant)
    }
}

/// Compares a subscriber's notifications with what the model has decided.
struct NotifiedPayments: Invariant {
    static let rule =
        "a subscriber gets each payment that concerns it, once and in log order, whatever replica serves "
        + "it; only an authorisation request that has ended may be missing (docs/reference/protocol.md)"
    private(set) var tally = Tally()
    /// How many closed business days the cluster keeps.
    private let closedDays: Int

    init(closedDays: Int) { self.closedDays = closedDays }

    /// A subscriber has received every event from the ordinal `from` up to `next`.
    ///
    /// - Parameter isAfterLoss: the end of a request may be lost, so that it looks open again. So may the expiry
    ///   of a day, of which the subscriber was told.
    mutating func observed(
        _ lines: [PaymentNotification], of shard: ShardID, to listener: FeedInterest, from: Ordinal, next: Ordinal,
        isExpired: Bool, isAfterLoss: Bool = false, givenUpThrough: LogIndex? = nil, _ replay: LiveReplay
    ) -> String? {
        var place: String { "shard \(shard), payments \(from) to \(next), \(listener)" }
        guard next <= replay.nextOrdinal(of: shard) else {
            return "\(place): only \(replay.nextOrdinal(of: shard)) payments are committed"
        }
        var left = lines[...]
        var ordinal = from
        while ordinal < next {
            defer { ordinal = ordinal.next }
            guard let (payment, decision) = replay.decided(ordinal, in: shard),
                listener.includes(payment, decision.outcome)
            else { continue }
            tally.checks += 1
            if let line = left.first, line.payment == payment, Self.isSame(line.decision, decision) {
                left.removeFirst()
            } else if isExpired, decision.index <= givenUpThrough ?? .zero {
                continue
            } else if !isExpired
                || !isAfterLoss && replay.keptDays(of: shard, closed: closedDays).contains(payment.id.day)
            {
                let isOver =
                    decision.outcome == .reserved
                    && (isAfterLoss || replay.decision(of: payment.id, in: shard)?.outcome != .reserved)
                if !isOver { return "\(place): it was not notified of \(payment.id); \(decision.text)" }
            }
        }
        return left.first.map { "\(place): it was notified of \($0.payment.id), which did not decide anything there" }
    }

    private static func isSame(_ observed: Decision, _ decided: ReplayedDecision) -> Bool {
        observed.status == .decided && observed.outcome == decided.outcome && observed.index == decided.index.rawValue
            && Int(observed.slot) == decided.slot
    }
}
