import SuanpanClearingModel
import SuanpanWire

/// With rules A and B of the ledger (docs/reference/entries.md), a participant that may owe nothing cannot fail its
/// settlement. Rule A: no credit of a later window counts early. Rule B: a withdrawal leaves enough for each window.
struct PrefundedOnly: Invariant {
    static let rule = "a participant whose net debit cap was always 0 never has a due, nor a negative position"
    private(set) var tally = Tally()

    /// A window was closed, and this participant always had a net debit cap of 0.
    mutating func closed(_ window: WindowID, _ row: SettlementRow) -> String? {
        tally.checks += 1
        return row.due == 0 ? nil : "participant \(row.participant) lacks \(row.due) for window \(window)"
    }

    /// Checks that the funds that a replica reports as available to the participant are not negative.
    mutating func available(_ replica: ReplicaID, _ participant: ParticipantID, _ available: Int128) -> String? {
        tally.checks += 1
        return available >= 0 ? nil : "\(replica): participant \(participant) has \(available) available"
    }
}
