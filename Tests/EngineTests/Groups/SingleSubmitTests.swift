import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanWire
import Testing

@Suite("Single payments that arrive together")
struct SingleSubmitTests {
    /// Sends 400 requests to one node, and returns how each has ended. The debtors run out of money on the way, so the
    /// outcomes show the order. Some requests are batches, repeated, wrong, or for a shard of another node.
    private func ends(seed: UInt64, pieceBytes: Int) throws -> [String] {
        let scenario = try Scenario(shards: 6) { $0.entryRecords = 50 }
        let cluster = scenario.cluster
        var random = SeededRandom(seed: seed)
        var writer = WireWriter()
        var payments: [Instruction] = []
        for request in 1...400 as ClosedRange<UInt64> {
            var payment = scenario.payment(request, from: Int(random.below(11)), to: 11, amount: random.below(90_000))
            let dice = random.below(60)
            if dice == 0 { payment.id.instructing = ParticipantID(99) }
            if dice == 1 { payment.kindCode = 31 }
            if dice == 2 { payment = payments.randomElement(using: &random) ?? payment }
            payments.append(payment)
            let shard = dice == 3 ? ShardID(UInt16(random.below(9))) : cluster.topology.slots.route(payment.id)
            Submit.encode(request: request, shard: shard, dice == 4 ? [payment, payment] : [payment], into: &writer)
        }
        let shard = cluster.topology.slots.home(of: scenario.participants[0])
        cluster.connect(scenario.client, to: try #require(cluster.leader(of: shard)))
        let bytes = writer.bytes
        for start in stride(from: 0, to: bytes.count, by: pieceBytes) {
            cluster.send(Array(bytes[start...].prefix(pieceBytes)), from: scenario.client)
        }
        let client = scenario.client
        try cluster.require(client.decisions.count + client.refusals.count == 400)
        return (1...400).map { (request: UInt64) -> String in
            if let refusal = client.refusals[request] { return "\(refusal.code) \(refusal.record ?? -1)" }
            let decisions: [Decision] = client.decisions[request] ?? []
            return decisions.map { "\(Outcome.name(of: $0.outcomeCode)) \($0.statusCode) \($0.slot)" }.joined()
        }
    }

    @Test("end as if they had come one by one", arguments: 1...3 as ClosedRange<UInt64>)
    func sameEnds(seed: UInt64) throws {
        let alone = try ends(seed: seed, pieceBytes: 100)
        for end in ["accepted", "insufficientFunds", "notLeader"] { #expect(alone.contains { $0.hasPrefix(end) }) }
        #expect(try ends(seed: seed, pieceBytes: 5_000) == alone)
        #expect(try ends(seed: seed, pieceBytes: 1 << 20) == alone)
    }
}
