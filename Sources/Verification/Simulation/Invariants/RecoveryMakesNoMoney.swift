import SuanpanClearingModel
import SuanpanRaft
import SuanpanSettlement

/// Compares what a shard pays after a loss with the books of the central bank, which lose nothing.
struct RecoveryMakesNoMoney: Invariant {
    static let rule =
        "after a loss, nobody pays or withdraws while the ledger shows money that the central bank has paid out, and a "
        + "recovered shard takes its first payment only with a second voter"
    private(set) var tally = Tally()
    /// For each shard, the epoch of the last loss after which it has taken a payment.
    private var reopened: [ShardID: Epoch] = [:]

    /// A payment or withdrawal was taken, while the ledger had this sum of deposits less withdrawals for its debtor.
    mutating func debited(_ id: TransactionID, prefunded: Int128, _ bank: CentralBank) -> String? {
        tally.checks += 1
        var held: Int128 = 0
        for transfer in bank.transfers where transfer.participant == id.debtor.direct && !transfer.isCorrection {
            if transfer.isWithdrawal, transfer.state == .done { held -= Int128(transfer.amount) }
            if !transfer.isWithdrawal, transfer.state != .refused { held += Int128(transfer.amount) }
        }
        return prefunded <= held ? nil : "\(id) is taken with \(prefunded) prefunded; the central bank has \(held)"
    }

    /// A shard has taken a payment or withdrawal after its loss in this epoch.
    mutating func debited(in shard: ShardID, after loss: Epoch, voters: Int, wanted: Int) -> String? {
        guard loss > reopened[shard] ?? .zero else { return nil }
        tally.checks += 1
        reopened[shard] = loss
        return voters >= min(2, wanted) ? nil : "shard \(shard) pays with one of \(wanted) voters in epoch \(loss)"
    }
}

extension Checker {
    /// The model has accepted or reserved a record.
    func checkDebit(_ record: Instruction, in shard: ShardID) {
        let epoch = begun[shard.position]
        let loss = oneHistory.lostIn[shard.position]
        // The kept log may end with entries from before the loss, which are committed only now.
        guard epoch > .zero, epoch >= loss, record.act == .payment, record.kind != .deposit, !record.isPaidOut else {
            return
        }
        let voters = members[shard.position].voters.count
        report(
            RecoveryMakesNoMoney.self,
            recoveryMakesNoMoney.debited(in: shard, after: loss, voters: voters, wanted: map.wanted(shard).count))
        guard let bank = centralBank?(), let position = replay.position(of: record.id.debtor.direct, in: shard) else {
            return
        }
        report(RecoveryMakesNoMoney.self, recoveryMakesNoMoney.debited(record.id, prefunded: position.prefunded, bank))
    }
}
