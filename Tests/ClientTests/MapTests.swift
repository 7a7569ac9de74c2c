import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Testing

@Suite("A client follows the cluster map")
struct MapTests {
    /// The client knows nodes 1 to 3, which have all shards. Nodes 4 to 6 run, and are in no map yet.
    private func small(isLazy: Bool = false, wanted: [UInt32] = [1, 2, 3]) -> World {
        var configuration = ClientConfiguration()
        configuration.keepAllConnected = !isLazy
        var world = World(nodes: 6, shards: 2)
        world.cluster.remap(nodes: 1...3, wanted: wanted, leader: 1)
        world.cluster.map.number = 1
        world.core = ClientCore(topology: world.cluster.map.topology, configuration: configuration, now: world.now)
        world.step(3)
        return world
    }

    private func connected(_ world: World) -> [UInt32] {
        world.open.map { world.core.node(of: ConnectionID($0)).id.rawValue }.sorted()
    }

    private func call(_ request: some Request, _ world: inout World) {
        let taken = world.core.call(request, deadline: world.now + .seconds(5), token: 0, now: world.now, &world.out)
        #expect(taken)
    }

    @Test("when a refusal names a node that it does not know", arguments: [false, true])
    func unknownLeader(isLazy: Bool) {
        var world = small(isLazy: isLazy)
        world.cluster.remap(nodes: 1...6, wanted: [4, 2, 3], leader: 4)
        world.submit(1)
        world.step(40)
        #expect(world.isAccepted(1) && world.core.mapNumber == 2 && world.core.topology.nodes.count == 6)
    }

    @Test("and still finds a leader that the map no longer wants", arguments: [false, true])
    func unwantedLeader(isWantedUp: Bool) {
        var world = small(wanted: [1])
        world.cluster.remap(nodes: 1...4, wanted: [4], leader: 1)
        world.cluster.nodes[3].isUp = isWantedUp
        world.core = ClientCore(topology: world.cluster.map.topology, now: world.now)
        world.submit(1)
        world.step(100)
        #expect(world.isAccepted(1))
    }

    @Test("when no replica of its old topology replies")
    func noReplica() {
        var world = small(isLazy: true, wanted: [1])
        world.cluster.remap(nodes: 2...5, wanted: [5], leader: 5)
        world.kill(0)
        world.submit(1)
        world.step(200)
        #expect(world.isAccepted(1))
    }

    @Test("while it is idle, so it outlives all its first nodes", arguments: [false, true])
    func allReplaced(isLazy: Bool) {
        var world = small(isLazy: isLazy)
        world.cluster.remap(nodes: 1...6, wanted: [4, 5, 6], leader: 5)
        world.step(10_200)
        world.cluster.remap(nodes: 4...6, wanted: [4, 5, 6], leader: 5)
        for node in 0..<3 { world.kill(node) }
        world.submit(1)
        world.step(2_000)
        #expect(world.isAccepted(1) && world.core.topology.nodes.map(\.id.rawValue) == [4, 5, 6])
        #expect(isLazy || world.core.isFullyConnected)
    }

    @Test("connects to added nodes, leaves dropped ones, and takes no older map")
    func connections() {
        var world = small()
        let first = world.cluster.map
        world.cluster.remap(nodes: 3...5, wanted: [3, 4, 5], leader: 3)
        world.step(10_100)
        #expect(connected(world) == [3, 4, 5])
        for node in 0..<6 { world.cluster.nodes[node].map = first }
        world.step(10_100)
        #expect(connected(world) == [3, 4, 5] && world.core.mapNumber == 2 && world.cluster.mapRequests == 2)
    }

    @Test("and takes a node's address from it only if its own fails")
    func address() throws {
        var world = small()
        world.cluster.map.number += 1
        world.cluster.map.topology.nodes[0].port = 9
        world.step(10_100)
        func port() -> UInt16 { world.core.node(of: ConnectionID(0)).port }
        #expect(world.core.mapNumber == 2 && port() == 7_400 && world.core.topology.nodes[0].port == 7_400)
        world.kill(0)
        var ports: Set<UInt16> = []
        for _ in 0..<100 {
            world.step()
            ports.insert(port())
        }
        #expect(ports == [7_400, 9])
    }

    @Test("when a node's hello has a newer one")
    func hello() {
        var world = small(isLazy: true)
        world.cluster.remap(nodes: 1...4, wanted: [1, 2, 3], leader: 1)
        world.submit(1)
        world.step(10)
        #expect(world.core.mapNumber == 2)
    }

