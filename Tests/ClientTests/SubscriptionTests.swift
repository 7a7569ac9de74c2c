import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Testing

@Suite("A subscription of a client")
struct SubscriptionTests {
    private let shard = ShardID(1)

    private func subscribed(from next: UInt64 = 5) -> World {
        var world = World(shards: 2, after: 3)
        world.subscribe(from: next)
        world.step(2)
        return world
    }

    /// A payment that the shard decides.
    private func payment(_ world: World) -> Instruction {
        let debtor = (1...100).first { world.shard(of: $0) == shard }
        return World.instruction(1, debtor: debtor!)
    }

    @Test("follows every shard, and receives payments with their outcomes")
    func notifications() {
        var world = subscribed()
        for shard in [ShardID(1), ShardID(2)] { #expect(world.cluster.publisher(of: shard)?.next == Ordinal(5)) }
        let payment = payment(world)
        world.cluster.publish([payment], of: shard, next: 9)
        world.step()
        #expect(world.received.count == 1 && world.received[0].shard == shard && world.received[0].next == Ordinal(9))
        #expect(world.received[0].lines.map(\.payment) == [payment])
        #expect(world.received[0].lines[0].decision.outcome == .accepted)
    }

    @Test(
        "moves to a new leader only while none of its replies has queued, and ends at the follower",
        arguments: [(true, 0, false), (true, 60, true), (false, 60, false)] as [(Bool, UInt16, Bool)])
    func newLeader(pays: Bool, quorumRoundTrip: UInt16, moves: Bool) throws {
        var world = subscribed()
        world.cluster.quorumRoundTrip = quorumRoundTrip
        let debtor = payment(world).id.debtor.rawValue
        let (old, new) = (world.leader(of: debtor), world.follower(of: debtor))
        world.lead(debtor, new)
        for round in 1...UInt64(110) {
            world.cluster.publish([], of: shard, next: 9)
            world.cluster.nodes[new].holdsDecisions = round % 5 == 0
            if pays { world.submit(round, debtor: debtor) }
            world.step(60)
            world.cluster.release(new)
            world.step(40)
        }
        let publishers = world.cluster.nodes.indices.filter {
            world.cluster.nodes[$0].subscriptions.contains { $0.subscription.shard == shard }
        }
        #expect(publishers == [moves ? new : old])
        #expect(world.cluster.publisher(of: shard)?.next == Ordinal(moves ? 9 : 5))
    }

    @Test("goes on from its cursor at another replica when a node dies")
    func deadNode() throws {
        var world = subscribed()
        world.cluster.publish([], of: shard, next: 9)
        world.step()
        let first = try #require(world.cluster.publisher(of: shard)).node
        world.kill(first)
        world.step(100)
        let next = try #require(world.cluster.publisher(of: shard))
        #expect(next.node != first && next.next == Ordinal(9))
    }

    @Test("leaves a node that says nothing for 3 s")
    func silentNode() throws {
        var world = subscribed()
        let first = try #require(world.cluster.publisher(of: shard)).node
        world.cluster.nodes[first].isPaused = true
        for _ in 0..<35 {
            world.step(100)
            // The other nodes say every second how far they have looked.
            for node in world.cluster.nodes.indices where node != first {
                for subscription in world.cluster.nodes[node].subscriptions {
                    world.cluster.publish([], of: subscription.subscription.shard, next: 9)
                }
            }
        }
        let next = try #require(world.cluster.publisher(of: shard))
        #expect(next.node != first)
    }

    @Test("leaves a silent node at once when its shard has another leader, and not before")
    func silentLeader() throws {
        var world = subscribed()
        let debtor = try #require((UInt32(1)...20).first { world.shard(of: $0) == shard })
        let (first, next) = (world.leader(of: debtor), world.follower(of: debtor))
        try #require(world.cluster.publisher(of: shard)?.node == first)
        func isServedElsewhere() -> Bool {
            world.cluster.nodes.indices.contains { node in
                node != first && world.cluster.nodes[node].subscriptions.contains { $0.subscription.shard == shard }
            }
        }
        world.cluster.nodes[first].isPaused = true
        world.submit(1, debtor: debtor)
        world.step(400)
        #expect(!isServedElsewhere())
        world.lead(debtor, next)
        world.step(200)
        #expect(world.isAccepted(1) && isServedElsewhere())
    }

    @Test("stays with its nodes when its own program was busy for longer")
    func busyProgram() throws {
        var world = subscribed()
        let first = try #require(world.cluster.publisher(of: shard)).node
        world.now = world.now + .seconds(10)
        world.step(100)
        #expect(world.cluster.publisher(of: shard)?.node == first)
        #expect(world.cluster.nodes[first].subscriptions.filter { $0.subscription.shard == shard }.count == 1)
    }

    @Test("tries the next replica when one cannot serve the feed, and ends when nobody would")
    func refused() throws {
        var world = World(shards: 2, after: 3)
        let first = world.position(world.cluster.topology.placements[1].nodes[0])
        world.cluster.nodes[first].refusal = Refusal(.unavailable)
        world.subscribe(from: 5)
        world.step(100)
        #expect(try #require(world.cluster.publisher(of: shard)).node != first)
        #expect(world.refusedFeeds.isEmpty)

        var other = World(shards: 2, after: 3)
        for node in other.cluster.nodes.indices { other.cluster.nodes[node].refusal = Refusal(.cursorAhead) }
        other.subscribe(from: 5)
        other.step(100)
        #expect(!other.refusedFeeds.isEmpty && other.refusedFeeds.allSatisfy { $0.code == .cursorAhead })
        for node in other.cluster.nodes.indices { other.cluster.nodes[node].refusal = nil }
        other.step(1_000)
        #expect(other.cluster.publisher(of: shard) == nil)
    }

    @Test("ends as a whole when it is refused for one shard")
    func refusedForOneShard() {
        var world = World(shards: 2, after: 3)
        let placements = world.cluster.topology.placements
        world.cluster.nodes[world.position(placements[1].nodes[0])].refusal = Refusal(.cursorAhead)
        world.subscribe(from: 5)
        world.step(10)
        world.cluster.publish([], of: ShardID(2), next: 9)
        world.step(2)
        #expect(world.refusedFeeds.count == 1 && world.received.isEmpty)
    }

    @Test("says where payments are missing that are no longer kept")
    func expired() {
        var world = subscribed()
        world.cluster.publish([], of: shard, next: 50, isExpired: true)
        world.cluster.publish([], of: shard, next: 51)
        world.step()
        #expect(world.received.map(\.isExpired) == [true, false])
    }

    @Test("has a cursor that can be written down")
    func cursor() {
        let world = subscribed()
        let topology = world.cluster.topology
        var cursor = FeedCursor(topology, from: Subscribe.now)
        cursor.pass(NotificationBatch(shard: shard, lines: [], next: Ordinal(77), isExpired: false))
        #expect("\(cursor)" == "\(topology.cluster):77.now")
        #expect(FeedCursor("\(cursor)") == cursor)
        for text in ["", "77.now", "\(topology.cluster)", "\(topology.cluster):1..2", "\(topology.cluster):-1"] {
            #expect(FeedCursor(text) == nil, "\(text)")
        }
    }
}
