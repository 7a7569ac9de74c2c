import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A participant that tries what it must not do")
struct HostileTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let shard = ShardID(1)
    private let payer = ParticipantID(1)
    private let payee = ParticipantID(2)
    private let hostile = ParticipantID(3)

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        try change([.permission(Permission(instructing: hostile, debtors: .one(payer), maximumAmount: 1_000))])
    }

    /// Waits until the shard has the changes.
    private func change(_ changes: [DirectoryChange]) throws {
        scenario.change(changes)
        cluster.run(milliseconds: 500)
    }

    private func send(_ record: Instruction, as holder: CertificateHolder) throws -> TestClient {
        let client = TestClient([holder])
        cluster.connect(client, to: try #require(cluster.leader(of: shard)))
        var writer = WireWriter()
        Submit.encode(request: 5, shard: shard, record, into: &writer)
        cluster.send(writer.bytes, from: client)
        try cluster.require(client.decisions[5] != nil || client.refusals[5] != nil)
        return client
    }

    private func decide(_ record: Instruction, as holder: ParticipantID) throws -> Decision {
        try #require(try send(record, as: .participant(holder)).decisions[5]?.first)
    }

    /// A debit to itself that it authorises itself.
    private func debit(_ number: UInt64) -> Instruction {
        payment(
            payer.rawValue, hostile.rawValue, 100, sequence: number, instructing: hostile.rawValue, day: scenario.day
        )
        .withAuthorisation(.creditor, timeout: 6_000)
    }

    @Test("reserves nothing unseen, and cannot flood the debtor with void ids")
    func seen() throws {
        let listener = Listener(scenario, [.participant(payer)], filter: .reservations, from: Subscribe.now)
        let records = [
            debit(1), debit(1).rejecting(.debitDeclined), debit(2), .queryOrVoid(debit(2).id), debit(3),
            .queryOrVoid(debit(4).id),
        ]
        for record in records { _ = try decide(record, as: hostile) }
        cluster.run(milliseconds: 50)
        #expect(listener.lines.map(\.payment) == Array(records[..<3]) + [debit(2).cancelling, debit(3)])
        let late = Listener(scenario, [.participant(payer)], filter: .reservations, from: .zero)
        let other = Listener(scenario, [.participant(payee)], from: .zero)
        cluster.run(milliseconds: 50)
        #expect(late.lines.filter { $0.decision.outcome == .reserved }.map(\.payment) == [debit(3)])
        #expect(other.lines.isEmpty)
    }

    @Test("loses a reservation to the debtor or an operator, and to nobody else")
    func cancelled() throws {
        for (number, holder) in [CertificateHolder.participant(payer), .operator("o")].enumerated() {
            let debit = debit(UInt64(number))
            #expect(try decide(debit, as: hostile).outcome == .reserved)
            for other in [CertificateHolder.participant(payee), .regulator("r")] {
                #expect(try send(debit.cancelling, as: other).refusals[5]?.code == .unauthorised)
            }
            #expect(try send(debit.accepting, as: holder).refusals[5]?.code == .unauthorised)
            #expect(try send(debit.cancelling, as: holder).decisions[5]?.first?.outcome == .voided)
            #expect(try decide(debit.accepting, as: hostile).outcome == .voided)
        }
    }

    @Test("gets for the id of another's payment what it gets for an unknown id", arguments: [false, true])
    func foreign(isDayClosed: Bool) throws {
        let accepted = scenario.payment(1, from: 0, to: 1)
        let rejected = scenario.payment(2, from: 0, to: 1, amount: Limits.maximumAmount)
        let reserved = scenario.payment(3, from: 0, to: 1).withAuthorisation(timeout: 6_000)
        let voided = Instruction.queryOrVoid(scenario.payment(4, from: 0, to: 1).id)
        let unknown = scenario.payment(5, from: 0, to: 1)
        var newest = try #require([accepted, rejected, reserved, voided].map { scenario.decide($0) }.last ?? nil)
        if isDayClosed {
            cluster.jump(days: 1)
            cluster.jump(days: 1)
            try cluster.require(cluster.daysAre { !$0.contains(accepted.id.day) })
        }
        func guess(_ id: TransactionID, by sender: ParticipantID) -> Instruction {
            Instruction(id: id, kind: .payout, amount: 1, currency: 156, creditor: sender).withAuthorisation(.creditor)
                .accepting
        }
        for record in [unknown, accepted, rejected, reserved, voided] {
            let reply = try decide(guess(record.id, by: hostile), as: hostile)
            #expect(reply.status == .decided && reply.outcome == (isDayClosed ? .dayClosed : .notReserved))
            // The position is that of its own record.
            #expect(reply.index > newest.index && reply.ledgerTime > newest.ledgerTime && reply.slot == 0)
            newest = reply
        }
        let toPayee = try decide(guess(accepted.id, by: payee), as: payee)
        #expect(toPayee.status == .idConflict && toPayee.outcome == .accepted)
    }

    @Test("stays in default whatever row is imported, until an operator ends the default")
    func defaulted() throws {
        let exported = bank(payer.rawValue)
        try change([.defaulted(payer, true)])
        try change([.participant(exported)])
        #expect(scenario.decide(scenario.payment(1, from: 0, to: 1))?.outcome == .debtorSuspended)
        #expect(scenario.decide(scenario.payment(2, from: 1, to: 0))?.outcome == .accepted)
        try change([.defaulted(payer, false)])
        var stale = exported
        stale.isInDefault = true
        try change([.participant(stale)])
        #expect(scenario.decide(scenario.payment(3, from: 0, to: 1))?.outcome == .accepted)
    }
}
