import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// Participants, merchants and positions at one moment. They are stored with each window.
package struct NetworkState: Equatable, Sendable {
    package var participants: [Participant]
    package var profiles: [ParticipantProfile]
    package var merchants: [Merchant]
    package var positions: [PositionReply]
    package var time: WallTime

    package init(
        participants: [Participant] = [], profiles: [ParticipantProfile] = [], merchants: [Merchant] = [],
        positions: [PositionReply] = [], time: WallTime = .zero
    ) {
        self.participants = participants
        self.profiles = profiles
        self.merchants = merchants
        self.positions = positions
        self.time = time
    }

    /// The rows for `Columns.tables`, but for the reports.
    var tables: [String: [[Any]]] {
        let profiles = Dictionary(profiles.map { ($0.participant, $0) }) { first, _ in first }
        let participants = participants.map { one -> [Any] in
            [
                one.id, profiles[one.id]?.name ?? "", one.kind, Money.letters(one.currency),
                one.id.sponsor?.description ?? "", one.status, one.isInDefault, profiles[one.id]?.bic ?? "",
            ]
        }
        let merchants = merchants.map { one -> [Any] in
            [
                Int64(bitPattern: one.id.rawValue), one.name, one.acquirer, Int64(bitPattern: one.account),
                one.category, one.status, one.city, one.country,
            ]
        }
        let positions = positions.map { one -> [Any] in
            let unsettled = one.rows.reduce(Int128.zero) { $0 + $1.postedCredits - $1.postedDebits }
            return [
                one.participant, Money.letters(one.currency), time, one.prefunded, one.settled, unsettled,
                one.reserved, one.netDebitCap, one.available,
            ]
        }
        return ["participants": participants, "merchants": merchants, "positions": positions]
    }
}
