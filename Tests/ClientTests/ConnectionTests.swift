import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Testing

@Suite("Connections of a client, and what may be in flight")
struct ConnectionTests {
    @Test("connections are dealt to the nodes in turn, for each identity", arguments: [3, 4, 16, 32])
    func dealt(connections: Int) {
        var configuration = ClientConfiguration()
        configuration.connections = connections
        let world = World(identities: 2, configuration: configuration, after: 3)
        #expect(world.core.connectionCount == 2 * connections && world.core.readyConnections == 2 * connections)
        for identity in 0..<2 {
            let own = (0..<world.core.connectionCount).map { ConnectionID(UInt32($0)) }
                .filter { world.core.identity(of: $0) == identity }
            let counts = (1...3).map { node in
                own.filter { world.core.node(of: $0).id == NodeID(UInt32(node)) }.count
            }
            #expect(counts == (0..<3).map { connections / 3 + ($0 < connections % 3 ? 1 : 0) })
        }
    }

    @Test("a leader at its connection limit is not taken for a missing leader, until it fails otherwise")
    func turnedAway() throws {
        var world = World()
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].isFull = true
        world.submit(1, within: .seconds(1))
        let isTaken = world.core.call(
            ClusterRequest(to: .node(NodeID(UInt32(leader + 1)))), deadline: world.now + .seconds(1), token: 9,
            now: world.now, &world.out)
        world.step(500)
        #expect(isTaken && world.core.blockers(now: world.now) == ["too many connections to node \(leader + 1)"])
        world.step(600)
        #expect(world.result(1) == .refused(.tooManyConnections))
        guard case .refused(let refusal) = try #require(world.calls.first).result else {
            Issue.record("the call was not refused")
            return
        }
        #expect(refusal.message.hasPrefix("too many connections to node \(leader + 1)"))

        world.kill(leader)
        world.submit(2, within: .seconds(1))
        world.step(1_100)
        #expect(world.result(2) == .refused(.notLeader))
    }

    @Test("the requests of one flush share a connection, and the next flush takes another one")
    func oneWrite() {
        var configuration = ClientConfiguration()
        configuration.connections = 15
        var world = World(configuration: configuration, after: 3)
        var used: [ConnectionID] = []
        for flush in UInt64(0)..<5 {
            for sequence in UInt64(1)...10 { world.submit(flush * 10 + sequence) }
            world.core.flush { connection, _ in used.append(connection) }
        }
        #expect(used.count == 5 && Set(used).count == 5)
    }

    @Test("a client ticks rarely while it is idle, and every millisecond while a request waits for a leader")
    func tickInterval() {
        var world = World(after: 3)
        #expect(world.core.tickInterval() == .milliseconds(100))
        world.submit(1)
        #expect(world.core.tickInterval() == .milliseconds(10))
        world.step(5)
        #expect(world.isAccepted(1))
        #expect(world.core.tickInterval() == .milliseconds(100))
        let leader = world.leader(of: 1)
        world.lead(1, nil)
        world.kill(leader)
        for sequence in UInt64(2)...3 { world.submit(sequence) }
        #expect(world.core.tickInterval() == .milliseconds(1))
    }

    @Test("requests use all connections to a leader")
    func spread() {
        var configuration = ClientConfiguration()
        configuration.connections = 16
        configuration.maximumInflightRequests = 1
        var world = World(configuration: configuration, after: 3)
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].isPaused = true
        for sequence in 1...20 { world.submit(UInt64(sequence)) }
        world.step(2)
        // One in flight on each connection to the leader; the rest waits.
        let open = 16 / 3 + (leader < 16 % 3 ? 1 : 0)
        #expect(world.core.waitingRequests == 20 - open)
        world.cluster.unpause(leader)
        world.step(20)
        #expect((1...20).allSatisfy { world.isAccepted(UInt64($0)) })
    }

    @Test("no more of a shard is in flight than configured", arguments: [1, 4])
    func ofShard(limit: Int) {
        var configuration = ClientConfiguration()
        configuration.maximumInflightOfShard = limit
        var world = World(configuration: configuration, after: 3)
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].isPaused = true
        for sequence in 1...50 { world.submit(UInt64(sequence)) }
        world.step(2)
        #expect(world.core.waitingRequests == 50 - limit)
        world.cluster.unpause(leader)
        world.step(100)
        #expect((1...50).allSatisfy { world.isAccepted(UInt64($0)) })
        #expect(world.core.pendingRequests == 0)
    }
}
