import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanTestKit
import SuanpanWire
import Testing

/// The directory is on nodes 1 to 3, and the only shard on nodes 4 to 6.
struct RulesTests {
    private let scenario: Scenario
    private var cluster: EngineCluster { scenario.cluster }
    private let directory = (1...3).map { NodeID($0) }
    private let shard = (4...6).map { NodeID($0) }

    init() throws {
        var topology = ClusterTopology.sample(nodes: 6, shards: 1)
        (topology.placements[0].nodes, topology.placements[1].nodes) = (directory, shard)
        scenario = try Scenario(EngineCluster(topology))
    }

    private func separate() { cluster.partitions = Set(directory.flatMap { one in shard.map { [one, $0] } }) }

    private func pay(within milliseconds: Int) -> Outcome? {
        scenario.decide(scenario.payment(1, from: 0, to: 1), atMost: milliseconds)?.outcome
    }

    @Test func aShardThatWasDownPaysNothingForASuspendedBank() throws {
        for node in shard { cluster.kill(node) }
        scenario.change([.participant(bank(1, status: .suspended))])
        // The shard has its leader a second before its nodes reach those of the directory.
        separate()
        for node in shard { cluster.start(node) }
        try cluster.require(cluster.allGroupsAreLed)
        #expect(pay(within: 1_000) == nil)
        cluster.partitions = []
        #expect(pay(within: 500).map { $0 != .accepted } == true)
    }

    @Test func aShardThatWasDownWaitsForASlowDirectory() throws {
        for node in shard { cluster.kill(node) }
        scenario.change([.participant(bank(1, status: .suspended))])
        for node in directory { cluster.slow(node, to: shard, Pace(milliseconds: 2_000)) }
        for node in shard { cluster.start(node) }
        try cluster.require(cluster.leader(of: ShardID(1)) != nil)
        #expect(pay(within: 30_000).map { $0 != .accepted } == true)
    }

    @Test func aDirectoryThatIsDownStopsItForTwoSecondsAtMost() throws {
        for node in shard + directory { cluster.kill(node) }
        for node in shard { cluster.start(node) }
        try cluster.require(cluster.leader(of: ShardID(1)) != nil)
        #expect(pay(within: 2_000) == .accepted && cluster.blockers == [.rulesUnconfirmed])
        for node in directory { cluster.start(node) }
        cluster.expect(cluster.blockers.isEmpty)
    }

    @Test func anOrdinaryFailoverDoesNotWaitForTheDirectory() throws {
        for node in directory { cluster.kill(node) }
        cluster.run(milliseconds: 3_000)
        cluster.kill(try #require(cluster.leader(of: ShardID(1))))
        #expect(pay(within: 50) == .accepted)
    }

    @Test func afterARecoveryPaymentsWaitForTheDirectoryOrAnOperator() throws {
        separate()
        #expect(scenario.recover(isForced: true) != .done(nil))
        #expect(pay(within: 5_000) == nil && cluster.blockers.contains(.rulesAwaited))
        scenario.reopenShards()
        cluster.run(milliseconds: 3_000)
        cluster.kill(try #require(cluster.leader(of: ShardID(1))))
        #expect(pay(within: 100) == .accepted)
    }
}
