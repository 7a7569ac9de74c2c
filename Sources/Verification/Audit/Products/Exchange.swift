import SuanpanClearingModel

/// Names who owes money after an exchange of two currencies. The shards do not know that its two payments belong
/// together. So a debt says nothing against the cluster, and does not change the verdict.
struct ExchangeCheck {
    let replay: Replay
    let findings: Findings

    func run() {
        // On a busy cluster, the second payment may be in an entry that the replay has not reached.
        guard replay.shards.allSatisfy({ $0.isComplete && $0.index >= $0.log.through }) else { return }
        for model in replay.shards.compactMap(\.model) {
            for sourceLeg in model.products.sourceLegs {
                let isProvider =
                    model.accounts[model.row(sourceLeg.creditor)].kind == ParticipantKind.fxProvider.rawValue
                // Later, nobody knows any more what was given back.
                let isRecent = Int(sourceLeg.id.day.rawValue) + Limits.refundDays > Int(model.newestDay)
                if isProvider, isRecent { check(sourceLeg) }
            }
        }
    }

    private func check(_ sourceLeg: Instruction) {
        guard let destinationLeg = sourceLeg.destinationLeg(in: 0),
            let debt = ExchangeDebt(
                sourceLeg: sourceLeg, paid: rest(of: sourceLeg), delivered: rest(of: destinationLeg))
        else { return }
        findings.note("\(debt), after an exchange with the source leg \(sourceLeg.id)")
    }

    /// How much of a payment the creditor has: 0 if it was not accepted.
    private func rest(of payment: Instruction) -> UInt64 {
        let id = IDWords(payment.id)
        let slots = replay.topology.slots
        func model(_ shard: ShardID) -> ShardModel? { replay.shard(UInt64(shard.rawValue))?.model }
        guard model(slots.route(payment.id))?.outcome(of: id) == Outcome.accepted.rawValue else { return 0 }
        let key = RefundBook.Key(payment: id, participant: payment.creditor)
        let refunded = model(slots.home(of: payment.creditor))?.products.refunds.sum(of: key)?.refunded ?? 0
        return payment.amount - min(refunded, payment.amount)
    }
}
