import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import Testing

@Suite("A node is ready")
struct ReadinessTests {
    private let shard = ShardID(1)

    private func reasons(_ node: NodeID, _ cluster: EngineCluster) -> [String] {
        cluster.machine(node).engine?.unreadiness ?? ["dead"]
    }

    @Test("in a new cluster, and stays so during an election", arguments: [1, 3])
    func newCluster(nodes: Int) throws {
        let cluster = EngineCluster(.sample(nodes: nodes, shards: 2))
        #expect(cluster.machines.allSatisfy { !reasons($0.node, cluster).isEmpty })
        try cluster.require(cluster.machines.allSatisfy { reasons($0.node, cluster).isEmpty })
        if nodes > 1 { cluster.kill(try #require(cluster.leader(of: shard))) }
        let isUnready = cluster.reaches(cluster.running.contains { !reasons($0.node, cluster).isEmpty }, within: 6_000)
        #expect(!isUnready)
    }

    @Test("only when it has heard a leader in this process, and has caught up")
    func afterRestart() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let node = try SnapshotTests.follower(cluster)
        cluster.kill(node)
        let last = try #require(try scenario.pay(1...200).last).1.index
        cluster.partitions = Set(cluster.running.map { [$0.node, node].sorted() })
        cluster.start(node)
        cluster.run(milliseconds: 1_000)
        #expect(reasons(node, cluster) == ["directory", "shard 1"].map { "\($0): it has no leader yet; do: wait" })

        // Without its disk it confirms nothing, so the leader does not send all entries.
        cluster.machine(node).holdsDisk = true
        cluster.partitions = []
        cluster.run(milliseconds: 400)
        #expect(reasons(node, cluster).contains("shard 1: it is catching up; do: wait"))
        cluster.machine(node).holdsDisk = false
        try cluster.require(reasons(node, cluster).isEmpty)
        let status = try #require(cluster.machine(node).engine?.groupStatuses().last)
        #expect(status.applied.rawValue >= last)
    }

    @Test("only when it has met every running node of its shards, but does not wait for a dead one")
    func unmetNode() throws {
        let cluster = try Scenario(shards: 1).cluster
        let node = try SnapshotTests.follower(cluster)
        cluster.kill(node)
        try cluster.require(cluster.running.count == 2)
        let leader = try #require(cluster.leader(of: shard))
        let other = try #require(cluster.running.first { $0.node != leader }).node
        cluster.partitions = [[node, other].sorted()]
        cluster.start(node)
        cluster.run(milliseconds: 1_000)
        #expect(reasons(node, cluster).contains { $0.hasPrefix("node \(other) runs, but is not connected") })
        cluster.kill(other)
        cluster.expect(reasons(node, cluster).isEmpty)
    }
}

@Suite("A replica that is cut off")
struct CutOffReplicaTests {
    @Test("is not in sync within a second, and not ready after an election's time")
    func cutOff() throws {
        let cluster = try Scenario(shards: 1).cluster
        let follower = try SnapshotTests.follower(cluster)
        let engine = try #require(cluster.machine(follower).engine)
        cluster.expect(engine.isInSync(ShardID(1)) && engine.unreadiness.isEmpty)
        cluster.separate([follower])
        cluster.expect(!engine.isInSync(ShardID(1)), within: 1_000)
        cluster.expect(!engine.unreadiness.isEmpty, within: 6_000)
    }
}
