import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A sender voids a payment that waits for its authoriser")
struct VoidTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let shard = ShardID(1)
    private let sender = TestClient([.participant(ParticipantID(1)), .participant(ParticipantID(2))])

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        cluster.connect(sender, to: try #require(cluster.leader(of: shard)))
    }

    private func request(_ number: UInt64, by side: AuthorisingSide = .creditor) -> Instruction {
        payment(1, 2, 100, sequence: number, day: scenario.day).withAuthorisation(side, timeout: 6_000)
    }

    /// Each record is a request of its own, and all of them arrive together.
    private func send(_ records: [Instruction], from first: UInt64 = 1) {
        var writer = WireWriter()
        for (number, record) in zip(first..., records) {
            Submit.encode(request: number, shard: shard, record, into: &writer)
        }
        cluster.send(writer.bytes, from: sender)
    }

    private func outcome(of request: UInt64) throws -> Outcome? {
        try cluster.require(sender.decisions[request] != nil)
        return sender.decisions[request]?.first?.outcome
    }

    @Test(arguments: [AuthorisingSide.debtor, .creditor], [false, true])
    func theAuthoriserIsToldAlsoLater(side: AuthorisingSide, isInFlight: Bool) throws {
        let asked = request(1, by: side)
        let bank: [CertificateHolder] = [.participant(try #require(asked.authoriser))]
        let live = Listener(scenario, bank, filter: .authorisations, from: Subscribe.now)
        send([asked])
        if !isInFlight { #expect(try outcome(of: 1) == .reserved) }
        send([.queryOrVoid(asked.id)], from: 2)
        #expect(try outcome(of: 2) == .voided)
        let late = Listener(scenario, bank, filter: .authorisations, from: .zero)
        cluster.run(milliseconds: 50)
        #expect(live.lines.map(\.payment) == [asked, asked.cancelling])
        #expect(late.lines.map(\.payment) == [asked.cancelling] && late.lines.last?.decision.outcome == .voided)
        send([asked, asked.accepting], from: 3)
        #expect(try outcome(of: 3) == .voided && outcome(of: 4) == .voided)
    }

    @Test func anApprovalThatComesBeforeTheCancellationDecides() throws {
        let asked = request(1)
        send([asked, .queryOrVoid(asked.id), asked.accepting])
        #expect(try [1, 2, 3].map(outcome) == [.reserved, .accepted, .accepted])
    }

    @Test func theOtherRecordsOfTheRequestKeepTheirDecisions() throws {
        let asked = (1...50).map { request($0) }
        let plain = payment(1, 2, 1, sequence: 99, day: scenario.day)
        let voids = asked.map { Instruction.queryOrVoid($0.id) }
        var writer = WireWriter()
        Submit.encode(request: 1, shard: shard, asked + voids + [plain] + voids, into: &writer)
        cluster.send(writer.bytes, from: sender)
        _ = try outcome(of: 1)
        let decisions = try #require(sender.decisions[1])
        let voided = [Outcome?](repeating: .voided, count: 50)
        #expect(decisions.map(\.outcome) == asked.map { _ in .reserved } + voided + [.accepted] + voided)
        #expect(decisions[100].status == .decided)
    }

    @Test func noClientCancelsWhatTheDebtorAuthorises() throws {
        let asked = request(1, by: .debtor)
        send([asked, asked.cancelling])
        try cluster.require(sender.refusals[2] != nil)
        #expect(sender.refusals[2]?.code == .malformed)
    }
}
