import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanLedger
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

struct ComparisonTests {
    private let shard = ShardID(1)
    private let one = NodeID(1)
    private let two = NodeID(2)
    private let three = NodeID(3)

    /// Nodes 1 and 2 acknowledge payments while node 3 is away. Node 2 gets an old image, and goes on with node 3.
    /// Node 1 is still down. Returns the first entry with a payment that only it has.
    ///
    /// - Parameter elections: on the side of node 1. With one, both sides use the same term.
    private func fork(_ scenario: Scenario, elections: Int, lost: UInt64, later: UInt64) throws -> UInt64 {
        let cluster = scenario.cluster
        _ = try scenario.pay(1...10)
        cluster.run(milliseconds: 2_000)
        let image = cluster.machine(two).disk.copy()
        cluster.kill(three)
        for _ in 0..<elections {
            for node in [one, two] { cluster.kill(node) }
            for node in [one, two] { cluster.start(node) }
            try cluster.require(cluster.allGroupsAreLed)
        }
        let first = try scenario.pay(101...100 + lost)[0].1.index
        cluster.run(milliseconds: 2_000)
        for node in [one, two] { cluster.kill(node, power: true) }
        cluster.machine(two).disk = image
        for node in [two, three] { cluster.start(node) }
        _ = try scenario.pay(1_001...1_000 + later)
        return first
    }

    private func isHalted(_ node: NodeID, _ cluster: EngineCluster) -> Bool {
        cluster.machine(node).engine?.inspectGroup(1).raft.isHalted == true
    }

    @Test(arguments: [0, 1, 3], [(60, 5), (5, 60), (5, 5)] as [(UInt64, UInt64)])
    func aForkHaltsTheOneAndNotTheQuorum(elections: Int, payments: (lost: UInt64, later: UInt64)) throws {
        let scenario = try Scenario(shards: 1) { $0.logOptions.segmentBytes = 128 << 10 }
        let cluster = scenario.cluster
        let first = try fork(scenario, elections: elections, lost: payments.lost, later: payments.later)
        cluster.start(one)
        let end = cluster.machine(one).engine?.inspectGroup(1).raft.lastIndex
        try cluster.require(cluster.running.allSatisfy { $0.engine!.map.forks.contains { $0.shard == shard } })
        let fork = try #require(cluster.machine(two).engine?.forks.first { $0.shard == shard })
        #expect(
            fork.replica.node == one && fork.index.rawValue <= first && fork.certain == Ordinal(10), "\(fork) \(first)")
        #expect(try scenario.pay(2_001...2_080).allSatisfy { $0.1.outcome == .accepted })

        // The quorum remembers it without the halted node, and the halted node without the quorum.
        for node in [one, two, three] { cluster.kill(node, power: true) }
        cluster.start(one)
        #expect(isHalted(one, cluster) && cluster.machine(one).engine?.inspectGroup(1).raft.lastIndex == end)
        cluster.kill(one)
        for node in [two, three] { cluster.start(node) }
        cluster.expect(cluster.blockers.contains(.forked))
        #expect(scenario.report(of: shard, .zero)?.hasFork == true)

        cluster.start(one)
        guard case .done(let plan?) = scenario.recover() else { throw Failure() }
        #expect(plan.forks[fork]??.index == end && plan.map.losses.first { $0.shard == shard }?.certain == Ordinal(10))
        cluster.kill(one)
        cluster.start(one)
        cluster.run(milliseconds: 3_000)
        #expect(scenario.report(of: shard, .zero)?.hasFork == false && !cluster.blockers.contains(.forked))
        #expect(isHalted(one, cluster) && cluster.machine(one).engine?.inspectGroup(1).raft.lastIndex == end)
        #expect(scenario.query(scenario.payment(2_080, from: 0, to: 1).id)?.outcome == .accepted)
        #expect(cluster.machines.allSatisfy { $0.fatal == nil })
    }

    @Test func oneLogAgainstOneWaitsForTheThird() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try fork(scenario, elections: 1, lost: 20, later: 5)
        cluster.kill(three)
        cluster.start(one)
        cluster.run(milliseconds: 8_000)
        #expect(cluster.leader(of: shard) == nil && !isHalted(one, cluster) && !isHalted(two, cluster))
        #expect(cluster.machine(two).engine?.notVoting(shard)?.why.hasPrefix("it contradicts node 1") == true)
        cluster.start(three)
        cluster.expect(isHalted(one, cluster) && cluster.allGroupsAreLed)
        #expect(scenario.query(scenario.payment(1_005, from: 0, to: 1).id)?.outcome == .accepted)
    }

    /// Node 2 has room for fewer reservations than the others, so it decides some payments differently.
    @Test(arguments: [false, true])
    func anotherStateIsRebuiltOnceAQuorumOutvotesIt(isThirdAway: Bool) throws {
        let scenario = try Scenario(shards: 1) { if $0.replica.node == NodeID(2) { $0.ledgerOptions.reservations = 8 } }
        let cluster = scenario.cluster
        let paid = try scenario.pay(1...10)
        func diverge(_ numbers: ClosedRange<UInt64>) throws {
            cluster.connect(scenario.client, to: try #require(cluster.leader(of: shard)))
            let payments = numbers.map { number in
                var payment = scenario.payment(number, from: 0, to: 1)
                (payment.authorisedBy, payment.timeoutOrReason) = (.debtor, 600)
                return payment
            }
            _ = scenario.submit(payments)
        }
        if isThirdAway { cluster.kill(three) }
        _ = try scenario.pay(11...11)
        try diverge(21...25)
        if isThirdAway {
            cluster.run(milliseconds: 8_000)
            #expect(cluster.leader(of: shard) == nil && cluster.leader(of: .directory) != nil)
            #expect(cluster.running.count == 2 && !cluster.machines.contains { $0.has(.replicaRebuilt) })
            cluster.start(three)
        }
        try cluster.require(cluster.machine(two).has(.stateRestored) && cluster.isLevel, within: 10_000)
        #expect(cluster.hashesAgree && cluster.machines.count { $0.has(.replicaRebuilt) } == 1)
        #expect(!cluster.blockers.contains(.forked))
        try diverge(31...32)
        cluster.expect(isHalted(two, cluster))
        scenario.expectKnown(paid)
    }

    @Test func aStateThatOnlyACheckpointShowsIsOutvotedToo() throws {
        let scenario = try Scenario(shards: 1) {
            $0.ledgerOptions.checkpointIntervalBytes = 4 << 10
            if $0.replica.node == NodeID(2) { $0.ledgerOptions.fingerprintMask = .max >> 1 }
        }
        #expect(try scenario.pay(1...100).allSatisfy { $0.1.outcome == .accepted })
        scenario.cluster.expect(scenario.cluster.machine(two).has(.replicaRebuilt))
        #expect(scenario.cluster.running.count == 3)
        #expect(try scenario.pay(101...101)[0].1.outcome == .accepted)
    }

    private struct Failure: Error {}
}
