import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Replicas that move")
struct MoveTests {
    private let shard = ShardID(1)

    @Test("serve payments all the time, and old ids keep their answers", arguments: [1, 3])
    func underPayments(nodes: Int) throws {
        let scenario = try Scenario(nodes: nodes, shards: 2, configure: SortedRunScenario.small)
        let cluster = scenario.cluster
        var decided = try scenario.pay(1...40)
        try scenario.addNodes()
        try scenario.decommission(1)
        for number in UInt64(41)...400 where !scenario.isAtRest {
            let payment = scenario.payment(number, from: 0, to: 1, amount: 1)
            decided.append((payment, try #require(scenario.decide(payment, atMost: 300))))
            cluster.run(milliseconds: 40)
        }
        try scenario.awaitRest(within: 100)
        #expect(decided.allSatisfy { $0.1.outcome == .accepted } && scenario.machine(1).engine?.isDropped == true)
        #expect(scenario.machine(1).engine?.unreadiness == ["it is decommissioned; do: stop it"])
        try scenario.expectKnown(decided, at: UInt32(nodes) + 1)
        cluster.expect(scenario.postedCredits(of: scenario.participants[1]) == Int128(decided.count))
    }

    @Test("take the kept entries along, when all nodes are replaced after the log has lost its beginning")
    func allNodes() throws {
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        let kept = try SnapshotTests.expired(scenario, without: .zero)
        try scenario.addNodes(3)
        try scenario.decommission(1, 2, 3)
        try scenario.awaitRest(within: 40_000)
        for node in UInt32(1)...3 { scenario.cluster.kill(NodeID(node)) }
        for node in UInt32(4)...6 {
            #expect(scenario.machine(node).has(.snapshotApplied))
            try scenario.expectKnown(kept, at: node)
        }
    }

    @Test("do not replace a live voter before they have the old entries")
    func promotion() throws {
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        let cluster = scenario.cluster
        let kept = try SnapshotTests.expired(scenario, without: .zero)
        // Without the older checkpoints, the learner's snapshot lies behind the first kept entry.
        for machine in cluster.machines {
            cluster.kill(machine.node)
            let names = machine.disk.names.filter { if case .checkpoint(shard, _) = $0 { true } else { false } }
            for name in names.dropLast() { machine.disk.delete(name) }
            cluster.start(machine.node)
        }
        try scenario.addNodes()
        let new = scenario.machine(4)
        new.disk.freeBytes = 1 << 30 + 1
        cluster.run(milliseconds: 1_100)
        try scenario.decommission(1)
        try cluster.require(new.engine?.missingEntries.contains { $0.entries > 0 } == true, within: 10_000)
        #expect(!cluster.reaches(cluster.isVoter(new.replica, of: shard), within: 3_000))
        #expect(cluster.isVoter(ReplicaID(1), of: shard) && new.engine?.unreadiness.isEmpty == false)
        new.disk.freeBytes = 1 << 40
        try scenario.awaitRest()
        try scenario.expectKnown(kept, at: 4)
    }

    @Test("do not vote before they keep up")
    func learnerBehind() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        try scenario.addNodes()
        let new = scenario.machine(4)
        var sent: UInt64 = 0
        // 128 KB a second, which is more than the links to the new node carry.
        func pay(seconds: Int) throws {
            for _ in 0..<seconds * 20 {
                let leader = try #require(cluster.leader(of: shard))
                if scenario.client.connection?.node != leader { cluster.connect(scenario.client, to: leader) }
                _ = scenario.submit((1...50).map { scenario.payment(sent + $0, from: 0, to: 1, amount: 1) })
                sent += 50
                cluster.run(milliseconds: 50)
            }
        }
        try pay(seconds: 2)
        cluster.slow(new.node, Pace(bytesPerSecond: 100_000))
        try scenario.decommission(1)
        try pay(seconds: 15)
        #expect(!cluster.isVoter(new.replica, of: shard))
        try scenario.awaitRest(within: 30_000)
        #expect(cluster.isVoter(new.replica, of: shard))
    }

    @Test("get old entries no faster than the copy rate", arguments: [true, false])
    func pace(isSlow: Bool) throws {
        let scenario = try Scenario(nodes: 1, shards: 1) { if isSlow { $0.copyBytesPerSecond = 500 } }
        _ = try scenario.pay(1...80)
        // After a start, no entry is in memory.
        scenario.restart(scenario.machine(1))
        try scenario.addNodes()
        try scenario.decommission(1)
        // An idle node copies four times as fast: 15,000 bytes need more than seven seconds.
        #expect(scenario.cluster.reaches(scenario.isAtRest, within: 6_000) == !isSlow)
        try scenario.awaitRest()
    }

    @Test("arrive although nodes lose power meanwhile", arguments: UInt64(1)...3)
    func crashes(seed: UInt64) throws {
        let scenario = try Scenario(shards: 1, seed: seed, configure: SortedRunScenario.small)
        var random = SeededRandom(seed: seed)
        var decided = try scenario.pay(1...30)
        try scenario.addNodes(2)
        try scenario.decommission(1, 2)
        for number in UInt64(31)...42 {
            scenario.cluster.run(milliseconds: Int(random.below(500)))
            scenario.restart(scenario.machine(1 + UInt32(random.below(5))))
            decided += try scenario.pay(number...number)
        }
        try scenario.awaitRest()
        try scenario.expectKnown(decided, at: 4)
    }

    @Test("leave a dead node, which returns as an empty spare")
    func deadNode() throws {
        let scenario = try Scenario(shards: 1, configure: SortedRunScenario.small)
        let (cluster, dead) = (scenario.cluster, scenario.machine(1))
        let decided = try scenario.pay(1...40)
        try scenario.addNodes()
        try scenario.perform(.deadAfter(seconds: 3))
        cluster.kill(dead.node)
        #expect(!cluster.reaches(scenario.machine(4).engine?.inspectedGroups != 0, within: 2_500))
        try cluster.require(cluster.census?.map.shards(of: dead.node).isEmpty == true, within: 10_000)
        try scenario.awaitRest()
        try scenario.expectKnown(decided, at: 4)
        #expect(dead.disk.hasCheckpoints)
        cluster.start(dead.node)
        try scenario.awaitRest()
        cluster.expect(!dead.disk.hasCheckpoints && dead.disk.runs.isEmpty && dead.engine?.unreadiness == [])
    }

    @Test("stay on a node that only the directory's leader cannot reach")
    func halfReachable() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        try scenario.addNodes(2)
        try scenario.perform(.deadAfter(seconds: 1))
        try #require(cluster.leader(of: .directory) == NodeID(1))
        cluster.partitions = [[NodeID(1), NodeID(2)]]
        #expect(!cluster.reaches(cluster.machines.contains { $0.has(.mapPlanned) }, within: 4_000))
    }

    @Test("spread over new nodes in a rebalance")
    func rebalance() throws {
        let scenario = try Scenario(shards: 3)
        let decided = try scenario.pay(1...5)
        try scenario.perform(.add([scenario.cluster.addMachine()], rebalance: true))
        try scenario.awaitRest()
        #expect([1, 4].allSatisfy { (1...3).contains(scenario.machine($0).engine?.inspectedGroups ?? 0) })
        scenario.expectKnown(decided)
    }
}
