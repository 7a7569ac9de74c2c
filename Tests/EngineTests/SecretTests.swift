import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The cluster's secret")
struct SecretTests {
    /// Each node would choose its own one, which is easy to find in bytes.
    private static func secret(of node: NodeID) -> ClusterSecret {
        ClusterSecret(high: 0x5EC2_E75E_C2E7_0000 | UInt64(node.rawValue), low: 0x7E4C_E57E_4CE5_0000)
    }

    private static func configure(_ configuration: inout EngineConfiguration) {
        configuration.secret = secret(of: configuration.replica.node)
    }

    private static func has(_ bytes: some Collection<UInt8>, _ word: UInt64) -> Bool {
        let wanted = withUnsafeBytes(of: word.littleEndian) { Array($0) }
        return Array(bytes).firstRange(of: wanted) != nil
    }

    /// The nodes whose secret is in a shard's state, on any node.
    private static func owners(in cluster: EngineCluster, of shard: ShardID) -> Set<NodeID> {
        var found: Set<NodeID> = []
        for state in cluster.running.compactMap({ $0.engine?.encodedState(of: shard) }) {
            let bytes = Array(state.bytes)
            found.formUnion(cluster.machines.map(\.node).filter { has(bytes, secret(of: $0).high) })
        }
        return found
    }

    @Test("is chosen once, is the same in every shard, and outlives a restart of all nodes")
    func chosenOnce() throws {
        let scenario = try Scenario(configure: Self.configure)
        let cluster = scenario.cluster
        let first = Self.owners(in: cluster, of: ShardID(1))
        #expect(first.count == 1 && Self.owners(in: cluster, of: ShardID(2)) == first)
        let paid = try scenario.pay(1...5)
        for machine in cluster.machines { cluster.kill(machine.node, power: true) }
        cluster.configure = { $0.secret = ClusterSecret(high: 1, low: UInt64($0.replica.node.rawValue)) }
        for machine in cluster.machines { cluster.start(machine.node) }
        try cluster.require(cluster.allGroupsAreLed && cluster.isLevel)
        scenario.expectKnown(paid)
        #expect(Self.owners(in: cluster, of: ShardID(1)) == first && cluster.hashesAgree)
        #expect(cluster.machines.allSatisfy { !$0.has(.secretRefused) })
    }

    /// Partitions the directory's first leader as soon as its secret is on the way.
    private final class Cutter {
        weak var cluster: EngineCluster?
        private(set) var first: NodeID?

        func saw(_ event: EngineCluster.Event) {
            guard first == nil, let cluster, case .turned(let machine) = event, let engine = machine.engine,
                let group = engine.groupStatuses().first, group.shard.isDirectory, group.part == .leader,
                group.commit > .zero, group.lastIndex > group.commit
            else { return }
            first = machine.node
            for other in cluster.machines where other !== machine {
                cluster.silent.insert([machine.node, other.node].sorted())
            }
        }
    }

    @Test("is the one that was committed when two leaders propose one")
    func twoLeaders() throws {
        let cutter = Cutter()
        let cluster = EngineCluster(.sample(), configure: Self.configure) { event, _ in cutter.saw(event) }
        cutter.cluster = cluster
        try cluster.require(cutter.first != nil)
        let first = try #require(cutter.first)
        cluster.run(milliseconds: 3_000)
        let disk = cluster.machine(first).disk
        #expect(disk.names.contains { Self.has(disk.bytes($0), Self.secret(of: first).high) }, "it was not proposed")
        cluster.silent = []
        try cluster.require(cluster.allGroupsAreLed && cluster.daysAreOpen && cluster.isLevel, within: 10_000)
        let owners = Self.owners(in: cluster, of: ShardID(1))
        #expect(owners.count == 1 && !owners.contains(first) && cluster.hashesAgree)
        #expect(Self.owners(in: cluster, of: ShardID(2)) == owners)
        #expect(cluster.machines.allSatisfy { !$0.has(.secretRefused) })
    }

    @Test("is awaited: while the directory has no leader, a new shard opens no business day")
    func noDirectory() throws {
        // The directory is on the nodes 1 to 3, and the shard on the others.
        let cluster = EngineCluster(.sample(nodes: 6, shards: 1))
        let nodes = cluster.topology.placements.map { $0.nodes.map(\.rawValue) }
        try #require(nodes == [[1, 2, 3], [4, 5, 6]])
        for node in [NodeID(2), NodeID(3)] { cluster.kill(node) }
        cluster.run(milliseconds: 4_000)
        #expect(cluster.leader(of: ShardID(1)) != nil && !cluster.daysAreOpen)
        for node in [NodeID(2), NodeID(3)] { cluster.start(node) }
        cluster.expect(cluster.daysAreOpen)
    }

    @Test("is in no reply to a client")
    func replies() throws {
        let scenario = try Scenario(configure: Self.configure)
        let cluster = scenario.cluster
        let owner = try #require(Self.owners(in: cluster, of: ShardID(1)).first)
        let payment = scenario.payment(1, from: 0, to: 1)
        #expect(scenario.decide(payment)?.outcome == .accepted && scenario.query(payment.id) != nil)
        var clients = [scenario.client, scenario.operatorClient]
        for machine in cluster.machines {
            for role in [CertificateHolder.operator("o"), .regulator("r"), .participant(payment.id.debtor)] {
                let client = TestClient([role])
                clients.append(client)
                cluster.connect(client, to: machine.node)
                func sendRequest(_ message: some ClientMessage) {
                    var writer = WireWriter()
                    message.encode(request: 5, into: &writer)
                    cluster.send(writer.bytes, from: client)
                }
                sendRequest(ClusterRequest())
                sendRequest(DirectoryListRequest(.participants))
                sendRequest(DirectoryListRequest(.permissions))
                sendRequest(DirectoryChangeRequest(changes: [.participant(bank(1))]))
                sendRequest(PositionRequest(participant: payment.id.debtor))
                for shard in [ShardID(1), ShardID(2)] {
                    sendRequest(Subscribe(shard: shard, cluster: cluster.topology.cluster, next: .zero))
                }
                cluster.run(milliseconds: 50)
            }
        }
        let frames = clients.flatMap(\.frames)
        #expect(Set(frames.map(\.0.type)).isSuperset(of: [.clusterReply, .directoryListReply, .positionReply, .feed]))
        for (header, body) in frames {
            let secret = Self.secret(of: owner)
            #expect(!Self.has(body, secret.high) && !Self.has(body, secret.low), "\(header.type)")
        }
    }
}
