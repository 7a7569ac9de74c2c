import SuanpanAudit
import SuanpanClearingModel

/// Follows each reservation to the record that ends it. `NotifiedPayments` checks that such a record is delivered.
struct EndsAreNotified: Invariant {
    static let rule = "from cluster version 2 on, the record that ends a reservation names its authoriser"
    private(set) var tally = Tally()
    private var reservedAt: [TransactionID: Ordinal] = [:]

    mutating func decided(
        _ record: Instruction, _ outcome: Outcome, at ordinal: Ordinal, in shard: ShardID, _ replay: LiveReplay
    ) -> String? {
        guard outcome != .reserved else {
            reservedAt[record.id] = ordinal
            return nil
        }
        // A disaster may have lost the reservation, and another record may have its ordinal now.
        guard let begin = reservedAt.removeValue(forKey: record.id), begin < ordinal,
            let (payment, decision) = replay.decided(begin, in: shard), payment.id == record.id,
            decision.outcome == .reserved, replay.clusterVersion(of: shard) >= .second
        else { return nil }
        tally.checks += 1
        return record.authoriser == payment.authoriser ? nil : "\(record.id) is \(outcome.name), and nobody is told"
    }
}
