import SuanpanClearingModel
import SuanpanEngine
import SuanpanMeters
import SuanpanNode
import SuanpanText
import SuanpanWire
import Testing

struct StatusTests {
    @Test func theStatusPageIsReadBack() throws {
        let replica = ReplicaID(node: NodeID(2), incarnation: Incarnation(1))
        let day = BusinessDay(20_000)
        let groups: [GroupStatus] = [
            GroupStatus(
                shard: ShardID(1), part: .candidate, leader: nil, term: Term(3), commit: LogIndex(4),
                applied: LogIndex(4), openDays: day...day.next,
                replicas: [ReplicaStatus(replica: replica, part: .voter, match: LogIndex(5))]),
            GroupStatus(
                shard: ShardID(2), part: .none, leader: NodeID(1), term: Term(1), commit: .zero, applied: .zero,
                replicas: []),
        ]
        var status = NodeStatus(cluster: ClusterID(high: 1, low: 2), replica: replica, groups: groups)
        status.shards[0].notVoting = .init("its disk is full", do: "free space on node 2")
        status.shards[0].windows = .init(
            WindowState(open: WindowID(5), settled: WindowID(1)), closed: WindowID(3), waitsFor: [ShardID(2)],
            halted: [.init(from: ShardID(2), to: ShardID(1), why: "from batch 7 on (mismatch)")])
        let text = JSON.text(status)
        #expect(try JSON.decode(NodeStatus.self, from: text.utf8) == status)
        #expect(text.contains(#""leader":null"#) && text.contains(#""openDays":["20241004","20241005"]"#))
        #expect(text.contains(#""waitsFor":[2]"#) && text.contains(#""closed":3"#))
        #expect(text.contains(#""role":"candidate""#) && !text.contains(#""id":2"#) && !text.contains("links"))
    }

    @Test func theTimesHaveTheClassesOfTheMetrics() {
        var histogram = DurationHistogram(bounds: [1_000_000, 5_000_000])
        for time: UInt64 in [1, 4, 5, 60] { histogram.add(.milliseconds(time)) }
        #expect(NodeStatus.Speed.Times(histogram) == NodeStatus.Speed.Times(limits: [1, 5], counts: [1, 2, 1]))
    }
}
