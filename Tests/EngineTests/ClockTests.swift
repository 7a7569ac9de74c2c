import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Clocks, business days and silent links")
struct ClockTests {
    private static func perform(_ change: DirectoryChange, in scenario: Scenario) throws -> DirectoryChangeReply {
        let cluster = scenario.cluster
        let reader = TestClient([.operator("test")])
        cluster.connect(reader, to: try #require(cluster.leader(of: .directory)))
        var writer = WireWriter()
        DirectoryChangeRequest(changes: [change]).encode(request: 5, into: &writer)
        cluster.send(writer.bytes, from: reader)
        cluster.run(milliseconds: 200)
        let (_, body) = try #require(reader.frames.first { $0.0.type == .directoryChangeReply })
        return try body.withUnsafeBytes { try DirectoryChangeReply.decode($0) }
    }

    /// With every node 25 h ahead for 6 s, today's payments were refused until tomorrow.
    @Test("all clocks show another day for some seconds: no day closes, and payments go on", arguments: [1, 2, 40])
    func leap(days: UInt64) throws {
        let scenario = try Scenario(shards: 2)
        let cluster = scenario.cluster
        let today = scenario.day
        for machine in cluster.machines { machine.daysAhead = days }
        cluster.run(milliseconds: 6_000)
        #expect(
            cluster.machines.allSatisfy {
                $0.has(.clockJump)
            })
        #expect(cluster.machines.allSatisfy { $0.engine?.clockJumpSeconds == Int(days) * 86_400 })
        #expect(try scenario.pay(1...20).allSatisfy { $0.1.outcome == .accepted })
        for machine in cluster.machines { machine.daysAhead = 0 }
        cluster.run(milliseconds: 1_000)
        #expect(cluster.machines.allSatisfy { $0.engine?.clockJumpSeconds == 0 })
        #expect(cluster.daysAre { $0 == today...today })
        #expect(try scenario.pay(21...40).allSatisfy { $0.1.outcome == .accepted })
    }

    @Test("a node that leads knows how far its clock is from the others")
    func offset() throws {
        let cluster = try Scenario(shards: 1).cluster
        cluster.run(milliseconds: 200)
        let leaders = [ShardID.directory, ShardID(1)].compactMap { cluster.leader(of: $0) }
        for machine in cluster.machines {
            let offset = try #require(machine.engine).clockOffsetMicros
            #expect((offset != nil) == leaders.contains(machine.node))
            // All nodes have the same clock, but do not look at it at the same moment.
            #expect((offset ?? 0).magnitude < 20_000)
        }
    }

    @Test("the next day is opened early by an operator's command, on every shard, and payments of it are taken")
    func openNext() throws {
        let scenario = try Scenario(shards: 2)
        let cluster = scenario.cluster
        let (today, next) = (scenario.day, scenario.day.next)
        let far = try Self.perform(.calendar(CalendarOverrides(openedThrough: next.next)), in: scenario)
        #expect(far.failures.map(\.error) == [.dayOutOfReach])
        let reply = try Self.perform(.calendar(CalendarOverrides(openedThrough: next)), in: scenario)
        #expect(reply.failures.isEmpty)
        cluster.expect(cluster.daysAre { $0 == today...next })
        var payment = scenario.payment(1, from: 0, to: 1)
        payment.id = TransactionID(
            debtor: payment.id.debtor, instructing: payment.id.instructing, day: next, sequence: 1)
        #expect(scenario.decide(payment)?.outcome == .accepted)
        // It holds over a restart of everything.
        for machine in cluster.machines { cluster.kill(machine.node, power: true) }
        for machine in cluster.machines { cluster.start(machine.node) }
        cluster.expect(cluster.allGroupsAreLed && cluster.daysAre { $0 == today...next })
    }

    /// The new leader would close the day first, and get the command afterwards.
    @Test("a day that operators hold open stays open, also in a shard that had no leader when they requested it")
    func holdWithoutLeader() throws {
        // The directory is on the nodes 1 to 3, and the shard on the others.
        let scenario = try Scenario(nodes: 6, shards: 1)
        let cluster = scenario.cluster
        let placements = cluster.topology.placements
        try #require(Set(placements[0].nodes).isDisjoint(with: placements[1].nodes))
        let today = scenario.day
        for node in placements[1].nodes { cluster.kill(node) }
        let reply = try Self.perform(.calendar(CalendarOverrides(heldFrom: today)), in: scenario)
        #expect(reply.failures.isEmpty)
        cluster.jump(days: 1)
        for node in placements[1].nodes { cluster.start(node) }
        cluster.expect(cluster.allGroupsAreLed && cluster.daysAre { $0 == today...today.next }, within: 10_000)
    }

    /// TCP would send the next packet as long after a partition as the partition lasted.
    @Test("a link on which nothing comes is opened anew")
    func silentLink() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let (one, two) = (NodeID(1), NodeID(2))
        let before = cluster.machine(one).links[two]
        cluster.run(milliseconds: 3_000)
        #expect(cluster.machine(one).links[two] == before, "a link that is well stays")
        cluster.silent = [[one, two]]
        cluster.expect(cluster.machine(one).links[two] != before, within: 1_500)
        cluster.silent = []
        cluster.run(milliseconds: 1_000)
        #expect(cluster.machine(one).engine?.isConnected(to: two) == true)
        #expect(try scenario.pay(1...10).allSatisfy { $0.1.outcome == .accepted })
    }

    @Test("a client whose hello is on its way while the machine sleeps is welcome")
    func sleepDuringHandshake() throws {
        let cluster = try Scenario(shards: 1).cluster
        let machine = cluster.machine(NodeID(1))
        let client = TestClient([.participant(ParticipantID(1))])
        let id = try #require(machine.engine).opened(authority: client.authority, dialled: nil, now: cluster.now)
        machine.clients[id] = client
        client.connection = (machine.node, id)
        cluster.jump(days: 1)
        cluster.run(milliseconds: 5)
        var hello = WireWriter()
        Hello(cluster: cluster.topology.cluster, side: .client, name: "test").encode(request: 0, into: &hello)
        cluster.send(hello.bytes, from: client)
        cluster.run(milliseconds: 2_000)
        #expect(!machine.has(.connectionRefused) && client.frames.map(\.0.type) == [.hello])
    }

    @Test("a command that is impossible changes nothing, and says why")
    func impossibleCommands() throws {
        let scenario = try Scenario(shards: 1)
        let shard = ShardID(1)
        func reply(_ operation: Operation) throws -> OperateReply {
            scenario.operatorClient.frames = []
            scenario.operate(operation, shard: shard)
            let (_, body) = try #require(scenario.operatorClient.frames.first { $0.0.type == .operateReply })
            return try body.withUnsafeBytes { try OperateReply.decode($0) }
        }
        #expect(try reply(.transferLeadership(shard: ShardID(9), to: nil)).result == .unknownShard)
        #expect(try reply(.transferLeadership(shard: shard, to: NodeID(9))).result == .unknownNode)
    }
}
