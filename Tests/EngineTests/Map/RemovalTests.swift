import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A removed replica")
struct RemovalTests {
    private let shard = ShardID(1)

    @Test("frees its state, and keeps term and vote, also over a restart")
    func promises() throws {
        let runs = try SortedRunScenario()
        let (scenario, cluster, old) = (runs.scenario, runs.cluster, runs.scenario.machine(3))
        _ = try runs.payLongAgo()
        try scenario.addNodes(3)
        // It votes for itself, and stays the leader until it hands over.
        try runs.makeLeader(NodeID(2))
        try runs.makeLeader(old.node)
        #expect(old.disk.hasCheckpoints && !old.disk.runs.isEmpty)
        try scenario.decommission(3)
        try cluster.require(!cluster.isVoter(old.replica, of: shard) && cluster.allGroupsAreLed)
        let before = try scenario.log(of: old)
        try scenario.awaitRest()
        for _ in 0..<2 {
            cluster.run(milliseconds: 1_100)
            #expect(old.engine?.inspectedGroups == 0 && !old.disk.hasCheckpoints && old.disk.runs.isEmpty)
            for (now, then) in zip(try scenario.log(of: old).map(\.raft), before.map(\.raft)) {
                #expect(now.lastIndex == now.snapshotIndex && now.lastIndex >= then.hardState.commit)
                #expect(now.hardState.term == then.hardState.term && now.hardState.vote == then.hardState.vote)
                #expect(now.hardState.vote != nil && !now.membership.contains(old.replica))
            }
            scenario.restart(old)
        }
        #expect(!old.has(.stateLost))
    }

    @Test("deletes at its next start what a crash has left")
    func crash() throws {
        let runs = try SortedRunScenario()
        let (scenario, old) = (runs.scenario, runs.scenario.machine(1))
        _ = try runs.payLongAgo()
        try scenario.addNodes()
        old.delaysDisk = {
            if case .remove(.checkpoint) = $0 { true } else if case .remove(.run) = $0 { true } else { false }
        }
        try scenario.decommission(1)
        try scenario.awaitRest()
        #expect(old.disk.hasCheckpoints && !old.disk.runs.isEmpty)
        old.delaysDisk = { _ in false }
        scenario.restart(old)
        runs.cluster.expect(old.engine?.inspectedGroups == 0 && !old.disk.hasCheckpoints && old.disk.runs.isEmpty)
    }

    @Test("goes on when it is added again", arguments: [false, true], [false, true])
    func returns(expires: Bool, restarts: Bool) throws {
        let scenario = try Scenario(shards: 1) {
            SortedRunScenario.small(&$0)
            if expires { SnapshotTests.small(&$0) }
        }
        let old = scenario.machine(1)
        var kept = try scenario.pay(501...540)
        try scenario.addNodes()
        try scenario.decommission(1)
        try scenario.awaitRest()
        if expires {
            kept = try SnapshotTests.expired(scenario, without: old.node)
        } else {
            kept += try scenario.pay(541...560)
        }
        if restarts { scenario.restart(old) }
        try scenario.add([.sample(1)])
        try scenario.decommission(4)
        try scenario.awaitRest()
        #expect(old.replica == ReplicaID(1) && !old.has(.stateLost))
        try scenario.expectKnown(kept, at: 1)
        scenario.restart(old)
        try scenario.awaitRest()
        scenario.cluster.expect(old.engine?.unreadiness == [])
        try scenario.expectKnown(kept, at: 1)
    }

    @Test("is recovering if its disk is an old image, because it may have been a voter since")
    func oldImage() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, old) = (scenario.cluster, scenario.machine(1))
        try scenario.perform(.add([cluster.addMachine()], rebalance: true))
        try scenario.awaitRest()
        // The node keeps one of its two replicas, so its log goes on growing.
        let kept = try #require(cluster.census?.map).shards(of: old.node)
        try #require(kept.count == 1)
        let image = old.disk.copy()
        let decided = try scenario.pay(1...3)
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        cluster.run(milliseconds: 500)
        cluster.kill(old.node)
        old.disk = image
        cluster.start(old.node)
        try cluster.require(old.has(.oldImage))
        cluster.run(milliseconds: 1_100)
        try scenario.awaitRest()
        let removed = try #require(scenario.log(of: old).first { !kept.contains($0.shard) })
        #expect(removed.raft.hardState.isRecovering && old.engine?.inspectedGroups == 1)

        // It recovers when the map wants it again.
        try scenario.decommission(4)
        try scenario.awaitRest()
        cluster.expect(cluster.isVoter(old.replica, of: removed.shard))
        try scenario.expectKnown(decided, at: 1)
    }

    @Test("holds back no segment of a node that has other replicas")
    func segments() throws {
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        _ = try scenario.pay(501...510)
        try scenario.perform(.add([scenario.cluster.addMachine()], rebalance: true))
        try scenario.awaitRest()
        let map = try #require(scenario.cluster.census?.map)
        try #require(map.shards(of: NodeID(1)).count == 1)
        _ = try SnapshotTests.expired(scenario, without: .zero, among: map.wanted(shard))
    }

    @Test("sends its subscribers away, and names the leader")
    func clients() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        try scenario.addNodes()
        let subscriber = TestClient([.regulator("test")])
        cluster.connect(subscriber, to: NodeID(1))
        var writer = WireWriter()
        Subscribe(shard: shard, cluster: cluster.topology.cluster).encode(request: 1, into: &writer)
        cluster.send(writer.bytes, from: subscriber)
        try scenario.decommission(1)
        try cluster.require(scenario.machine(1).log.contains { $0.kind == .replicaRemoved && $0.shard == shard })
        #expect(subscriber.refusals[1]?.code == .unavailable)
        cluster.connect(scenario.client, to: NodeID(1))
        let request = scenario.submit(scenario.payment(1, from: 0, to: 1))
        cluster.run(milliseconds: 60)
        let refusal = try #require(scenario.client.refusals[request])
        #expect(refusal.code == .notLeader && refusal.leader == cluster.leader(of: shard), "\(refusal)")
    }
}
