import ClearingModel
import Foundation

/// The content of `DIR/cluster.json`: what the launcher knows about the nodes and their processes. Version 1, mode
/// 0600.
package struct ClusterState: Codable, Hashable, Sendable {
    package static let currentVersion = 1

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
        /// The process that was started last; `nil` after the whole cluster was stopped.
        package var process: ProcessIdentity?
        /// The size of the node's log in bytes when this process was started.
        package var logOffset: Int?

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
        package var isRunning: Bool { process?.isAlive ?? false }
        var site: Site { Site(city: city, dataCentre: dataCentre) }
        /// The addresses on which the node listens: for other nodes and clients, and for the admin port.
        var listeners: [Listener] {
            [Listener(address: address, port: port), Listener(address: "127.0.0.1", port: admin)]
        }
    }

    /// The process that simulates the banks.
    package struct Banks: Codable, Hashable, Sendable {
        /// The process that was started last; `nil` after the whole cluster was stopped.
        package var process: ProcessIdentity?
        /// How many participants it simulates. `nil` until the process has reported it.
        package var authorising: Int?

        package var isRunning: Bool { process?.isAlive ?? false }
    }

    /// The `cluster restart` that runs, and the node that it stops or starts at the moment.
    struct Restart: Codable, Hashable, Sendable {
        var process: ProcessIdentity
        var node: UInt32
    }

    package struct Listener: Hashable, Sendable, CustomStringConvertible {
        package let address: String
        package let port: UInt16

        package var description: String { "\(address):\(port)" }
    }

    package var version = currentVersion
    package var cluster: String
    package var nodes: [Node]
    /// Whether the nodes accept commands that inject faults.
    package var allowFaults: Bool
    /// The number of participants that were generated for this cluster; 0 if they come from a file.
    package var participants: Int
    /// The version of the directory after the import of the generated participants; `nil` before the import.
    package var importedVersion: UInt64?
    /// `nil` for a cluster without simulated banks (`--no-authorisation`).
    package var banks: Banks?
    /// The command that has created the cluster, or has claimed it in order to start it. `nil` after another command
    /// has begun to stop the whole cluster, or has started it without a claim.
    package var owner: ProcessIdentity?
    /// The `cluster up` that runs in the foreground. The nodes and the banks are its child processes and end with it.
    package var launcher: ProcessIdentity?
    /// The console that `cluster up --detach --console` has started last.
    var console: ProcessIdentity?
    /// The CPU limit of each node in cores; `nil` = none.
    package var cpus: Double?
    var restart: Restart?
    /// How often the whole cluster was stopped, or was claimed for a new start; `nil` = never.
    package internal(set) var stops: Int?
    /// The next step of a rotation of the certificate authority; `nil` = none is under way.
    var newAuthority: AuthorityStep?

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

    package var running: [Node] { nodes.filter(\.isRunning) }

    var programs: [ClusterProgram] { nodes.map { ClusterProgram.node($0.nodeID) } + (banks == nil ? [] : [.banks]) }

    /// The process of a program that was started last.
    subscript(program: ClusterProgram) -> ProcessIdentity? {
        get {
            switch program {
            case .node(let id): node(id)?.process
            case .banks: banks?.process
            }
        }
        set {
            switch program {
            case .node(let id): update(id) { $0.process = newValue }
            case .banks: banks = Banks(process: newValue)
            }
        }
    }

    /// Whether a command restarts this node now. Then the node comes back, although it may not run at the moment.
    func isRestarting(_ node: Node) -> Bool {
        guard let restart, restart.node == node.id else { return false }
        return restart.process.isAlive
    }

    /// Whether a command has stopped a node now, and will start it again.
    package var isRestarting: Bool { nodes.contains { isRestarting($0) } }

    func encoded() -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        guard let data = try? encoder.encode(self) else { preconditionFailure("numbers and texts always encode") }
        return String(decoding: data, as: UTF8.self) + "\n"
    }

    static func decode(_ text: String, file: String) throws(LaunchError) -> ClusterState {
        struct Head: Decodable { var version: Int }
        let data = Data(text.utf8)
        do {
            let version = try JSONDecoder().decode(Head.self, from: data).version
            guard version == currentVersion else {
                throw LaunchError.configuration(
                    "\(file) has version \(version), and this program reads version \(currentVersion): use the program "
                        + "that made it")
            }
            return try JSONDecoder().decode(ClusterState.self, from: data)
        } catch let error as LaunchError {
            throw error
        } catch {
            throw .configuration(
                "\(file) is damaged (\(error)): restore it, or remove the workspace once none of its nodes run")
        }
    }
}
