import SuanpanAdmin
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanWire
import SuanpanWorkspace
import Testing

struct LinkStatusTests {
    /// What the status says of the links between three nodes.
    private func reasons(_ change: (inout NodeStatus) -> Void) throws -> [String] {
        let topology = try TopologyPlan(nodes: 3, shards: 1, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        var replies: Nodes.Replies<NodeStatus> = [:]
        for node in topology.nodes.map(\.id) {
            var report = NodeStatus(
                cluster: topology.cluster, replica: ReplicaID(node: node, incarnation: .first), groups: [])
            report.ready = true
            report.peers = [1, 2, 3].filter { $0 != node.rawValue }
            change(&report)
            replies[node] = .success(report)
        }
        return ClusterStatus.of(topology, processes: [:], replies: replies).health.reasons
            .filter { $0.hasPrefix("the link") }
    }

    @Test func oneBadLinkIsNamed() throws {
        #expect(try reasons { _ in } == [])
        #expect(
            try reasons { if $0.node < 3 { $0.peers = [3] } }
                == ["the link between nodes 1 and 2 is cut: check the network"])
        #expect(
            try reasons { if $0.node == 3 { $0.slowPeers = [NodeID(1)] } }
                == ["the link between nodes 1 and 3 is slow: check the network"])
    }

    @Test func theNodeThatAllBadLinksShareIsNamed() throws {
        #expect(
            try reasons { if $0.node != 2 { $0.slowPeers = [NodeID(2)] } }
                == ["the links of node 2 to nodes 1, 3 are slow: check its network"])
    }

    @Test func aNodeThatStartsHasNoBadLinks() throws {
        #expect(try reasons { if $0.node == 1 { ($0.ready, $0.peers) = (false, []) } } == [])
    }
}

struct SlowNodeStatusTests {
    /// Three nodes on other machines. Node 1 leads both groups, and all replicas are in sync.
    private func status(_ change: (inout NodeStatus) -> Void = { _ in }, silent: NodeID? = nil) throws -> ClusterStatus
    {
        let topology = try TopologyPlan(nodes: 3, shards: 1, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        let replicas = topology.nodes.map { ReplicaID(node: $0.id, incarnation: .first) }
        let day = BusinessDay(rawValue: 20_000)
        var replies: Nodes.Replies<NodeStatus> = [:]
        for replica in replicas {
            let groups = topology.placements.map {
                GroupStatus(
                    shard: $0.shard, part: replica == replicas[0] ? .leader : .follower, leader: NodeID(1),
                    term: Term(1), commit: LogIndex(9), applied: LogIndex(9), openDays: day...day,
                    replicas: replicas.map { ReplicaStatus(replica: $0, part: .voter, match: LogIndex(9)) })
            }
            var report = NodeStatus(cluster: topology.cluster, replica: replica, groups: groups)
            report.ready = true
            report.peers = [1, 2, 3].filter { $0 != replica.node.rawValue }
            change(&report)
            replies[replica.node] = replica.node == silent ? .failure(.timeout) : .success(report)
        }
        return ClusterStatus.of(topology, processes: nil, replies: replies)
    }

    @Test func aLeaderThatAQuorumFollowsLeadsAlthoughItDoesNotReply() throws {
        #expect(try status().health.level == .healthy)
        let slow = try status(silent: NodeID(1))
        #expect(slow.groups.allSatisfy { $0.leader == NodeID(1) } && slow.nodes[0].state == .slow)
        #expect(slow.health.level == .degraded)
        #expect(slow.health.reasons == ["node 1 is slow to reach from here, but its peers hear it: check the network"])
    }

    @Test func aLeaderThatItsPeersHaveLostDoesNotLead() throws {
        let lost = try status({ $0.peers.removeAll { $0 == 1 } }, silent: NodeID(1))
        #expect(lost.health.level == .down && lost.nodes[0].state == .unresponsive)
    }

    @Test func aSlowDiskIsNamedAndIsNotCatchingUp() throws {
        let slow = try status {
            guard $0.node == 2 else { return }
            $0.slowSyncMs = 600
            $0.shards[1].isCatchingUp = true
        }
        #expect(slow.health.reasons == ["the disk of node 2 is slow, and a write waits 600 ms: check the disk"])
        #expect(slow.health.level == .degraded && !slow.isOperational)
    }

    @Test(arguments: NodeStatus.ClientTrouble.allCases)
    func aNodeThatDoesNotServeClientsIsNotHealthy(trouble: NodeStatus.ClientTrouble) throws {
        let status = try status { if $0.node == 3 { $0.clientTrouble = trouble } }
        #expect(status.health.level == .degraded && status.health.reasons.count == 1 && status.isOperational)
        #expect(status.health.reasons[0].contains("node 3"))
        #expect(status.health.reasons[0].hasSuffix("check their network"))
    }
}
