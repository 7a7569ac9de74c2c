import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Authorisation requests")
struct AuthorisationTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let shard = ShardID(1)
    private let payer: ParticipantID
    private let payee: ParticipantID
    /// It debits the payer, and needs its authorisation for every payment.
    private let institution: ParticipantID

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        payer = scenario.participants[0]
        payee = scenario.participants[1]
        institution = scenario.participants[2]
        let permission = Permission(
            instructing: institution, debtors: .one(payer), maximumAmount: 1_000_000, floorLimit: 0)
        scenario.change([.permission(permission)])
        let changes = UInt64(scenario.participants.count) + 1
        try cluster.require(cluster.directoryReached(changes))
    }

    private func debit(_ number: UInt64, amount: UInt64 = 100, timeout: UInt16 = 100) -> Instruction {
        payment(
            payer.rawValue, payee.rawValue, amount, sequence: number, instructing: institution.rawValue,
            day: scenario.day, kind: .payout
        ).withAuthorisation(timeout: timeout)
    }

    /// Sends a record to the leader, with a certificate that names only this participant.
    private func send(
        _ record: Instruction, as holder: ParticipantID
    ) throws -> (decision: Decision?, refusal: RefusalCode?) {
        let client = TestClient([.participant(holder)])
        cluster.connect(client, to: try #require(cluster.leader(of: shard)))
        var writer = WireWriter()
        Submit.encode(request: 5, shard: shard, record, into: &writer)
        cluster.send(writer.bytes, from: client)
        cluster.run(milliseconds: 20)
        return (client.decisions[5]?.first, client.refusals[5]?.code)
    }

    /// A subscription of the payer, one of the payee and one of the institution.
    private func listenAll() -> [Listener] {
        [payer, payee, institution].map { Listener(scenario, [.participant($0)], from: Subscribe.now) }
    }

    // MARK: - Responses

    @Test("reach the bank, its approval reaches the leader, and everybody is notified of the payment")
    func approval() throws {
        let listeners = listenAll()
        let request = debit(1)
        let reserved = try #require(scenario.decide(request))
        #expect(reserved.outcome == .reserved && reserved.status == .decided)
        let again = try #require(scenario.decide(request))
        #expect(again.outcome == .reserved && again.status == .duplicate && again.index == reserved.index)
        cluster.run(milliseconds: 20)
        let notified = PaymentNotification(reserved, request)
        #expect(listeners.map(\.lines) == [[notified], [], []])

        let accepted = try #require(try send(request.accepting, as: payer).decision)
        #expect(accepted.outcome == .accepted && accepted.status == .decided)
        let paid = PaymentNotification(accepted, request.accepting)
        #expect(listeners.map(\.lines) == [[notified, paid], [paid], [paid]])
        #expect(scenario.postedCredits(of: payee) == 100)

        for record in [request, request.accepting, request.rejecting(.debitDeclined)] {
            let late = try #require(scenario.decide(record))
            #expect(late.outcome == .accepted && late.status == .duplicate && late.index == accepted.index)
        }
        // Who comes later hears only how it ended.
        let late = Listener(scenario, [.participant(payer)], from: .zero)
        cluster.run(milliseconds: 50)
        #expect(late.lines == [paid])
    }

    @Test("end with the bank's no, of which the payee hears nothing")
    func no() throws {
        let listeners = listenAll()
        let request = debit(1)
        let notified = PaymentNotification(try #require(scenario.decide(request)), request)
        let response = request.rejecting(.accountInsufficientFunds)
        let rejected = PaymentNotification(try #require(try send(response, as: payer).decision), response)
        #expect(rejected.decision.outcome == .accountInsufficientFunds)
        #expect(listeners.map(\.lines) == [[notified, rejected], [], [rejected]])
    }

    @Test("take a response only from the authorising party")
    func strangers() throws {
        let toPayer = debit(1)
        let toPayee = scenario.payment(2, from: 0, to: 1).withAuthorisation(
            .creditor, timeout: 100)
        for (request, notified) in [(toPayer, payer), (toPayee, payee)] {
            #expect(scenario.decide(request)?.outcome == .reserved)
            for other in [payer, payee, institution] where other != notified {
                for response in [request.accepting, request.rejecting(.debitDeclined)] {
                    let reply = try send(response, as: other)
                    #expect(reply.refusal == .unauthorised && reply.decision == nil)
                }
            }
            #expect(scenario.query(request.id)?.outcome == .reserved)
            #expect(try send(request.accepting, as: notified).decision?.outcome == .accepted)
        }
    }

    @Test("hold a query that waits until their response, and no longer than a client bears silence")
    func waitingQuery() throws {
        let request = debit(1)
        #expect(scenario.decide(request)?.outcome == .reserved)
        let client = TestClient([.participant(institution)])
        cluster.connect(client, to: try #require(cluster.leader(of: shard)))
        func query(_ number: UInt64) {
            var writer = WireWriter()
            Query(shard: shard, ids: [request.id], waits: true).encode(request: number, into: &writer)
            cluster.send(writer.bytes, from: client)
            cluster.run(milliseconds: 20)
        }
        query(1)
        #expect(client.decisions[1] == nil)
        cluster.run(milliseconds: 80)
        #expect(client.decisions[1]?.first?.outcome == .reserved)
        query(2)
        #expect(try send(request.accepting, as: payer).decision?.outcome == .accepted)
        #expect(client.decisions[2]?.first?.outcome == .accepted)
        query(3)
        #expect(client.decisions[3]?.first?.outcome == .accepted)
    }

    @Test("are never ended by a client in the shard's name")
    func forgedTimeout() {
        let request = debit(1)
        #expect(scenario.decide(request)?.outcome == .reserved)
        #expect(scenario.refusal(request.expiring) == .notSupported)
        #expect(scenario.query(request.id)?.outcome == .reserved)
    }

    @Test("count once in the metrics when they time out, and a query does not count")
    func countedTimeout() {
        let request = debit(1, timeout: 10)
        #expect(scenario.decide(request)?.outcome == .reserved)
        cluster.run(milliseconds: 3_000)
        for _ in 0..<2 { #expect(scenario.query(request.id)?.outcome == .debtorTimeout) }
        let counts = cluster.machines.compactMap {
            $0.engine?.distributions.outcomes[Int(Outcome.debtorTimeout.rawValue)]
        }
        #expect(counts.reduce(0, +) == 1)
    }

    @Test("still wait after a response that differs from the payment")
    func altered() throws {
        let request = debit(1)
        #expect(scenario.decide(request)?.outcome == .reserved)
        var response = request.accepting
        response.amount += 1
        let decision = try #require(try send(response, as: payer).decision)
        #expect(decision.outcome == .reserved && decision.status == .idConflict)
        #expect(try send(request.accepting, as: payer).decision?.outcome == .accepted)
    }

    // MARK: - Faults

    @Test("come from the next leader when the old one dies right after it has reserved the money")
    func leaderDies() throws {
        let leader = try #require(cluster.leader(of: shard))
        let banks = cluster.machines.map(\.node).filter { $0 != leader }.map { node in
            Listener(scenario, [.participant(payer)], filter: .authorisations, from: Subscribe.now, at: node)
        }
        let request = debit(1)
        #expect(scenario.decide(request)?.outcome == .reserved)
        cluster.kill(leader)
        try cluster.require(cluster.leader(of: shard) != nil)
        cluster.run(milliseconds: 100)
        let next = try #require(cluster.leader(of: shard))
        let bank = try #require(banks.first { $0.node == next })
        #expect(bank.lines.map(\.payment) == [request])
        // A bank that was away hears it too.
        let late = Listener(scenario, [.participant(payer)], filter: .authorisations, from: .zero, at: next)
        cluster.run(milliseconds: 50)
        #expect(late.lines == bank.lines)
        #expect(try send(request.accepting, as: payer).decision?.outcome == .accepted)
    }

    @Test("end by themselves when nobody responds, and the money is free again")
    func nobodyResponds() throws {
        let listeners = listenAll()
        let request = debit(1, amount: 1_000_000, timeout: 1)
        #expect(scenario.decide(request)?.outcome == .reserved)
        #expect(scenario.decide(scenario.payment(2, from: 0, to: 1))?.outcome == .insufficientFunds)
        // The bank's own response timeout is a second.
        cluster.run(milliseconds: 800)
        #expect(scenario.query(request.id)?.outcome == .reserved)
        cluster.run(milliseconds: 700)
        #expect(scenario.query(request.id)?.outcome == .debtorTimeout)
        let heard = listeners.map { $0.lines.map(\.payment).filter { $0.id == request.id } }
        #expect(heard == [[request, request.expiring], [], [request.expiring]])
        #expect(try send(request.accepting, as: payer).decision?.outcome == .debtorTimeout)
        #expect(scenario.decide(scenario.payment(3, from: 0, to: 1, amount: 1_000_000))?.outcome == .accepted)
    }

    @Test("hold a business day open that must close")
    func closingDay() throws {
        // It is 01:59 where Beijing has noon, and yesterday closes at 02:00.
        let scenario = try Scenario(shards: 1, calendar: ClearingCalendar(zoneOffsetMinutes: -121))
        let cluster = scenario.cluster
        let (yesterday, today) = (scenario.day.before(1), scenario.day)
        let request = { (number: UInt64) in
            payment(1, 2, 100, sequence: number, day: yesterday).withAuthorisation(timeout: 1_200)
        }
        #expect(cluster.daysAre { $0 == yesterday...today })
        #expect(scenario.decide(request(1))?.outcome == .reserved)
        cluster.run(milliseconds: 62_000)
        #expect(cluster.daysAre { $0 == yesterday...today })
        #expect(scenario.decide(request(2))?.outcome == .acceptByPassed)
        #expect(scenario.decide(request(1).accepting)?.outcome == .accepted)
        cluster.expect(cluster.daysAre { $0 == today...today })
        let again = scenario.decide(request(1))
        #expect(again?.outcome == .accepted && again?.status == .duplicate)
    }
}
