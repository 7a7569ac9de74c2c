import SuanpanClearingModel
import SuanpanWire
import SuanpanWorkspace

extension ClusterStatus {
    /// A link between two running nodes that does not work as it should.
    package struct BadLink: Codable, Hashable, Sendable {
        package enum State: String, Codable, CaseIterable, Sendable {
            /// The nodes have no connection.
            case cut
            /// One of the nodes finds that this link lags far more than its others.
            case slow
        }

        /// The two nodes, the smaller number first.
        package var nodes: [NodeID]
        package var state: State
    }

    static func badLinks(in reports: [NodeStatus]) -> [BadLink] {
        let running = reports.filter(\.ready).sorted { $0.node < $1.node }
        return running.flatMap { one in
            // A node with an older map may not know the other node yet.
            running.filter { $0.node > one.node && $0.mapNumber == one.mapNumber }.compactMap { other in
                let nodes = [NodeID(one.node), NodeID(other.node)]
                if one.slowPeers?.contains(nodes[1]) == true || other.slowPeers?.contains(nodes[0]) == true {
                    return BadLink(nodes: nodes, state: .slow)
                }
                let isConnected = one.peers.contains(other.node) && other.peers.contains(one.node)
                return isConnected ? nil : BadLink(nodes: nodes, state: .cut)
            }
        }
    }

    /// One line for each node with several bad links, and one for each bad link that remains.
    ///
    /// - Parameter nodes: the nodes whose links count.
    func linkReasons(among nodes: [NodeID]) -> [String] {
        BadLink.State.allCases.flatMap { state in
            var links = (badLinks ?? []).filter { $0.state == state && $0.nodes.allSatisfy(nodes.contains) }
            func peers(of node: NodeID) -> [NodeID] {
                links.map(\.nodes).filter { $0.contains(node) }.joined().filter { $0 != node }
            }
            var reasons: [String] = []
            while let node = nodes.max(by: { peers(of: $0).count < peers(of: $1).count }), peers(of: node).count > 1 {
                reasons.append("the links of node \(node) to \(peers(of: node).named) are \(state): check its network")
                links.removeAll { $0.nodes.contains(node) }
            }
            return reasons
                + links.map {
                    "the link between nodes \($0.nodes[0]) and \($0.nodes[1]) is \(state): check the network"
                }
        }
    }
}
