import SuanpanSettlement
import SuanpanText
import SuanpanWire

/// What a run has checked of the main path. A part without a count has not happened, and the run does not claim it.
package struct BookCheck: Codable, Hashable, Sendable {
    package enum Part: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
        case authorisation, rejection, refund, notification
        /// The books of one participant for one window.
        case statement
        case settlement
    }

    package var counts: [Part: Int] = [:]
    /// The first error of each part.
    package var errors: [Part: String] = [:]

    package init() {}

    /// Compares each direct participant's money at the central bank with its position in the ledger.
    package mutating func compare(_ bank: CentralBank, with positions: [PositionReply]) {
        for (id, own) in Dictionary(grouping: positions, by: \.participant.direct).sorted(by: { $0.key > $1.key }) {
            let held = bank.balance(of: id)
            let ledger = own.reduce(0) { $0 + $1.prefunded + $1.settled }
            guard held != ledger else { continue }
            errors[.settlement] =
                "participant \(id) has \(Money(held, currency: own[0].currency)) at the central bank, but "
                + "\(Money(ledger, currency: own[0].currency)) in the ledger"
        }
    }
}

extension RunRecord {
    /// `books`, and what the audit adds to them.
    var mainPath: BookCheck {
        var check = books ?? BookCheck()
        guard let audit else { return check }
        check.counts[.rejection] = Int(rejected)
        check.counts[.notification] = Int(audit.notifications)
        if audit.missingNotifications + audit.wrongNotifications > 0 {
            check.errors[.notification] =
                "\(audit.missingNotifications.grouped) lost, \(audit.wrongNotifications.grouped) duplicated or wrong"
        }
        // The load refunds no more than it was paid. In a cluster that ran before, somebody else may have. And it
        // does not learn that a payment is lost.
        if scenario.cluster != nil, !scenario.acceptsLoss, let excess = audit.overRefunds.first {
            check.errors[.refund] = excess
        }
        return check
    }
}
