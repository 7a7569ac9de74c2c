import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A query")
struct QueryTests {
    /// A shard knows only its own payments. "Not found" from another one would be wrong, and the payer would pay again.
    @Test("is refused by a shard that does not decide the payment")
    func wrongShard() throws {
        let scenario = try Scenario(shards: 2)
        let id = try #require(try scenario.pay(1...1).first).0.id
        let home = scenario.cluster.topology.slots.route(id)
        for shard in [ShardID(home.rawValue % 2 + 1), .directory, ShardID(99)] {
            let leader = try #require(scenario.cluster.leader(of: shard == ShardID(99) ? home : shard))
            let client = TestClient([.regulator("test")])
            scenario.cluster.connect(client, to: leader)
            var writer = WireWriter()
            Query(shard: shard, ids: [id]).encode(request: 1, into: &writer)
            scenario.cluster.send(writer.bytes, from: client)
            scenario.cluster.settle()
            #expect(client.refusals[1]?.code == .wrongShard, "shard \(shard)")
        }
    }
}

@Suite("More queries than a node can look up at a time")
struct ReadWindowTests {
    @Test("are refused until there is room, hold no more than the limits allow, and each is served")
    func flood() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let ids = try scenario.pay(1...8).map(\.0.id)
        let leader = try #require(cluster.leader(of: ShardID(1)))
        let (machine, client) = (cluster.machine(leader), TestClient([.regulator("test")]))
        cluster.connect(client, to: leader)
        cluster.settle()
        let engine = try #require(machine.engine)

        machine.holdsDisk = true
        var writer = WireWriter()
        for request in UInt64(1)...10_000 { Query(shard: ShardID(1), ids: ids).encode(request: request, into: &writer) }
        cluster.send(writer.bytes, from: client)
        cluster.settle()
        let taken = Limits.maximumReads / 2 / ids.count
        var found = engine.inspectResources()
        #expect(found.reads == Limits.maximumReads / 2 && found.connectionRequests == taken)
        #expect(found.connectionBytes == taken * (FrameHeader.size + 8 + ids.count * MemoryLayout<TransactionID>.size))
        let reads = machine.heldOperations.filter { if case .read = $0.kind { true } else { false } }
        #expect(reads.count <= Limits.originalReads)
        #expect(client.decisions.isEmpty && client.refusals.count == 10_000 - taken)
        #expect(client.refusals.values.allSatisfy { $0.code == .overloaded && $0.retryAfterMilliseconds > 0 })

        machine.holdsDisk = false
        cluster.releaseDisk(machine)
        cluster.settle()
        #expect(client.decisions.count == taken)
        let isTold = client.decisions.values.allSatisfy { decisions in
            decisions.count == ids.count && decisions.allSatisfy { $0.status == .decided && $0.outcome == .accepted }
        }
        #expect(isTold)
        found = engine.inspectResources()
        #expect(found.reads == 0 && found.connectionRequests == 0 && found.connectionBytes == 0)
    }

    @Test("and positions give their room back when leadership ends before they are served")
    func lostLeadership() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let ids = try scenario.pay(1...3).map(\.0.id)
        let leader = try #require(cluster.leader(of: ShardID(1)))
        let client = TestClient([.regulator("test")])
        cluster.connect(client, to: leader)
        cluster.settle()
        for machine in cluster.machines where machine.node != leader {
            cluster.partitions.insert([leader, machine.node].sorted())
        }
        cluster.run(milliseconds: 5)
        var writer = WireWriter()
        for request in UInt64(1)...20 {
            Query(shard: ShardID(1), ids: ids).encode(request: request, into: &writer)
            PositionRequest(participant: scenario.participants[0]).encode(request: 100 + request, into: &writer)
        }
        cluster.send(writer.bytes, from: client)
        cluster.settle()
        let engine = try #require(cluster.machine(leader).engine)
        #expect(engine.inspectResources().reads == 20 * (ids.count + 1))
        cluster.run(milliseconds: 3_000)
        #expect(client.refusals.count == 40 && client.refusals.values.allSatisfy { $0.code == .notLeader })
        let found = engine.inspectResources()
        #expect(found.reads == 0 && found.connectionRequests == 0 && found.connectionBytes == 0)
    }

    @Test("and requests with large replies: no more of them than the connection takes off")
    func largeReplies() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let client = TestClient([.participant(scenario.participants[0])])
        cluster.connect(client, to: cluster.machines[0].node)
        cluster.settle()
        var writer = WireWriter()
        for request in UInt64(1)...100_000 { ClusterRequest().encode(request: request, into: &writer) }
        cluster.send(writer.bytes, from: client)
        let held = try #require(cluster.machines[0].engine).inspectResources().outputBytes
        #expect(held < 2 * Limits.connectionWindowBytes)
        cluster.settle()
        #expect(client.refusals.values.contains { $0.code == .overloaded })
    }

    @Test("What became of a payment is shown to those whom it concerns, and the directory by its leader alone")
    func whoMaySee() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let id = try scenario.pay(1...1)[0].0.id
        func refusal(_ role: CertificateHolder, of node: NodeID, _ sendRequest: (inout WireWriter) -> Void)
            -> RefusalCode?
        {
            let client = TestClient([role])
            cluster.connect(client, to: node)
            var writer = WireWriter()
            sendRequest(&writer)
            cluster.send(writer.bytes, from: client)
            cluster.run(milliseconds: 10)
            return client.refusals[5]?.code
        }
        let leader = try #require(cluster.leader(of: ShardID(1)))
        for (role, code) in [
            (CertificateHolder.participant(id.debtor), nil), (.regulator("r"), nil), (.operator("o"), nil),
            (.participant(scenario.participants[5]), RefusalCode.unauthorised),
        ] {
            #expect(
                refusal(role, of: leader) { Query(shard: ShardID(1), ids: [id]).encode(request: 5, into: &$0) } == code)
        }
        for node in cluster.machines.map(\.node) {
            let code = refusal(.regulator("r"), of: node) {
                DirectoryListRequest(.participants, cursor: 0).encode(request: 5, into: &$0)
            }
            #expect(code == (node == cluster.leader(of: .directory) ? nil : .notLeader))
        }
    }
}
