import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Keys of the topology that must never change")
struct TopologyDigestTests {
    private static func change(_ key: TopologyDigest.Key, in topology: inout ClusterTopology) {
        let (slots, count) = (topology.slots, topology.shardCount)
        switch key {
        case .shards: topology = .sample(shards: count + 1)
        case .placements: topology.placements[1].nodes.reverse()
        case .pins:
            let pin = SlotMap.Pin(participant: ParticipantID(17), shard: ShardID(1))
            topology.slots = SlotMap(shards: slots.shards, pins: [pin], shardCount: count)!
        case .slots: topology.slots = SlotMap(shards: slots.shards.reversed(), pins: [], shardCount: count)!
        case .zoneOffsetMinutes: topology.calendar.zoneOffsetMinutes = -60
        case .nextDayOpens: topology.calendar.nextDayOpens -= 1
        case .previousDayCloses: topology.calendar.previousDayCloses += 1
        case .retainedDays: topology.retainedDays += 1
        case .bootstrapID: break
        }
    }

    @Test("peers refuse a node with another value, and both sides name the key", arguments: TopologyDigest.Key.allCases)
    func peers(key: TopologyDigest.Key) throws {
        let misled = NodeID(2)
        let cluster = EngineCluster(
            .sample(),
            configure: { configuration in
                guard configuration.replica.node == misled else { return }
                var topology = configuration.map.topology
                Self.change(key, in: &topology)
                configuration = EngineConfiguration(
                    replica: configuration.replica, map: ClusterMap(topology, bootstrapID: key == .bootstrapID ? 2 : 1),
                    seed: 1, secret: testSecret, logOptions: configuration.logOptions)
            })
        cluster.run(milliseconds: 200)
        for machine in cluster.machines {
            #expect(!machine.log.contains { $0.kind == .peerConnected && machine.node == misled })
            let blamesItself = machine.engine?.notVoting(.directory)?.why.contains("another bootstrap") == true
            #expect(blamesItself == (machine.node == misled))
            let texts = machine.log.flatMap { $0.fields.map(\.value) }
            #expect(texts.contains { $0.contains("node 2") && $0.contains("'\(key.rawValue)'") }, "\(texts)")
        }
    }

    @Test("a client that would route differently is refused, with the reason", arguments: TopologyDigest.Key.allCases)
    func clients(key: TopologyDigest.Key) throws {
        let cluster = EngineCluster(.sample())
        var copy = cluster.topology
        Self.change(key, in: &copy)
        let client = TestClient([.participant(ParticipantID(1))])
        let hello = Hello(cluster: copy.cluster, side: .client, name: "test", digest: TopologyDigest(copy))
        cluster.connect(client, to: NodeID(1), hello: hello)
        cluster.settle()
        if !TopologyDigest.Key.routing.contains(key) {
            return #expect(client.refusals[0] == nil && client.connection != nil)
        }
        let refusal = try #require(client.refusals[0])
        #expect(
            refusal.code == .wrongCluster && refusal.message.contains("'\(key.rawValue)'") && client.connection == nil)
    }

    @Test("addresses, cities, latencies and what operators set may change")
    func whatMayChange() {
        var topology = ClusterTopology.sample()
        let before = TopologyDigest(topology)
        topology.nodes[0] = TopologyNode(
            id: NodeID(1), city: "Xian", dataCentre: "new", address: "node1.example.com", port: 1, adminPort: 2)
        topology.distances = [CityDistance(from: "Xian", to: "city2", milliseconds: 9)]
        topology.calendar.overrides.heldFrom = testDay
        #expect(TopologyDigest(topology).difference(from: before) == nil)
    }
}
