import SuanpanClearingModel
import SuanpanConfiguration

/// The content of `DIR/cluster.json`: what must be known about a cluster also while it does not run. Mode 0600.
package struct ClusterState: Codable, Hashable, Sendable {
    package static let currentVersion = 4

    package struct Node: Codable, Hashable, Sendable {
        package var id: NodeID
        package var city: String
        package var dataCentre: String
        package var address: String
        package var port: UInt16
        package var admin: UInt16
        /// `admin recover` has given up the node's disks up to this incarnation. Their data contradicts that of their
        /// shards, so the node must not start with one of them.
        package var lostIncarnation: Incarnation?

        /// A node of a new cluster.
        package init(_ node: TopologyNode) {
            id = node.id
            city = node.city
            dataCentre = node.dataCentre
            address = node.address
            port = node.port
            admin = node.adminPort
        }

        /// The addresses on which the node listens: for other nodes and clients, and for the admin port.
        package var listeners: [Listener] {
            [Listener(address: address, port: port), Listener(address: "127.0.0.1", port: admin)]
        }
    }

    /// How far `cluster init` has come. It is kept here, because it must survive the loss of all data directories.
    package enum BootstrapStage: String, Codable, Sendable {
        /// No node has ever been allowed to vote.
        case pending
        /// All nodes have stored the first map, and some may vote. An empty disk is now a lost one.
        case begun
        case done
    }

    /// What a command has asked for, and the ids that the nodes got.
    package struct Addition: Codable, Hashable, Sendable {
        package var wanted: [NewNode]
        package var ids: [NodeID]

        package init(wanted: [NewNode], ids: [NodeID]) {
            self.wanted = wanted
            self.ids = ids
        }
    }

    package struct Gateway: Codable, Hashable, Sendable {
        package var port: UInt16
        package var admin: UInt16
    }

    package var version = currentVersion
    package var cluster: String
    /// The nodes of the cluster map with the number `mapNumber`.
    package var nodes: [Node]
    package var mapNumber: UInt64 = 1
    /// `nil` = no recovery or restore was run from this workspace.
    package var recoveries: RecoveryRecord?
    /// The nodes that have left the map. Their folders stay.
    package var dropped: [NodeID] = []
    /// The last `admin add-node` that was interrupted.
    package var unwatched: Addition?
    /// Only a workspace that has created its cluster may bootstrap it. The Helm chart and the playbook read it too.
    package var bootstrap = BootstrapStage.done
    /// Whether the nodes accept commands that inject faults.
    package var allowFaults: Bool
    /// The number of participants that were generated for this cluster; 0 if they come from a file.
    package var participants: Int
    /// Whether the participants are in the directory.
    package var isImported = false
    /// Whether simulated banks run beside the nodes.
    package var hasBanks = false
    /// `nil` = the cluster was created without gateways, or without generated participants.
    package var foreign: ForeignParticipants?
    /// The next step of a rotation of the certificate authority; `nil` = none is under way.
    package var newAuthority: AuthorityStep?
    /// Set if `cluster connect` has made the workspace. Then no node runs in it.
    package var seeds: [Seed]?
    /// Whether the supervisor runs a card link and a simulated issuer.
    package var hasCardLink = false
    /// Whether the workspace is removed when its supervisor ends.
    package var isTemporary = false
    /// The flags that described the cluster when it was created, with their values. `cluster up` takes them again.
    package var flags: [String: String] = [:]
    /// The paths that `cluster restart --program` has given, by the name of the process.
    package var programs: [String: String] = [:]
    /// The gateways of the supervisor. The first one has the number 1.
    package var gateways: [Gateway] = []

    package init(cluster: String, nodes: [Node], allowFaults: Bool, participants: Int) {
        self.cluster = cluster
        self.nodes = nodes
        self.allowFaults = allowFaults
        self.participants = participants
    }

    package func node(_ id: NodeID) -> Node? { nodes.first { $0.id == id } }

    package mutating func update(_ id: NodeID, _ change: (inout Node) -> Void) {
        guard let index = nodes.firstIndex(where: { $0.id == id }) else { return }
        change(&nodes[index])
    }
}

extension PortBlock {
    func gateways(_ count: Int) -> [ClusterState.Gateway] {
        (0..<count).map { ClusterState.Gateway(port: gatewayPort($0), admin: gatewayAdminPort($0)) }
    }
}

/// The address of some node of a cluster, from which a tool learns all others.
package struct Seed: Codable, Hashable, Sendable, CustomStringConvertible {
    package let host: String
    package let port: UInt16

    /// Reads `HOST:PORT`. An IPv6 address stands in brackets.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[colon...].dropFirst()), port > 0 else {
            return nil
        }
        host = text[..<colon].filter { $0 != "[" && $0 != "]" }
        self.port = port
        if host.isEmpty { return nil }
    }

    package init(_ node: TopologyNode) {
        host = node.address
        port = node.port
    }

    package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// A node that an operator wants. `MapEditor.plan` chooses what is `nil`.
package struct NewNode: Codable, Hashable, Sendable {
    package var city: String?
    package var dataCentre: String?
    /// `nil` = the machine of the nodes that have the same address, or else its own.
    package var machine: String?
    package var id: NodeID?
    /// The address of a node that somebody else starts. `nil` = the supervisor starts it on this machine.
    package var address: String?
    package var port: UInt16?

    package init(
        city: String? = nil, dataCentre: String? = nil, machine: String? = nil, id: NodeID? = nil,
        address: String? = nil, port: UInt16? = nil
    ) {
        self.city = city
        self.dataCentre = dataCentre
        self.machine = machine
        self.id = id
        self.address = address
        self.port = port
    }
}
