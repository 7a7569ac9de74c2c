import SuanpanAudit
import SuanpanClearingModel

/// Compares each accepted payment with the directory as its shard knew it then.
struct RightsAtAcceptance: Invariant {
    static let rule =
        "no payment is accepted while its permission is blocked or a party is suspended or in default, also if it was "
        + "reserved before"
    private(set) var tally = Tally()

    /// The model has just applied the entry that accepts the record.
    mutating func accepted(_ record: Instruction, _ shard: ShardID, _ replay: LiveReplay) -> String? {
        guard record.kind?.isPayment == true else { return nil }
        tally.checks += 1
        return replay.missingRight(of: record, in: shard).map { "\(record.id) is accepted in spite of \($0.name)" }
    }
}