    @Test("and requests it seldom while a shard has no leader, and never for a payment")
    func cost() {
        var world = small()
        for sequence in 1...100 { world.submit(UInt64(sequence)) }
        world.step(2_000)
        #expect(world.completions.count == 100 && world.cluster.mapRequests == 0)
        world.lead(1, nil)
        world.submit(101)
        world.step(5_000)
        #expect((1...12).contains(world.cluster.mapRequests))
    }

    @Test("for a call to a node that it does not know", arguments: [4, 9] as [UInt32])
    func addedNode(id: UInt32) throws {
        var world = small()
        world.cluster.remap(nodes: 1...4, wanted: [1, 2, 3], leader: 1)
        call(ClusterRequest(to: .node(NodeID(id))), &world)
        world.step(1_100)
        let result = try #require(world.calls.first).result
        if case .refused(let refusal) = result {
            #expect(id == 9 && refusal.message == "the cluster has no node 9")
        } else {
            #expect(result.reply(as: ClusterReply.self)?.replica.node == NodeID(id))
        }
    }

    @Test("so a subscription goes on from its cursor when all its replicas have moved")
    func subscription() throws {
        var world = small()
        world.subscribe(from: 5)
        world.step(2)
        world.cluster.publish([], of: ShardID(1), next: 9)
        world.step()
        world.cluster.remap(nodes: 1...6, wanted: [4, 5, 6], leader: 4)
        for node in 0..<3 { world.cluster.removeReplicas(of: node) }
        world.step(300)
        let publisher = try #require(world.cluster.publisher(of: ShardID(1)))
        #expect(publisher.node >= 3 && publisher.next == Ordinal(9) && world.refusedFeeds.isEmpty)
    }

    @Test("and sends no payment to a node of another bootstrap")
    func otherBootstrap() throws {
        var world = small(isLazy: true)
        world.lead(1, 0)
        world.submit(1)
        world.step(50)
        try #require(world.isAccepted(1) && world.cluster.nodes[1].submits == 0)
        world.cluster.nodes[1].bootstrapID = 2
        world.lead(1, 1)
        world.submit(2)
        world.step(200)
        #expect(!world.isAccepted(2) && world.cluster.nodes[1].submits == 0)
        #expect(world.refusedConnections.first?.message.contains("another bootstrap") == true)
    }

    @Test("and sends no payment to a node of a sibling epoch, even of a higher one", arguments: UInt16(1)...2)
    func siblingEpoch(number: UInt16) throws {
        var world = small(isLazy: true)
        var sibling = world.cluster.map
        world.cluster.map.number = Term.start(of: Epoch(1)).next.rawValue
        world.cluster.map.lineage = Lineage([EpochID(Epoch(1), random: 1)])
        sibling.number = Term.start(of: Epoch(number)).next.rawValue
        sibling.lineage = Lineage([EpochID(Epoch(number), random: 2)])
        world.lead(1, 0)
        world.submit(1)
        world.step(50)
        try #require(world.isAccepted(1))
        world.cluster.nodes[1].map = sibling
        world.lead(1, 1)
        world.submit(2)
        world.step(200)
        #expect(!world.isAccepted(2) && world.cluster.nodes[1].submits == 0)
        #expect(world.refusedConnections.first?.message.contains("another history") == true)
    }

    @Test("and sends a newcomer only the requests that name it")
    func newcomer() throws {
        var world = small(isLazy: true)
        world.cluster.nodes[0].isNewcomer = true
        world.lead(1, 1)
        world.submit(1)
        world.subscribe(from: 5)
        call(BootstrapRequest(.inspect, to: NodeID(1)), &world)
        world.step(50)
        #expect(world.isAccepted(1) && world.cluster.nodes[0].submits == 0 && world.refusedConnections.isEmpty)
        #expect(world.cluster.publisher(of: ShardID(1))?.node == 1)
        #expect(world.calls.first?.result.reply(as: BootstrapReply.self)?.state == .empty)
    }

    @Test("and notices that a newcomer has joined, although its connection never ended")
    func silentNewcomer() {
        var world = small(isLazy: true)
        world.cluster.nodes[0].isNewcomer = true
        call(BootstrapRequest(.inspect, to: NodeID(1)), &world)
        world.step(50)
        world.cluster.nodes[0].isNewcomer = false
        world.lead(1, 0)
        world.step(2_100)
        world.submit(1)
        world.step(200)
        #expect(world.isAccepted(1))
    }
}
