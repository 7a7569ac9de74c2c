import SuanpanClearingModel

/// Only a lower net debit cap may make the available amount of a position negative.
struct PositionLimits: Invariant {
    static let rule = "no accepted debit takes a position past its net debit cap"
    private(set) var tally = Tally()

    /// Checks how much a participant may still pay, according to a replica.
    mutating func available(
        _ replica: ReplicaID, _ shard: ShardID, _ participant: ParticipantID, _ available: Int128, wasLowered: Bool
    ) -> String? {
        tally.checks += 1
        if available >= 0 { return nil }
        if wasLowered {
            tally.unknown += 1
            return nil
        }
        return "shard \(shard), \(replica): participant \(participant) is \(-available) past its net debit cap"
    }
}
