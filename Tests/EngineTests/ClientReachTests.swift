import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A leader that clients do not reach")
struct ClientReachTests {
    private let shard = ShardID(1)
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let leader: NodeID
    private let follower: NodeID

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        leader = cluster.topology.placements[1].preferredLeader
        follower = cluster.topology.placements[1].nodes[1]
        try #require(cluster.leader(of: shard) == leader)
    }

    private func clients(_ banks: UInt32..., at node: NodeID) -> [TestClient] {
        banks.map { bank in
            let client = TestClient([.participant(ParticipantID(bank))])
            cluster.connect(client, to: node)
            return client
        }
    }

    /// Each client sends a request to its node five times a second. Returns how often the shard got another leader.
    @discardableResult
    private func sendRequest(_ clients: [TestClient], seconds: Int) -> Int {
        var moves = 0
        for _ in 0..<seconds * 5 {
            let before = cluster.leader(of: shard)
            for client in clients {
                var writer = WireWriter()
                PositionRequest(participant: client.authority.participants[0]).encode(request: 9, into: &writer)
                cluster.send(writer.bytes, from: client)
            }
            cluster.run(milliseconds: 200)
            if cluster.leader(of: shard) != before { moves += 1 }
        }
        return moves
    }

    @Test("transfers leadership to a node that they reach, and leads again only when they are back")
    func transfersLeadership() {
        let stuck = clients(1, 2, 3, at: follower)
        // One that gets through cannot keep the others out.
        let all = stuck + clients(4, at: leader)
        sendRequest(all, seconds: 4)
        #expect(cluster.leader(of: shard) == follower && cluster.machine(leader).has(.unreachedByClients))
        #expect(sendRequest(all, seconds: 15) == 0)
        _ = clients(1, 2, 3, at: leader)
        cluster.expect(cluster.leader(of: shard) == leader)
    }

    @Test("is not one that is idle, or that hears as many participants as it misses")
    func stays() {
        #expect(sendRequest([], seconds: 4) == 0)
        #expect(sendRequest(clients(1, 1, 1, 1, at: follower) + clients(2, at: leader), seconds: 5) == 0)
    }

    @Test("is not one whose clients try a follower first, and leave after the reply")
    func shortVisits() {
        for _ in 0..<25 {
            for node in [follower, leader] {
                for client in clients(1, 2, at: node) {
                    var writer = WireWriter()
                    PositionRequest(participant: client.authority.participants[0]).encode(request: 9, into: &writer)
                    writer.frame(.goodbye, request: 0) { _ in }
                    cluster.send(writer.bytes, from: client)
                }
            }
            cluster.run(milliseconds: 200)
        }
        #expect(!cluster.machine(leader).has(.unreachedByClients))
    }

    @Test("follows one participant alone only once in a minute")
    func loneParticipant() throws {
        #expect(sendRequest(clients(1, at: follower), seconds: 4) == 1)
        _ = clients(1, at: leader)
        try cluster.require(cluster.leader(of: shard) == leader, within: 15_000)
        #expect(sendRequest(clients(1, at: follower), seconds: 6) == 0)
    }

    @Test("gets no shard back after its restart, while clients use others and have not found it")
    func afterRestart() throws {
        cluster.kill(leader)
        try cluster.require(cluster.allGroupsAreLed)
        cluster.start(leader)
        let busy = clients(1, at: try #require(cluster.leader(of: shard)))
        #expect(sendRequest(busy, seconds: 13) == 0)
        _ = clients(1, at: leader)
        sendRequest(busy, seconds: 3)
        #expect(cluster.leader(of: shard) == leader)
    }
}
