import ClearingModel
import Configuration

/// The content of `DIR/cluster.json`: what must be known about a cluster also while it does not run. Mode 0600.
package struct ClusterState: Codable, Hashable, Sendable {
    package static let currentVersion = 2

    package struct Node: Codable, Hashable, Sendable {
        package var id: UInt32
        package var city: String
        package var dataCentre: String
        package var address: String
        package var port: UInt16
        package var admin: UInt16
        /// The number of the node's disk. It grows by one when the node comes back with an empty disk.
        package var incarnation: UInt32
        /// Set while the node has to get new replicas on an empty disk; otherwise `nil`.
        package var rejoin: Rejoin?

        package enum Rejoin: String, Codable, Sendable {
            /// The node's shards continued without it after `cluster recover`. Its data no longer agrees with theirs,
            /// so the node must not start.
            case needed
            /// `cluster rejoin` has moved the old data away, and has given the node a new incarnation.
            case begun
            /// The new data directory is ready, but some shards have not accepted the new replica yet.
            case formatted
        }

        /// A node of a new cluster.
        package init(_ node: TopologyNode) {
            id = node.id.rawValue
            city = node.city
            dataCentre = node.dataCentre
            address = node.address
            port = node.port
            admin = node.adminPort
            incarnation = 1
        }

        package var nodeID: NodeID { NodeID(id) }
        /// The addresses on which the node listens: for other nodes and clients, and for the admin port.
        var listeners: [Listener] {
            [Listener(address: address, port: port), Listener(address: "127.0.0.1", port: admin)]
        }
    }

    package struct Gateway: Codable, Hashable, Sendable {
        package var port: UInt16
        package var admin: UInt16
    }

    package var version = currentVersion
    package var cluster: String
    package var nodes: [Node]
    /// Whether the nodes accept commands that inject faults.
    package var allowFaults: Bool
    /// The number of participants that were generated for this cluster; 0 if they come from a file.
    package var participants: Int
    /// Whether they are in the directory.
    var isImported = false
    /// Whether simulated banks run beside the nodes.
    package var hasBanks = false
    /// `nil` = the cluster was created without gateways, or without generated participants.
    package var foreign: ForeignParticipants?
    /// The next step of a rotation of the certificate authority; `nil` = none is under way.
    var newAuthority: AuthorityStep?
    /// An older file lacks this key.
    private var gatewayPorts: [Gateway]?

    /// The gateways of the supervisor. The first one has the number 1.
    package var gateways: [Gateway] {
        get { gatewayPorts ?? [] }
        set { gatewayPorts = newValue }
    }

    package init(cluster: String, nodes: [Node], allowFaults: Bool, participants: Int) {
        self.cluster = cluster
        self.nodes = nodes
        self.allowFaults = allowFaults
        self.participants = participants
    }

    package func node(_ id: NodeID) -> Node? { nodes.first { $0.nodeID == id } }

    package mutating func update(_ id: NodeID, _ change: (inout Node) -> Void) {
        guard let index = nodes.firstIndex(where: { $0.nodeID == id }) else { return }
        change(&nodes[index])
    }
}

extension PortBlock {
    func gateways(_ count: Int) -> [ClusterState.Gateway] {
        (0..<count).map { ClusterState.Gateway(port: gatewayPort($0), admin: gatewayAdminPort($0)) }
    }
}
