import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanWorkspace

/// A program that a supervisor runs in a process of its own. Every child is a `suanpan` command.
package struct Child: Codable, Hashable, Sendable {
    /// No two processes of a cluster have the same name.
    package let name: String
    /// The arguments after `suanpan`, without the options that locate the workspace.
    let arguments: [String]
    /// Whether the child calls `Supervisor.report` when it is ready.
    let reportsReady: Bool
    package private(set) var node: NodeID?
    /// The number of a gateway. The supervisor starts it again if it dies.
    package private(set) var gateway: Int?

    package init(name: String, arguments: [String], reportsReady: Bool = false) {
        self.name = name
        self.arguments = arguments
        self.reportsReady = reportsReady
    }

    package static func node(_ id: NodeID) -> Child {
        var child = Child(name: "node-\(id)", arguments: ["node"])
        child.node = id
        return child
    }

    /// Simulated banks. They are ready when they have subscribed to their authorisation requests.
    package static func banks(name: String = "banks", _ options: [String] = []) -> Child {
        Child(name: name, arguments: ["simulate", "bank"] + options, reportsReady: true)
    }

    /// A gateway process. It is ready when it listens. Its ports are in `ClusterState.gateways`.
    package static func gateway(_ number: Int) -> Child {
        var child = Child(
            name: "gateway-\(number)", arguments: ["gateway", "--number", "\(number)"], reportsReady: true)
        child.gateway = number
        return child
    }

    /// - Parameters:
    ///   - host: `nil` = loopback.
    ///   - port: `nil` = the usual one, or any free one if that is taken.
    package static func console(host: String? = nil, port: Int?) -> Child {
        var arguments = ["console"]
        if let host { arguments += ["--host", host] }
        if let port { arguments += ["--port", "\(port)"] }
        return Child(name: consoleName, arguments: arguments, reportsReady: true)
    }

    static let consoleName = "console"

    /// The card link's process. It is ready when it has signed on.
    package static let cardLink = Child(name: "card-link", arguments: ["gateway", "card-link"], reportsReady: true)
    package static let issuer = Child(name: "issuer", arguments: ["simulate", "issuer"], reportsReady: true)

    /// Whether the supervisor starts it again if it dies.
    var isRevived: Bool { gateway != nil || self == .cardLink || self == .issuer }

    /// The child's name for use in a sentence.
    var title: String { node.map { "node \($0)" } ?? gateway.map { "gateway \($0)" } ?? "the process '\(name)'" }

    func arguments(in workspace: Workspace) -> [String] {
        arguments + (node.map { ["--config", workspace.nodeFile($0)] } ?? ["--dir", workspace.root])
    }

    /// The file with everything that the process prints.
    func log(in workspace: Workspace) -> String { node.map(workspace.logFile) ?? workspace.logFile(of: name) }
}

/// What a child says about itself when it is ready, and whenever that changes.
package struct ChildReport: Codable, Hashable, Sendable {
    /// Where the child serves its page or its API.
    package var address: String?
    /// How many participants the child simulates.
    package var participants: Int?
    /// The banks that the child leaves out, because a fault stops them.
    package var stoppedBanks: Set<ParticipantID>

    package init(address: String? = nil, participants: Int? = nil, stoppedBanks: Set<ParticipantID> = []) {
        self.address = address
        self.participants = participants
        self.stoppedBanks = stoppedBanks
    }
}

/// How a process has ended.
package enum Ending: Codable, Hashable, Sendable, CustomStringConvertible {
    case exited(Int32)
    case signalled(Int32)

    package var description: String {
        switch self {
        case .exited(let code): "exited with code \(code)"
        case .signalled(SIGKILL): "was killed (SIGKILL)"
        case .signalled(let signal): "ended by signal \(signal) (\(String(cString: strsignal(signal))))"
        }
    }
}

