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
