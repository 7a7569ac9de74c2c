import Foundation
import SuanpanClearingModel
import SuanpanWire
import Testing

@Suite("The status of a node")
struct NodeStatusTests {
    private let status = NodeStatus(
        cluster: ClusterID(high: 1, low: 2), replica: ReplicaID(node: NodeID(1), incarnation: Incarnation(1)),
        groups: [
            GroupStatus(
                shard: ShardID(1), part: .leader, leader: NodeID(1), term: Term(3), commit: LogIndex(4),
                applied: LogIndex(4), replicas: [])
        ])

    private func readBack(_ status: NodeStatus) throws -> NodeStatus {
        try JSONDecoder().decode(NodeStatus.self, from: try JSONEncoder().encode(status))
    }

    @Test("reports the node's latencies, and a shard's failover time")
    func speed() throws {
        var quick = status
        quick.shards[0].failoverMs = 41.5
        quick.speed = .init(
            commits: .init(limits: [1, 5], counts: [7, 2, 0]), syncs: .init(limits: [1, 5], counts: [9, 0, 1]),
            queued: 3, links: [.init(peer: 2, roundTripMs: 0.4)])
        #expect(try readBack(quick) == quick)
    }

    @Test("leaves out the times that the node has not measured")
    func unmeasured() throws {
        let text = String(decoding: try JSONEncoder().encode(status), as: UTF8.self)
        #expect(!text.contains("speed") && !text.contains("failoverMs"))
        #expect(try readBack(status) == status)
    }
}