/// The newest process of a child.
package struct ChildStatus: Codable, Hashable, Sendable {
    package let child: Child
    package let pid: Int32
    let started: MonotonicTime
    /// The size of its log at its start, in bytes.
    let logOffset: Int
    package internal(set) var isPaused = false
    package internal(set) var report: ChildReport?
    /// How the process ended; `nil` while it runs.
    package internal(set) var ending: Ending?
    /// Whether the supervisor has told it to end.
    var wasStopped = false

    package var name: String { child.name }
    package var node: NodeID? { child.node }
    package var isRunning: Bool { ending == nil }
    /// Whether the process has ended unasked and with an error. For a node, even a successful exit is a failure.
    var hasFailed: Bool { !isRunning && !wasStopped && (node != nil || ending != .exited(0)) }

    /// The error for a process that has ended. If a node's disk or certificate is not the reason, the end of its log
    /// says why.
    ///
    /// - Parameter moment: as in `while starting`.
    func failure(_ moment: String, in workspace: Workspace) -> Failure {
        if let node, let entry = (try? workspace.state())?.node(node) {
            if let error = workspace.refusal(of: entry) { return error }
            if let refusal = workspace.certificates.refusal(of: node) {
                return .configuration(
                    "node \(node) cannot start, because \(refusal.why): '\(refusal.advice)' issues a "
                        + "new one. Then start the node again")
            }
        }
        let log = child.log(in: workspace)
        let lines = FileStore.lastLines(of: log, after: logOffset)
        let text =
            "\(child.title) \(ending?.description ?? "ended") \(moment); the end of \(log):\n"
            + (lines.isEmpty ? ["(empty)"] : lines).map { "    \($0)" }.joined(separator: "\n")
        return ending == .exited(ExitStatus.configuration) ? .configuration(text) : Failure(.processFailed, text)
    }
}

/// What a supervisor knows at one moment. It greets every caller with this.
package struct Supervision: Codable, Sendable {
    package let pid: Int32
    /// The highest cluster version that the supervisor's program knows; `nil` = the first.
    var knownVersion: ClusterVersion? = .highest
    /// The status of each child, including children that have ended.
    package internal(set) var children: [ChildStatus] = []
    /// The oldest first.
    package internal(set) var faults: [ActiveFault] = []
    /// The newest `Intervention.kept` ones, the oldest first. `nil` = there was none.
    package internal(set) var interventions: [Intervention]?
    /// The node that a rolling restart stops and starts now.
    var restarting: NodeID?
    /// The CPU limit of each node in cores; `nil` = none.
    package internal(set) var cpus: Double?
    /// `nil` = the gateways listen only on loopback. No file keeps it, so it ends with the supervisor.
    package internal(set) var gatewayHost: GatewayHost?
    /// Whether the nodes run on other machines. Then none of them is a child.
    var isElsewhere = false
    var phase = Phase.new
    /// How many changes are under way, or wait for their turn.
    var changes = 0

    enum Phase: Codable { case new, running, stopping, stopped }

    package subscript(name: String) -> ChildStatus? { children.first { $0.name == name } }
    package subscript(node: NodeID) -> ChildStatus? { children.first { $0.node == node } }

    /// The nodes that have a process, paused or not.
    package var runningNodes: [NodeID] { children.filter(\.isRunning).compactMap(\.node).sorted() }
    /// Whether all nodes have ended, and none is about to start. A fault that ends in time, or with its experiment,
    /// will start its nodes again.
    package var isIdle: Bool {
        phase == .running && changes == 0 && runningNodes.isEmpty && !isElsewhere
            && faults.allSatisfy { $0.nodes.isEmpty || $0.until == nil && $0.keeper == nil }
    }
    /// Whether the supervisor runs an older program than this process. It cannot read the maps of a newer version.
    package var isOutdated: Bool { knownVersion ?? .first < .highest }
    package var isStopping: Bool { phase == .stopping || phase == .stopped }
    /// The address of the console's page; `nil` = no console runs.
    package var consoleAddress: String? { self[Child.consoleName].flatMap { $0.isRunning ? $0.report?.address : nil } }
    /// The banks that must not respond now.
    package var stoppedBanks: Set<ParticipantID> { Set(faults.flatMap(\.banks)) }

    /// The oldest fault that keeps this child from running.
    func fault(stopping name: String) -> ActiveFault? { faults.first { $0.stops(name) } }
}
