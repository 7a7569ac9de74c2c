import SuanpanClearingModel
import SuanpanText

/// Compares refunds with the payments that they give back. The shard that decides a refund does not know the payment,
/// so it believes what the first refund says. Only the audit sees both, and only as long as the log has the payment.
struct RefundCheck {
    /// What the log says of a refunded payment.
    private enum Payment {
        case accepted(Instruction)
        case notAccepted
        /// The replay does not have the end of this payment.
        case unknown
    }

    let replay: Replay
    let findings: Findings

    func run() {
        var unknown = 0
        for shard in replay.shards where !findings.isCancelled() {
            guard let model = shard.model else { continue }
            let rows = model.products.refunds.rows.values
            // A memtable has only the hash of a row's payment.
            unknown += rows.count { $0.key == nil }
            let sums = rows.compactMap { row in row.key.map { (key: $0, sum: row.sum) } }
            for (key, sum) in sums.sorted(by: { $0.key < $1.key }) {
                let row = model.row(key.participant)
                if !check(key, sum, currency: row < 0 ? 0 : model.accounts[row].currency) { unknown += 1 }
            }
        }
        guard unknown > 0 else { return }
        findings.note(
            "the refunds of \(unknown.counted("payment")) could not be compared with what was paid: "
                + "the replayed log does not say it")
    }

    /// Returns `false` if the replay does not have the payment.
    private func check(_ key: RefundBook.Key, _ sum: RefundBook.Sum, currency: UInt16) -> Bool {
        guard sum.refunded > 0 else { return true }
        var paid: UInt64 = 0
        switch find(key.payment) {
        case .accepted(let payment) where payment.creditor == key.participant: paid = payment.amount
        case .accepted, .notAccepted: break
        case .unknown: return false
        }
        let payment = TransactionID(key.payment)
        func money(_ units: UInt64) -> Money { Money(units, currency: currency) }
        let text = "participant \(key.participant) has refunded \(money(sum.refunded)) of payment \(payment)"
        if sum.refunded > paid {
            findings.overRefund("\(text), from which it has received \(money(paid))")
        } else if sum.amount != paid {
            findings.note("\(text), and says that the payment was \(money(sum.amount)): it was \(money(paid))")
        }
        return true
    }

    private func find(_ id: IDWords) -> Payment {
        let owner = replay.topology.slots.route(TransactionID(id))
        guard let shard = replay.shard(UInt64(owner.rawValue)), let model = shard.model else { return .unknown }
        let outcomes = model.outcomes
        if let ordinal = outcomes.find(id), outcomes[ordinal] == Outcome.accepted.rawValue,
            let record = outcomes.place(of: ordinal).flatMap(outcomes.instruction)
        {
            return .accepted(record)
        }
        // On a live cluster, the payment may be in an entry that the replay of this shard has not reached.
        guard shard.isComplete, shard.index >= shard.log.through else { return .unknown }
        if replay.isBackup, model.outcome(of: id) ?? Outcome.reserved.rawValue == Outcome.reserved.rawValue {
            return .unknown
        }
        // A replay that starts from a checkpoint has some outcomes of earlier payments, but not their amounts.
        guard let outcome = model.outcome(of: id) else { return model.wouldKnow(id) ? .notAccepted : .unknown }
        return outcome == Outcome.accepted.rawValue ? .unknown : .notAccepted
    }
}
