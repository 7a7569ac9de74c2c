import ClearingModel
import Engine
import TestKit
import Testing
import Wire

@Suite("Credits between shards that begin again")
struct CreditRestartTests {
    /// Repeats the command until a leader takes it. A new leader is not ready at once.
    private func perform(
        from source: ShardID, to destination: ShardID, ticket: UInt64? = nil, _ scenario: Scenario
    ) throws -> OperateReply {
        var reply: OperateReply?
        for _ in 0..<100 where reply == nil {
            scenario.operatorClient.frames = []
            scenario.operate(.restartCredits(source: source, destination: destination, ticket: ticket), shard: source)
            reply = scenario.operatorClient.reply(to: 77)
            if reply == nil { scenario.cluster.run(milliseconds: 10) }
        }
        return try #require(reply)
    }

    @Test("change no position if nothing was lost, however often it is requested")
    func healthy() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        for restart in UInt32(1)...3 {
            let reply = try perform(from: source, to: destination, scenario)
            #expect(reply.result == .started)
            let payment = scenario.payment(UInt64(restart), from: 0, to: creditor)
            #expect(scenario.decide(payment)?.outcome == .accepted)
            let first = BatchNumber.start(of: restart).next
            cluster.expect(cluster.confirmedBatches(from: source, to: destination) > first.rawValue)
            cluster.expect(cluster.windowsAre { $0.halted.isEmpty })
            #expect(scenario.postedCredits(of: scenario.participants[creditor]) == Int128(restart) * 100)
        }
        #expect(cluster.machines.allSatisfy { !$0.has(.creditsCorrected) && !$0.has(.creditsHalted) })
    }

    @Test("are refused between shards that do not pay each other")
    func impossibleCommands() throws {
        let scenario = try Scenario()
        for (source, destination) in [(1, 1), (1, 0), (0, 1), (1, 77)] as [(UInt16, UInt16)] {
            let reply = try perform(from: ShardID(source), to: ShardID(destination), scenario)
            #expect(reply.result == .unknownShard && reply.message.contains("no credits go"), "\(reply)")
        }
    }

    @Test("are shown from the request on, and wait for a second at most, however often they are requested")
    func deadDestination() throws {
        // Each group has three nodes of its own.
        let scenario = try Scenario(EngineCluster(.sample(nodes: 9, shards: 2)))
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let nodes = try #require(cluster.topology.placement(of: destination)).nodes
        for node in nodes { cluster.kill(node) }
        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.outcome == .accepted)
        cluster.run(milliseconds: 50)
        for _ in 0..<2 {
            #expect(try perform(from: source, to: destination, scenario).result == .started)
            #expect(!stopped(source, in: cluster).isEmpty)
            cluster.run(milliseconds: 600)
        }
        #expect(cluster.confirmedBatches(from: source, to: destination) == BatchNumber.start(of: 1).rawValue)
    }

    @Test("are done only when they are committed, whenever the leader dies", arguments: [nil, 500, 1_500])
    func repeatedUntilDone(leaderDiesAfter milliseconds: UInt64?) throws {
        // Each group has three nodes of its own. The destination confirms nothing, so the restart waits for a second.
        let scenario = try Scenario(EngineCluster(.sample(nodes: 9, shards: 2)))
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        for node in try #require(cluster.topology.placement(of: destination)).nodes { cluster.kill(node) }
        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.outcome == .accepted)
        cluster.run(milliseconds: 50)
        func sendRequest() throws -> OperateReply.Result {
            try perform(from: source, to: destination, ticket: 7, scenario).result
        }
        #expect(try sendRequest() == .started)
        if let milliseconds {
            cluster.run(milliseconds: .init(milliseconds))
            cluster.kill(try #require(cluster.leader(of: source)))
            try cluster.require(cluster.leader(of: source) != nil)
        }
        for _ in 0..<30 where try sendRequest() != .done { cluster.run(milliseconds: 100) }
        #expect(try sendRequest() == .done)
        // Each leader restarts the credits once at most, however often it gets the command.
        let restarts: UInt32 = milliseconds == 1_500 ? 2 : 1
        #expect(cluster.confirmedBatches(from: source, to: destination) == BatchNumber.start(of: restarts).rawValue)
    }

    @Test("are not done while their entry is on its way to the disks")
    func notDoneBeforeTheCommit() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let (source, destination, _) = try scenario.crossing()
        for machine in cluster.machines { machine.holdsDisk = true }
        // Nothing is unconfirmed, so the restart goes into an entry at once.
        for _ in 0..<3 {
            #expect(try perform(from: source, to: destination, ticket: 7, scenario).result == .started)
            cluster.run(milliseconds: 50)
        }
        for machine in cluster.machines {
            machine.holdsDisk = false
            cluster.releaseDisk(machine)
        }
        cluster.run(milliseconds: 50)
        #expect(try perform(from: source, to: destination, ticket: 7, scenario).result == .done)
    }

    @Test("leave all credits in their windows, also if an entry is in flight that closes a batch")
    func windows() throws {
        // Each group has three nodes of its own. One shard is dead, so window 1 does not close.
        let scenario = try Scenario(EngineCluster(.sample(nodes: 12, shards: 3)))
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let dead = try #require(
            cluster.topology.placements.first {
                !$0.shard.isDirectory && $0.shard != source && $0.shard != destination
            })
        for node in dead.nodes { cluster.kill(node) }
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        cluster.expect(cluster.windowsAre { $0.open == 2 && $0.closed == 0 })
        cluster.run(milliseconds: 500)

        // The command comes while the first payment is on its way to the disks. The second payment is in the next
        // entry.
        let machines = try #require(cluster.topology.placement(of: source)).nodes.map { cluster.machine($0) }
        cluster.connect(scenario.client, to: try #require(cluster.leader(of: source)))
        for machine in machines { machine.holdsDisk = true }
        scenario.submit(scenario.payment(1, from: 0, to: creditor))
        cluster.settle()
        let first = machines.map(\.heldOperations)
        for machine in machines { machine.heldOperations = [] }
        scenario.operate(.restartCredits(source: source, destination: destination), shard: source)
        scenario.submit(scenario.payment(2, from: 0, to: creditor))
        cluster.run(milliseconds: 10)
        // The destination gets the first payment before the next entry is committed.
        for (machine, operations) in zip(machines, first) {
            let later = machine.heldOperations
            machine.heldOperations = operations
            cluster.releaseDisk(machine)
            machine.heldOperations = later + machine.heldOperations
        }
        cluster.run(milliseconds: 100)
        for machine in machines {
            machine.holdsDisk = false
            cluster.releaseDisk(machine)
        }
        cluster.expect(cluster.confirmedBatches(from: source, to: destination) > BatchNumber.start(of: 1).rawValue)
        cluster.expect(scenario.postedCredits(of: scenario.participants[creditor]) == 200)

        for node in dead.nodes { cluster.start(node) }
        cluster.expect(cluster.windowsAre { $0.closed == 1 }, within: 10_000)
        #expect(scenario.report(of: destination, WindowID(1))?.rows.isEmpty == true)
    }

    /// The disks of a shard forget what happens in `body`, and none of its nodes knows of it any more.
    private func forget(_ shard: ShardID, in scenario: Scenario, _ body: () throws -> Void) throws {
        let cluster = scenario.cluster
        let nodes = try #require(cluster.topology.placement(of: shard)).nodes
        for node in nodes { cluster.kill(node) }
        let disks = nodes.map { cluster.machine($0).disk.copy() }
        for node in nodes { cluster.start(node) }
        try cluster.require(cluster.leader(of: shard) != nil)
        try body()
        // The other nodes hear of later terms than the next leader will have.
        for node in nodes {
            scenario.operate(.transferLeadership(shard: shard, to: node), shard: shard)
            try cluster.require(cluster.leader(of: shard) == node)
        }
        for node in nodes { cluster.kill(node) }
        for (node, disk) in zip(nodes, disks) {
            cluster.machine(node).disk = disk
            cluster.start(node)
        }
        try cluster.require(cluster.leader(of: shard) != nil)
    }

    /// What the leader of a shard says of credits that have stopped.
    private func stopped(_ shard: ShardID, in cluster: EngineCluster) -> [NodeStatus.StoppedCredits] {
        guard let leader = cluster.leader(of: shard) else { return [] }
        return cluster.machine(leader).engine?.windowStatus(of: shard)?.halted ?? []
    }

    @Test("are missed when one of the two shards has lost entries, and correct the creditor", arguments: [false, true])
    func loss(ofSource: Bool) throws {
        // Each group has three nodes of its own.
        let scenario = try Scenario(EngineCluster(.sample(nodes: 9, shards: 2)))
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let participant = scenario.participants[creditor]
        func pay(_ numbers: ClosedRange<UInt64>) {
            for number in numbers {
                #expect(scenario.decide(scenario.payment(number, from: 0, to: creditor))?.outcome == .accepted)
            }
            cluster.expect(scenario.postedCredits(of: participant) == Int128(numbers.upperBound) * 100)
            cluster.run(milliseconds: 500)
        }
        pay(1...5)
        let victim = ofSource ? source : destination
        try forget(victim, in: scenario) {
            // If the source forgets this restart, it hears of it from the destination.
            let reply = try perform(from: source, to: destination, scenario)
            #expect(reply.result == .started)
            pay(6...10)
        }
        // The next batch shows the loss: either the source cannot have closed it, or the destination lacks others.
        #expect(scenario.decide(scenario.payment(11, from: 0, to: creditor))?.outcome == .accepted)
        cluster.expect(!stopped(victim, in: cluster).isEmpty, within: 10_000)
        let reported = try #require(stopped(victim, in: cluster).first)
        #expect(reported.source == source.rawValue && reported.destination == destination.rawValue, "\(reported)")
        cluster.expect(cluster.machines.contains { $0.has(.creditsHalted) }, within: 3_000)

        #expect(try perform(from: source, to: destination, scenario).result == .started)
        let payments = ofSource ? 6 : 11
        cluster.expect(scenario.postedCredits(of: participant) == Int128(payments) * 100)
        cluster.expect(cluster.windowsAre { $0.halted.isEmpty })
        let corrections = cluster.machines.flatMap(\.log).filter { $0.kind == .creditsCorrected }
        #expect(corrections.count == 1)
        let values = corrections.first?.details.map { $0.value }
        // Payment 11 is not confirmed, so it comes separately.
        #expect(values == ["\(source)", "1", ofSource ? "0" : "500", ofSource ? "500" : "0"])
        // Windows close again, with nothing left over.
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        cluster.expect(cluster.windowsAre { $0.closed == 1 })
        let rows = try [source, destination].flatMap { try #require(scenario.report(of: $0, WindowID(1))).rows }
        #expect(rows.reduce(Int128(0)) { $0 + $1.net } == 0)
    }
}
