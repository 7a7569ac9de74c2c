import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogTestKit
import SuanpanWire
import Testing

@Suite("Damage to a follower's last write")
struct LastWriteTests {
    @Test("lets the shard wait for the intact replica, and loses no payment")
    func flippedBit() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        let leader = try #require(cluster.leader(of: shard))
        let others = cluster.machines.filter { $0.node != leader }
        let (follower, absent) = (others[0], others[1])
        cluster.kill(absent.node)
        try cluster.require(cluster.allGroupsAreLed)
        let paid = try scenario.pay(1...1)
        for node in [leader, follower.node] { cluster.kill(node, power: true) }

        // The follower's log ends with the payment's batch, as if the node had crashed right after its sync.
        let anatomy = follower.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.entry(shard, paid[0].1.index)))
        follower.disk.edit(.segment(1)) { bytes in
            for at in batch.offset + batch.length..<bytes.count { bytes[at] = 0 }
        }
        #expect(follower.disk.flip(paid[0].0.id))
        for machine in others { cluster.start(machine.node) }
        cluster.run(milliseconds: 10_000)
        #expect(cluster.leader(of: shard) == nil && follower.has(.damagedRecords))

        cluster.start(leader)
        try cluster.require(cluster.allGroupsAreLed && follower.has(.damageRepaired))
        scenario.expectKnown(paid)
    }
}
