import SuanpanAudit
import SuanpanClearingModel

/// Looks for payments that have probed an account's block for free.
struct BlocksComeLast: Invariant {
    static let rule = "from cluster version 2 on, a block does not show in the outcome of a payment that cannot be paid"
    /// More than the rest of an entry takes from what a debtor may pay. The position is that after the whole entry.
    private static let slack = Int128(Limits.maximumAmount / 2)
    private(set) var tally = Tally()

    mutating func decided(_ record: Instruction, _ outcome: Outcome, in shard: ShardID, _ replay: LiveReplay) -> String?
    {
        guard outcome == .blockedByAuthority || outcome == .accountMissing, replay.clusterVersion(of: shard) >= .second,
            let available = replay.position(of: record.id.debtor, in: shard)?.available
        else { return nil }
        tally.checks += 1
        guard Int128(record.amount) > max(available, 0) + Self.slack else { return nil }
        return "\(record.id) is \(outcome.name), but its debtor has only \(available) of \(record.amount)"
    }
}
