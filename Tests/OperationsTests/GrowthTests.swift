import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanText
import SuanpanWire
import SuanpanWorkspace
import Testing

/// What the tools make of a cluster map that changes.
struct GrowthTests {
    private let cluster: StandInCluster
    private let topology: ClusterTopology
    private var workspace: Workspace { cluster.workspace }

    init() async throws {
        cluster = try StandInCluster()
        try await cluster.workspace.create(StandInCluster.new())
        topology = try cluster.workspace.topology()
    }

    /// Node 4 is new in the city of node 3, which leaves. The directory is on its way there.
    private var moving: ClusterMap {
        var map = ClusterMap(topology, bootstrapID: 1)
        var new = topology.nodes[2]
        (new.id, new.port, new.adminPort) = (NodeID(4), 30_004, 30_014)
        map.topology.nodes.append(new)
        map.topology.placements[0].nodes = [1, 2, 4].map { NodeID($0) }
        (map.number, map.leaving) = (3, [NodeID(3)])
        return map
    }

    /// Node 1 leads all shards, which have 100 MiB and 100 entries each.
    private func census(copied: UInt64?) -> Census {
        let ids = (1...4).map { ReplicaID(node: NodeID($0), incarnation: .first) }
        var reports = ids.map { NodeReport(replica: $0, mapNumber: 3) }
        reports[0].replicas = topology.placements.map { placement in
            var replica = ReplicaReport(shard: placement.shard)
            (replica.leadsIn, replica.voters) = (Term(1), Array(ids.prefix(3)))
            (replica.applied, replica.diskBytes) = (LogIndex(100), 100 << 20)
            return replica
        }
        reports[3].replicas = [ReplicaReport(shard: .directory)]
        reports[3].replicas[0].applied = LogIndex(copied ?? 0)
        return Census(map: moving, reports: copied == nil ? reports.dropLast() : reports)
    }

    @Test func theWorkspaceFollowsOnlyNewerMaps() throws {
        var map = moving
        var expected = map.topology
        expected.nodes[0].address = "127.0.0.9"
        try workspace.readdress([expected.nodes[0]])
        map.topology.nodes[0].address = "192.0.2.1"
        map.topology.nodes[1].address = "192.0.2.2"
        expected.nodes[1].address = "192.0.2.2"
        try workspace.follow(map)
        try workspace.follow(ClusterMap(topology, bootstrapID: 1))
        #expect(try workspace.topology() == expected, "only an address that the user wrote is kept")
        #expect(try workspace.state().nodes.map(\.id) == [1, 2, 3, 4])
    }

    @Test func aNewNodeGoesWhereTheFewestAre() throws {
        let map = moving
        func site(_ new: NewNode, without leaving: [UInt32] = []) throws -> String {
            try map.topology.site(for: new, without: leaving.map { NodeID($0) }).dataCentre
        }
        let centres = topology.nodes.map(\.dataCentre)
        #expect(try site(NewNode()) == centres[0] && site(NewNode(), without: [2]) == centres[1])
        #expect(try site(NewNode(city: topology.nodes[2].city.uppercased())) == centres[2])
        #expect(try site(NewNode(city: "Xian")) == "Xian-A")
        #expect(throws: Failure.self) { try site(NewNode(dataCentre: "Xian-A")) }
    }

    @Test func theTimeLeftFollowsThePace() throws {
        let first = GrowthProgress(census(copied: 0))
        let count = topology.placements.count
        #expect(first.movesLeft == count && first.share == 0 && first.secondsLeft == 4 * count)
        let (quick, slow) = (Duration.seconds(1), Duration.seconds(60))
        let later = [quick, slow].map { GrowthProgress(census(copied: 50), since: (first, $0)) }
        #expect(later[0].bytesLeft == first.bytesLeft - 50 << 20 && later[0].share > 0)
        #expect(later[0].secondsLeft == 4 * count - 1 && later[1].secondsLeft ?? 0 > 100)
        let blocked = GrowthProgress(census(copied: nil))
        #expect(blocked.secondsLeft == nil && blocked.text.contains("node 4 is not connected"))
    }

    @Test func theStatusShowsMoves() throws {
        var status = try ClusterStatus.sample()
        status.changes = ClusterStatus.Changes(census(copied: 50))
        let table = status.table(in: workspace)
        #expect(table.contains(/leaving +node 3\n/) && table.contains("the directory from node 3 to node 4: 50%"))
        #expect(status.health.level == .healthy)
    }

    @Test(arguments: [3, 2] as [UInt32])
    func aLearnerMattersOnlyIfItsShardLacksAVoter(voters: UInt32) throws {
        let members = (1...voters).map { ($0, ReplicaStatus.Part.voter) } + [(4, .learner)]
        let replicas = members.map { node, part in
            ReplicaStatus(
                replica: ReplicaID(node: NodeID(node), incarnation: .first), part: part,
                match: LogIndex(part == .voter ? 100_000 : 1))
        }
        var replies: Nodes.Replies<NodeStatus> = [:]
        for (node, part) in members {
            var report = NodeStatus(
                cluster: topology.cluster, replica: ReplicaID(node: NodeID(node), incarnation: .first), groups: [])
            report.ready = true
            report.peers = members.map(\.0).filter { $0 != node }
            report.shards = topology.placements.map { placement in
                var shard = NodeStatus.Shard(
                    GroupStatus(
                        shard: placement.shard, part: node == 1 ? .leader : part == .voter ? .follower : .learner,
                        leader: NodeID(1), term: Term(1), commit: .zero, applied: .zero, replicas: replicas))
                shard.openDays = ["20261123", "20261123"]
                if part == .learner { (shard.notVoting, shard.missingRunRecords) = (.init("a learner", do: "wait"), 5) }
                return shard
            }
            replies[NodeID(node)] = .success(report)
        }
        let status = ClusterStatus.of(moving.topology, processes: [:], replies: replies)
        #expect(status.health.level == (voters == 3 ? .healthy : .degraded), "\(status.health)")
        guard voters == 3 else { return }

        // A voter that lacks old entries is not in sync, and the others' disks must stay.
        var backfilling = try #require(try replies[NodeID(2)]?.get())
        backfilling.missingEntries = [.init(shard: ShardID(1), entries: 7)]
        var changed = replies
        changed[NodeID(2)] = .success(backfilling)
        let behind = ClusterStatus.of(moving.topology, processes: [:], replies: changed)
        #expect(behind.health.level == .degraded && behind.shards(wholeOnlyOn: [1, 3]) == [ShardID(1)])

        // Without a leader, the quorum still needs the old voters, and not the wanted nodes.
        replies[NodeID(1)] = nil
        let leaderless = ClusterStatus.of(moving.topology, processes: [:], replies: replies)
        #expect(leaderless.groups.allSatisfy { $0.leader == nil && $0.replicas == [1, 2, 3] })
    }
}
