import ClearingModel
import Text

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
        for shard in replay.shards {
            guard let model = shard.model else { continue }; let refunds = model.refunds.sums
            for key in refunds.keys.sorted() {
                let row = model.row(key.participant);
                if !check(key, refunds[key]!, currency: row < 0 ? 0 : model.accounts[row].currency) { unknown += 1 }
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
            let place = outcomes.place(of: ordinal),
            let record = outcomes.read(Instruction.queryOrVoid(.none), index: place.index, slot: place.slot)
        {
            return .accepted(record)
        }
        // On a live cluster, the payment may be in an entry that the replay of this shard has not reached.
        guard shard.isComplete, shard.index >= shard.log.through else { return .unknown }
        // If the first entries are deleted, the replay starts from a checkpoint. The checkpoint has the outcomes of all
        // payments whose day was still open, but no amounts.
        let isKnown = shard.start == 0 || (model.openDays.map(\.day) + model.closedDays).contains(id.day)
        return isKnown && model.outcome(of: id) != Outcome.accepted.rawValue ? .notAccepted : .unknown
    }
}
