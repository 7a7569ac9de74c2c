import SuanpanAudit
import SuanpanClearingModel

/// Compares each accepted payment with the directory as its shard knew it then.
struct RightsAtAcceptance: Invariant {
    static let rule =
        "no payment is accepted while its permission is blocked or a party is suspended or in default, also if it was "
        + "reserved before; a bank with stand-in is debited unasked only under a capped permission of its own"
    private(set) var tally = Tally()

    /// The model has just applied the entry that accepts the record.
    mutating func accepted(_ record: Instruction, _ shard: ShardID, _ replay: LiveReplay) -> String? {
        guard record.kind?.isPayment == true else { return nil }
        tally.checks += 1
        if record.authorisedBy == .nobody, let permission = replay.permissionOverStandIn(of: record, in: shard),
            permission.dailyCap == 0 || permission.debtors != .one(record.id.debtor)
        {
            return "\(record.id) debits a bank with stand-in, which has not authorised it"
        }
        return replay.missingRight(of: record, in: shard).map { "\(record.id) is accepted in spite of \($0.name)" }
    }
}
