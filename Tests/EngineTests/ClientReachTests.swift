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
        cluster.expect(cluster.leader(of: shard) == leader, within: 13_000)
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

    @Test("gives way if its output reaches most participants late, and returns ever more rarely")
    func lateOutput() throws {
        var returns: [Int] = []
        for second in stride(from: 0, to: 300, by: 4) {
            guard cluster.leader(of: shard) == leader else {
                for client in clients(1, at: leader) { cluster.close(client) }
                cluster.run(milliseconds: 4_000)
                continue
            }
            returns.append(second)
            let late = clients(1, 2, 3, at: leader)
            for client in late { client.isLate = true }
            let prompt = clients(4, 5, at: leader)
            let witness = clients(1, at: follower)[0]
            cluster.run(milliseconds: 2_000)
            #expect(cluster.leader(of: shard) != leader)
            #expect(
                witness.frames.contains { $0.0.type == .suspicion && $0.1 == [UInt8(leader.rawValue), 0, 0, 0, 1] })
            for client in late + prompt + [witness] { cluster.close(client) }
            cluster.run(milliseconds: 2_000)
            #expect(cluster.machine(leader).engine?.clientTrouble == .slow)
        }
        try #require(returns.count == 4)
        #expect(returns[1] >= 10 && returns[2] - returns[1] >= 40 && returns[3] - returns[2] >= 160)
        #expect(cluster.machine(leader).gaveWay(because: .slowToClients))
    }

    @Test("gives way also to nodes whose own output was late a moment ago")
    func othersHaveRetreated() {
        let earlier = cluster.topology.placements[1].nodes.dropFirst().flatMap { clients(1, 2, at: $0) }
        for client in earlier { client.isLate = true }
        cluster.run(milliseconds: 2_000)
        // The last account that leaves is no lone one: others were late with it.
        for client in earlier {
            cluster.close(client)
            cluster.run(milliseconds: 100)
        }
        cluster.run(milliseconds: 3_500)
        #expect(cluster.machine(follower).engine?.clientTrouble == .wasSlow)
        for client in clients(1, 2, at: leader) { client.isLate = true }
        cluster.expect(cluster.leader(of: shard) != leader, within: 2_000)
    }

    @Test("is passed on ever more rarely if it is late wherever it goes", arguments: [[1], [1, 2, 3]] as [[UInt32]])
    func lateWhereverItGoes(banks: [UInt32]) {
        var (late, node) = ([TestClient](), NodeID?.none)
        var moves: [Int] = []
        for tenth in 0..<3_000 {
            if let now = cluster.leader(of: shard), now != node {
                for client in late { cluster.close(client) }
                if node != nil { moves.append(tenth / 10) }
                (late, node) = (banks.flatMap { clients($0, at: now) }, now)
                for client in late { client.isLate = true }
            }
            cluster.run(milliseconds: 100)
        }
        if banks.count == 1 {
            // Each of the three nodes gives way at most once a minute.
            #expect(zip(moves, moves.dropFirst(3)).allSatisfy { $1 - $0 >= 60 } && !moves.isEmpty, "\(moves)")
        } else {
            #expect(moves.count < 16 && moves.count { $0 >= 100 } <= 3, "\(moves)")
        }
    }

    @Test("stays if a minority is late, however many connections it has")
    func lateMinority() {
        let late = clients(1, 1, 1, 1, 1, 2, 2, 2, at: leader)
        for client in late { client.isLate = true }
        let idle = clients(3, 4, 5, at: leader)
        #expect(sendRequest(late, seconds: 10) == 0 && idle.allSatisfy { $0.connection != nil })
    }

    @Test("returns only when a client has reached it again", arguments: [false, true])
    func lateAndThenSilent(areClosed: Bool) {
        let late = clients(1, 2, at: leader)
        for client in late { client.isLate = true }
        cluster.expect(cluster.leader(of: shard) != leader)
        for client in late { if areClosed { cluster.close(client) } else { client.isLate = false } }
        #expect(!cluster.reaches(cluster.leader(of: shard) == leader, within: 40_000))
        #expect(cluster.machine(leader).engine?.clientTrouble == .wasSlow)
        _ = clients(1, at: leader)
        cluster.expect(cluster.leader(of: shard) == leader, within: 2_000)
    }

    @Test("stays if only the bytes that TLS adds to the newest reply are missing")
    func newestReplyIsOnItsWay() {
        let busy = clients(1, at: leader)
        busy[0].isAcknowledgedLater = true
        #expect(sendRequest(busy, seconds: 10) == 0)
    }

    @Test("stays if the output of all nodes is late")
    func lateEverywhere() {
        // The leader's output is late first.
        for node in cluster.topology.placements[1].nodes {
            for client in clients(1, 2, at: node) { client.isLate = true }
            cluster.run(milliseconds: 200)
        }
        cluster.run(milliseconds: 10_000)
        #expect(cluster.leader(of: shard) == leader)
    }

    @Test("sends its subscribers to the leader if it follows, and its output is late")
    func lateFollower() {
        let late = clients(1, at: follower)
        late[0].isLate = true
        cluster.run(milliseconds: 2_000)
        let bank = Listener(scenario, [.participant(ParticipantID(2))], from: Subscribe.now, at: follower)
        cluster.expect(bank.refusal?.leader == leader, within: 100)
    }

    @Test("gets no shard back after its restart, while clients use others and have not found it")
    func afterRestart() throws {
        cluster.kill(leader)
        try cluster.require(cluster.allGroupsAreLed)
        cluster.start(leader)
        let busy = clients(1, at: try #require(cluster.leader(of: shard)))
        #expect(sendRequest(busy, seconds: 13) == 0)
        _ = clients(1, at: leader)
        cluster.expect(cluster.leader(of: shard) == leader, within: 3_000)
    }
}
