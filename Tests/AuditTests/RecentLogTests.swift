import Audit
import ClearingModel
import Testing

/// What the log of one node says about single payments.
struct RecentLogTests {
    private let cluster = AuditedCluster(seed: 3, rounds: 3)
    private let source = 1

    private func log(isOver: Bool = false) throws -> RecentLog {
        cluster.settle()
        cluster.save()
        return try #require(
            RecentLog(node: NodeID(2), directory: cluster.path(of: 1), cluster: cluster.topology.cluster) { isOver })
    }

    private func home(of payment: Instruction) -> ShardID { cluster.topology.slots.home(of: payment.creditor) }

    /// Accepted payments of the first shard to others, in one entry.
    private func pay() -> [(Instruction, Decision)] {
        let records = cluster.records(source, 40)
        let decisions = cluster.commit(source, flush: true) { builder in
            for record in records { builder.append(record) }
        }
        return zip(records, decisions).filter { record, decision in
            decision.status == .decided && decision.outcome == .accepted && record.kind?.isPayment == true
                && Int(home(of: record).rawValue) != source
        }
    }

    @Test func aCreditIsFoundInTheEntryThatBookedIt() throws {
        let paid = pay()
        try #require(!paid.isEmpty)
        let before = cluster.indexes
        let early = try log()
        for (payment, decision) in paid {
            #expect(early.credit(of: decision, to: payment.creditor, in: home(of: payment)) == nil)
        }
        // The other shards take the credits, and go on.
        for _ in 0..<3 { cluster.round() }
        let log = try log()
        for (payment, decision) in paid {
            let home = home(of: payment)
            let credit = try #require(log.credit(of: decision, to: payment.creditor, in: home))
            #expect(credit.index == before[Int(home.rawValue)].next && credit.ledgerTime > decision.ledgerTime)
        }
    }

    @Test func nothingIsFoundWithoutTime() throws {
        let (payment, decision) = try #require(pay().first)
        cluster.round()
        #expect(try log().credit(of: decision, to: payment.creditor, in: home(of: payment)) != nil)
        let late = try log(isOver: true)
        #expect(late.credit(of: decision, to: payment.creditor, in: home(of: payment)) == nil)
    }
}
