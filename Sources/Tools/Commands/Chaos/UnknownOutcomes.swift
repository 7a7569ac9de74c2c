import ClearingModel
import CommandSupport
import LocalCluster
import SuanpanClient

/// Queries the outcomes of the payments that a load has left in doubt.
struct UnknownOutcomes {
    private(set) var accepted: UInt64 = 0
    private(set) var rejected: UInt64 = 0
    /// The cluster does not know them, so nothing was paid.
    private(set) var undecided: UInt64 = 0

    init(_ payments: [TransactionID], _ cluster: RunCluster) {
        guard !payments.isEmpty, Interrupts.count == 0 else { return }
        guard let client = try? Access.asRegulator(cluster.workspace) else { return }
        defer { client.close() }
        var open = payments
        // Some payments may still wait for their banks.
        let deadline = Deadline(seconds: 15)
        while true {
            // A shard that is unavailable must not hide what the others know.
            let shards = Dictionary(grouping: open) { cluster.topology.slots.route($0) }
            open = []
            for ids in shards.values {
                if !deadline.hasPassed, let decisions = try? client.query(ids, within: 3) {
                    for (id, decision) in zip(ids, decisions) where !count(decision) { open.append(id) }
                } else {
                    open += ids
                }
            }
            if open.isEmpty || deadline.hasPassed || Interrupts.count > 0 { return }
            Deadline.pause(milliseconds: 500)
        }
    }

    /// Returns whether the payment has ended.
    private mutating func count(_ decision: Decision) -> Bool {
        switch (decision.status, decision.outcome) {
        case (.notFound, _): undecided += 1
        case (.expired, _), (_, .reserved): return false
        case (_, .accepted): accepted += 1
        default: rejected += 1
        }
        return true
    }
}
