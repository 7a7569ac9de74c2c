import SuanpanAudit
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanTestKit
import Testing

/// Clusters whose replicas move. Nodes 1 to 3 have them at first.
struct MoveTests {
    private let cluster = AuditedCluster(nodes: 6, shards: 2, seed: 51, rounds: 3, voters: 3)

    private var nextMap: ClusterMap {
        var map = cluster.directoryLedger.map ?? ClusterMap(cluster.topology, bootstrapID: 5)
        map.number += 1
        map.topology.placements[1].nodes = cluster.awake.map { cluster.nodes[$0].log.me.node }
        map.topology.distances = [CityDistance(from: "city1", to: "city2", milliseconds: 9)]
        map.leaving = [NodeID(1)]
        return map
    }

    private func commit(_ map: ClusterMap) { cluster.commitDirectory { $0.add(map) } }

    private func expectValid(replicas: Int, without: [Int] = [], sourceLocation: SourceLocation = #_sourceLocation) {
        cluster.round()
        cluster.hint()
        let report = cluster.expect(.valid, without: without, sourceLocation: sourceLocation)
        #expect(report.shards.allSatisfy { $0.replicas == replicas }, "\(report.text)", sourceLocation: sourceLocation)
        #expect(report.acknowledged == UInt64(cluster.journal.count), sourceLocation: sourceLocation)
    }

    @Test func replicasAreFoundWhereverTheyAre() {
        expectValid(replicas: 3)
        commit(nextMap)
        cluster.move(from: 0, to: 3)
        expectValid(replicas: 4)
        cluster.remove(0)
        expectValid(replicas: 3)
        cluster.move(from: 1, to: 4)
        cluster.remove(1)
        // The topology does not even have to name them.
        cluster.topology.nodes.removeLast(3)
        expectValid(replicas: 3, without: [0, 1])
        cluster.move(from: 3, to: 0)
        cluster.remove(3)
        expectValid(replicas: 3)
    }

    @Test func theEntriesOfRemovedReplicasAreNoEvidence() {
        commit(nextMap)
        for at in 0..<3 {
            cluster.move(from: at, to: at + 3)
            cluster.remove(at)
        }
        cluster.journal = []
        commit(nextMap)
        expectValid(replicas: 3)
        #expect(cluster.audit().text.contains("the replay starts from"))
        let old = cluster.expect(.unknown, without: [3, 4, 5])
        #expect(old.unchecked.contains("shard 1: no node's log could be read"), "\(old.text)")
    }

    @Test func aDeadMemberMayKeepAStrayEntry() {
        cluster.hint()
        cluster.stray(on: 0, ShardID(1))
        cluster.term = Term(2)
        cluster.isHeldBack = { node, _ in node == 0 }
        cluster.move(from: 0, to: 3)
        expectValid(replicas: 4)
    }

    @Test func aPromotionThatIsNotCommittedRaisesNoQuorum() {
        cluster.setMembers(voters: [0, 1, 2], learners: [3])
        for shard in 0...2 { cluster.snapshot(shard, to: 3) }
        cluster.round(to: [0, 1])
        cluster.hint([0, 1])
        cluster.setMembers(voters: [0, 1, 2, 3], to: [0])
        cluster.expect(.valid)
    }

    @Test func aShardHasUpToEightMembers() {
        let large = AuditedCluster(nodes: 8, shards: 1, rounds: 1, voters: 7)
        large.move(from: 0, to: 7)
        large.round()
        large.expect(.valid)
    }

    @Test func aMapKeepsWhatIsFixed() {
        commit(nextMap)
        var old = nextMap
        old.number = 2
        commit(old)
        cluster.expect(.valid)
        var other = nextMap
        other.firstPlacements[1].nodes.reverse()
        commit(other)
        #expect(cluster.expect(.invalid).problems.contains { $0.hasSuffix("map 3 has changed what must never change") })
    }

    @Test func theFileMapNeedsOneIntactHalf() {
        let disk = cluster.nodes[0].disk
        disk.put(.map, MapFile(nextMap).encoded)
        disk.flip(.map, at: 30)
        #expect(!cluster.expect(.valid).text.contains("map is damaged"))
        disk.flip(.map, at: disk.bytes(.map).count / 2 + 30)
        #expect(cluster.expect(.valid).text.contains("node-1/map is damaged"))
    }
}
