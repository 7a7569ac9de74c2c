import Glibc
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanText

/// The workspace of one local cluster: its folder, with the names of its files. docs/reference/files.md says what
/// is in each.
package struct Workspace: Hashable, Sendable {
    /// Absolute path, without a slash at the end.
    package let root: String

    /// - Parameter path: the value of `--dir`. The default is `$SUANPAN_DIR`, and then `./.suanpan`.
    package init(path: String? = nil) {
        let named = path ?? getenv("SUANPAN_DIR").map { String(cString: $0) } ?? ".suanpan"
        root = absolutePath(named.isEmpty ? ".suanpan" : named)
    }

    package var stateFile: String { "\(root)/cluster.json" }
    /// The state of a cluster whose files are still being made. It becomes `stateFile` when all files are there.
    var unfinishedFile: String { "\(root)/cluster.json.new" }
    package var topologyFile: String { "\(root)/topology.yaml" }
    package var certificates: Certificates { Certificates(directory: "\(root)/certificates") }
    package func nodeDirectory(_ node: NodeID) -> String { "\(root)/node-\(node)" }
    package func nodeFile(_ node: NodeID) -> String { "\(nodeDirectory(node))/node.yaml" }
    package func dataDirectory(_ node: NodeID) -> String { "\(nodeDirectory(node))/data" }
    /// Whether the node has begun its log, the segments of docs/reference/log.md.
    func hasLog(_ node: NodeID) -> Bool {
        (FileStore.names(dataDirectory(node)) ?? []).contains { $0.hasPrefix("segment-") }
    }
    /// Whether the node has an identity or a log. A node on an empty disk has only its lock, and perhaps a map.
    func hasData(_ node: NodeID) -> Bool { FileStore.exists("\(dataDirectory(node))/identity") || hasLog(node) }
    package func logFile(_ node: NodeID) -> String { "\(nodeDirectory(node))/node.log" }
    var logDirectory: String { "\(root)/logs" }
    /// The log of a process that is no node.
    package func logFile(of name: String) -> String { "\(logDirectory)/\(name).log" }
    package var bankLog: String { logFile(of: Child.banks().name) }
    package var agreementFile: String { "\(root)/agreements.csv" }
    package var targetFile: String { "\(root)/prometheus-targets.json" }
    var lockFile: String { "\(root)/cluster.lock" }

    /// While a supervisor serves a command: the root of that command's default workspace.
    @TaskLocal static var usualRoot: String?

    /// What a command needs in order to find this workspace; empty if it is the default.
    package var flag: String { root == Self.usualRoot ?? Workspace().root ? "" : flagForOthers }
    /// The same for people who may have another default.
    package var flagForOthers: String { " --dir \(root.shellWord)" }

    package var hasCluster: Bool { FileStore.exists(stateFile) }

    package func state() throws(LaunchError) -> ClusterState {
        guard let bytes = try FileStore.bytesIfPresent(stateFile) else { throw .noCluster(workspace: root) }
        guard let state = try? JSON.decode(ClusterState.self, from: bytes), state.version == ClusterState.currentVersion
        else {
            throw .configuration(
                "\(stateFile) is damaged, or of another version: restore it, use the program that made it, or remove "
                    + "the workspace once none of its nodes run")
        }
        return state
    }

    package func topology() throws(LaunchError) -> ClusterTopology {
        guard hasCluster else { throw .noCluster(workspace: root) }
        return try LaunchError.configuring { try TopologyFile.topology(path: topologyFile) }
    }

    /// Whether the nodes run on other machines. Then this machine knows them only through their replies
    /// (docs/operating/deployment.md, "Several machines").
    package func isElsewhere() throws(LaunchError) -> Bool {
        try state().isElsewhere(topology()) && !isRunning
    }

    /// Throws an error if there is no cluster, or if its nodes run on other machines. If a command started such a node
    /// here, the cluster would have the same node twice, and one of them would have an empty disk.
    ///
    /// - Parameter node: the node that the user has named, for the commands in the error.
    package func requireNodesHere(node: UInt32? = nil) throws(LaunchError) {
        guard try isElsewhere() else { return }
        let name = node.map { "\($0)" } ?? "N"
        throw .failed(
            "the nodes do not run on this machine. On the machine of node \(name), type 'systemctl restart "
                + "suanpan-node@\(name)' (or start, or stop). If the nodes belong here, 'suanpan cluster up\(flag)' "
                + "starts them")
    }

    /// Throws an error if the cluster does not run.
    package func requireRunning() throws(LaunchError) {
        guard hasCluster else { throw .noCluster(workspace: root) }
        if !isRunning, try !state().isElsewhere(topology()) { throw .notRunning(workspace: root) }
    }

    /// Reads, changes and writes the state in one step. Other commands on the same workspace wait until the step is
    /// complete.
    package func update(_ change: (inout ClusterState) throws(LaunchError) -> Void) throws(LaunchError) {
        guard hasCluster else { throw .noCluster(workspace: root) }
        let lock = try lock(lockFile)
        defer { close(lock) }
        var state = try state()
        let before = state
        try change(&state)
        if state != before { try FileStore.replace(stateFile, with: JSON.text(state), mode: 0o600) }
    }

    /// Waits until no other process holds this lock. It is held until the caller closes the descriptor.
    package func lock(_ path: String) throws(LaunchError) -> Int32 {
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .file(path: path, action: "open", code: errno) }
        while flock(descriptor, LOCK_EX) != 0 {
            let code = errno
            if code == EINTR { continue }
            close(descriptor)
            throw .file(path: path, action: "lock", code: code)
        }
        return descriptor
    }
}
