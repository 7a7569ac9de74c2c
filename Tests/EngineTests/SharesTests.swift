import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A participant that takes all it can of a shared limit")
struct SharesTests {
    private static let shard = ShardID(1)
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let leader: EngineCluster.Machine
    private let engine: Engine

    init() throws {
        // Room for whole batches.
        scenario = try Scenario(shards: 1) { $0.logOptions.segmentBytes = 16 << 20 }
        cluster = scenario.cluster
        leader = cluster.machine(try #require(cluster.leader(of: Self.shard)))
        engine = try #require(leader.engine)
    }

    private func connect(_ holder: CertificateHolder, to node: NodeID? = nil) -> TestClient {
        let client = TestClient([holder])
        cluster.connect(client, to: node ?? leader.node)
        return client
    }

    private func connect(_ participant: UInt32) -> TestClient { connect(.participant(ParticipantID(participant))) }

    /// No time passes, so the node replies to nothing yet.
    private func send(from client: TestClient, _ encode: (inout WireWriter) -> Void) {
        var writer = WireWriter()
        encode(&writer)
        cluster.send(writer.bytes, from: client)
    }

    private func payments(of debtor: UInt32, _ count: Int) -> [Instruction] {
        let day = scenario.day
        return (1...UInt64(count)).map { payment(debtor, 12, 1, sequence: $0, day: day, kind: .payout) }
    }

    @discardableResult
    private func query(_ count: Int, of debtor: UInt32, from client: TestClient) -> TestClient {
        let ids = Array(repeating: payments(of: debtor, 1)[0].id, count: count)
        send(from: client) { Query(shard: Self.shard, ids: ids).encode(request: 1, into: &$0) }
        return client
    }

    @discardableResult
    private func submit(_ payments: [Instruction], from client: TestClient) -> TestClient {
        send(from: client) { Submit.encode(request: 1, shard: Self.shard, payments, into: &$0) }
        return client
    }

    private func fill(_ name: String) -> Double? { engine.limitFills.first { $0.name == name }?.fill }

    // MARK: - Work that ends by itself

    @Test("gets no query of another refused, with any number of connections and indirect participants")
    func queries() {
        let attackers = (0..<UInt32(12)).map { number in
            let participant = 1 | (number / 2) << 20
            return query(Limits.maximumRecords, of: participant, from: connect(participant))
        }
        #expect(fill("query_ids") == 1)
        let honest = query(Limits.maximumRecords, of: 2, from: connect(2))
        cluster.run(milliseconds: 10)
        #expect(honest.decisions[1]?.count == Limits.maximumRecords)
        #expect(attackers.map { $0.refusals[1]?.code } == (0..<12).map { $0 < 4 ? nil : .overloaded })
        #expect(fill("query_ids") == 0)
    }

    @Test("leaves operators room for a query, even together with all others")
    func operatorsQuery() {
        for participant in UInt32(1)...10 {
            let client = connect(participant)
            for count in [8_192, 8_192, 8_192, 8_192, 4_096, 2_048] { query(count, of: participant, from: client) }
        }
        let regulator = query(Limits.maximumRecords, of: 1, from: connect(.regulator("r")))
        let operators = (0..<2).map { _ in query(Limits.maximumRecords, of: 1, from: connect(.operator("o"))) }
        cluster.run(milliseconds: 10)
        #expect(regulator.refusals[1]?.code == .overloaded)
        #expect(operators[0].decisions[1] != nil && operators[1].refusals[1]?.code == .overloaded)
    }

    @Test("gets no payment of another refused, and holds nothing after the leadership has ended")
    func shardQueue() {
        for machine in cluster.machines where machine.node != leader.node {
            cluster.partitions.insert([leader.node, machine.node].sorted())
        }
        cluster.run(milliseconds: 5)
        let batch = payments(of: 1, Limits.maximumRecords)
        for _ in 0...Limits.shardQueueRecords / 2 / batch.count { submit(batch, from: connect(1)) }
        #expect(engine.queuedRecords == Limits.shardQueueRecords / 2 && fill("shard_queue") == 1)
        submit(payments(of: 2, 100), from: connect(2))
        #expect(engine.queuedRecords == Limits.shardQueueRecords / 2 + 100)
        cluster.run(milliseconds: 3_000)
        #expect(fill("shard_queue") == 0)
    }

    @Test("waits with its repeated payments on all connections, and another that repeats one pays on")
    func repeatedPayments() {
        let (batch, own) = (payments(of: 1, 4_096), payments(of: 2, 2))
        submit(batch, from: connect(1))
        submit([own[0]], from: connect(2))
        cluster.run(milliseconds: 20)
        #expect(fill("shard_queue") == 0)
        leader.holdsDisk = true
        // All of them are accepted before the node knows that they are repeated.
        for _ in 0...Limits.waitingDuplicates / batch.count { submit(batch, from: connect(1)) }
        let honest = submit([own[0]], from: connect(2))
        cluster.run(milliseconds: 100)
        #expect(engine.queuedRecords == 0 && fill("repeated_payments") == 1)
        let attacker = submit(batch, from: connect(1))
        submit([own[1]], from: honest)
        cluster.run(milliseconds: 20)
        #expect(attacker.refusals[1]?.code == .overloaded)
        #expect(honest.refusals.isEmpty && honest.decisions[1]?.first?.status == .decided)
    }

    @Test("leaves operators room in the directory's log, if it is a settlement agent")
    func directoryCommands() throws {
        let agent = Participant(id: ParticipantID(900), kind: .settlementAgent, currency: 156, netDebitCap: 0)
        scenario.change([.participant(agent)])
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        let node = try #require(cluster.leader(of: .directory))
        let (central, person) = (connect(.participant(agent.id), to: node), connect(.operator("o"), to: node))
        for request in UInt64(1)...100 {
            send(from: central) { WindowRequest(.settled(WindowID(1), digest: 7)).encode(request: request, into: &$0) }
        }
        send(from: person) { WindowRequest(.cutOff(WindowID(3))).encode(request: 1, into: &$0) }
        cluster.run(milliseconds: 50)
        let reply: WindowReply? = person.reply(to: 1)
        #expect(reply?.result == .done && central.refusals[100]?.code == .overloaded)
    }

    // MARK: - Subscriptions

    @Test("takes no subscription of a bank, if it is a regulator")
    func subscriptions() {
        let bank = ParticipantID(2)
        let regulators = (0...Limits.listenerSubscriptions).map { _ in
            Listener(scenario, [.regulator("r")], to: bank, from: Subscribe.now)
        }
        #expect(regulators.compactMap(\.refusal).map(\.code) == [.tooManySubscriptions])
        let own = Listener(scenario, [.participant(bank)], from: Subscribe.now)
        #expect(own.refusal == nil && own.frames == 1)
    }

    @Test("leaves audiences for others, if it is a regulator that subscribes to any ids")
    func audiences() throws {
        let (size, id) = (UInt32(Limits.connectionSubscriptions), cluster.topology.cluster)
        for first in stride(from: 1_000, to: 1_001 + UInt32(Limits.maximumParticipants), by: Int(size)) {
            let client = connect(.regulator("r"))
            send(from: client) { writer in
                for number in first..<first + size {
                    Subscribe(shard: Self.shard, participant: ParticipantID(number), cluster: id)
                        .encode(request: 1, into: &writer)
                }
            }
        }
        #expect(engine.subscriptionCount == Limits.maximumParticipants && fill("audiences") == 1)
        send(from: connect(2)) {
            Subscribe(shard: Self.shard, participant: ParticipantID(2), cluster: id).encode(request: 1, into: &$0)
        }
        #expect(engine.subscriptionCount == Limits.maximumParticipants + 1)
    }

    // MARK: - Connections

    /// Connects to a node with room for four clients.
    private func enter(_ holder: CertificateHolder) throws -> TestClient {
        let client = connect(holder)
        _ = engine.admit(try #require(client.connection?.id), limit: 4)
        cluster.run(milliseconds: 5)
        return client
    }

    private func enter(_ participant: UInt32) throws -> TestClient {
        try enter(.participant(ParticipantID(participant)))
    }

    @Test("may use all connection slots, and loses its idlest ones to others")
    func connections() throws {
        let first = try (0..<5).map { try enter(1 | $0 << 20) }
        #expect(first.map { $0.refusals[0]?.code } == [nil, nil, nil, nil, .tooManyConnections])
        send(from: first[0]) { ClusterRequest().encode(request: 1, into: &$0) }
        let second = try (0..<3).map { _ in try enter(2) }
        #expect(first.map { $0.connection != nil } == [true, false, false, true, false])
        #expect(first[1].refusals[0]?.code == .tooManyConnections)
        #expect(second.map { $0.connection != nil } == [true, true, false])
        engine.closed(try #require(second[0].connection?.id), now: cluster.now)
        #expect(engine.clientCount == 3)
    }

    @Test("leaves operators their own connection slots, even together with all others")
    func operatorsConnect() throws {
        let others = try (1...5).map { try enter($0) }
        let operators = try (0...Limits.operatorConnections).map { _ in try enter(.operator("o")) }
        #expect(others.map { $0.connection != nil } == [true, true, true, true, false])
        #expect(operators.dropLast().allSatisfy { $0.connection != nil } && operators.last?.connection == nil)
    }
}
