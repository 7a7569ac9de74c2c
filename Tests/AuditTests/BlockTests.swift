import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

struct BlockTests {
    /// Sets and lifts blocks, while payments and source legs use the accounts.
    private func work(_ cluster: AuditedCluster, _ random: inout SeededRandom) {
        let (payer, payee, provider) = (ParticipantID(1), ParticipantID(2), ParticipantID(3))
        let shard = Int(cluster.topology.slots.home(of: payer).rawValue)
        let scopes = AccountBlock.Scope.allCases + [.lifted]
        var outcomes: Set<Outcome?> = []
        for _ in 0..<60 {
            let changes = (0...random.below(3)).map { _ in
                AccountBlock(
                    participant: ParticipantID(UInt32(1 + random.below(3))), account: 1 + random.below(3),
                    scope: scopes[Int(random.below(5))])
            }
            cluster.commitDirectory(changes.map { .block($0) })
            if random.below(3) == 0 { cluster.sendDirectory(shard, maxBytes: 1) }
            let order = ExchangeOrder(amount: 1, payee: payee, provider: provider)
            let id = cluster.payment(from: payer, to: provider, 1).id
            for var record in [
                cluster.payment(from: payer, to: payee, 1),
                .sourceLeg(id, paying: 1, currency: Population.currency, to: provider, for: order),
            ] {
                (record.debtorAccount, record.creditorAccount) = (random.below(4), random.below(4))
                let outcome = cluster.commit(shard) { $0.append(record) }[0].outcome
                if outcome == .reserved { cluster.commit(shard) { $0.append(record.cancelling) } }
                outcomes.insert(outcome)
            }
        }
        #expect(outcomes == [.accepted, .reserved, .blockedByAuthority, .accountMissing])
        for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
        cluster.round()
    }

    @Test func theAuditStopsTheSamePayments() {
        var random = SeededRandom(seed: 1)
        let cluster = AuditedCluster(seed: 22, rounds: 60)
        work(cluster, &random)
        cluster.expect(.valid)
        // The replay now starts from states with blocks and empty rows.
        for _ in 0..<60 { cluster.round() }
        cluster.expire()
        cluster.journal = []
        work(cluster, &random)
        cluster.expect(.valid)
    }
}
