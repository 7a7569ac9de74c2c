import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Payments that come while their shard has no leader")
struct PostponedRefusalTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let shard = ShardID(1)

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
    }

    /// Sends the same payment to a node, in so many requests.
    private func pay(_ node: NodeID, requests: UInt64 = 1) -> TestClient {
        let payment = scenario.payment(1, from: 0, to: 1)
        let client = TestClient([.participant(payment.id.debtor)])
        cluster.connect(client, to: node)
        var writer = WireWriter()
        for request in 1...requests { Submit.encode(request: request, shard: shard, payment, into: &writer) }
        cluster.send(writer.bytes, from: client)
        return client
    }

    /// Kills the leader and one more node. The third node can elect nobody.
    private func leaveOne() throws -> EngineCluster.Machine {
        let leader = try #require(cluster.leader(of: shard))
        let last = try #require(cluster.machines.first { $0.node != leader })
        for machine in cluster.machines where machine.node != last.node { cluster.kill(machine.node) }
        return last
    }

    @Test("are sent on when the new leader can decide, also by that leader itself")
    func election() throws {
        let old = try #require(cluster.leader(of: shard))
        cluster.kill(old)
        let clients = cluster.running.map { pay($0.node) }
        // Messages and disks take no time here. So the election takes none either.
        cluster.settle()
        let new = try #require(cluster.leader(of: shard))
        #expect(clients.count == 2 && clients.allSatisfy { $0.refusals[1]?.leader == new })
    }

    @Test("are refused after 50 ms, and at once if too many wait; the lost leader is not named")
    func noQuorum() throws {
        let client = pay(try leaveOne().node, requests: 100)
        cluster.run(milliseconds: 45)
        #expect((1..<100).contains(client.refusals.count))
        cluster.run(milliseconds: 5)
        #expect(client.refusals.count == 100)
        #expect(client.refusals.values.allSatisfy { $0.code == .notLeader && $0.leader == nil })
    }

    @Test("are refused at once by a node that stops")
    func stopping() throws {
        let last = try leaveOne()
        last.engine?.stop()
        let client = pay(last.node)
        cluster.settle()
        #expect(client.refusals.count == 1)
    }
}
