import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanText
import Synchronization

/// The workspace of one cluster: its folder, with the names of its files. docs/reference/files.md says what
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
    /// The nodes that have a folder here. Dropped nodes keep theirs, and prepared ones have one already.
    package var nodesWithFolder: [NodeID] {
        (FileStore.names(root) ?? []).compactMap { $0.wholeMatch(of: #/node-([0-9]+)/#).flatMap { UInt32($0.1) } }
            .map { NodeID($0) }.sorted()
    }
    package func dataDirectory(_ node: NodeID) -> String { "\(nodeDirectory(node))/data" }
    /// Whether the node has begun its log, the segments of docs/reference/log.md. A folder that cannot be listed may
    /// have one.
    func hasLog(_ node: NodeID) -> Bool {
        let folder = dataDirectory(node)
        return FileStore.names(folder)?.contains { $0.hasPrefix("segment-") } ?? FileStore.exists("\(folder)/")
    }
    /// Whether the node has an identity or a log. A node on an empty disk has only its lock, and perhaps a map.
    package func hasData(_ node: NodeID) -> Bool { FileStore.exists(identityFile(node)) || hasLog(node) }
    package func logFile(_ node: NodeID) -> String { "\(nodeDirectory(node))/node.log" }
    package var logDirectory: String { "\(root)/logs" }
    /// The log of a process that is no node.
    package func logFile(of name: String) -> String { "\(logDirectory)/\(name).log" }
    package var bankLog: String { logFile(of: "banks") }
    /// The last seconds of a load, for the console. Loads write it only after a console has created it.
    package var loadFile: String { "\(logDirectory)/load.json" }
    package var agreementFile: String { "\(root)/agreements.csv" }
    package var targetFile: String { "\(root)/prometheus-targets.json" }
    var lockFile: String { "\(root)/cluster.lock" }

    /// The path that suggested commands must name; `nil` if this is the default workspace.
    package var explicitPath: String? { self == Workspace() ? nil : root }
    /// The `--dir` option for a suggested command that is stored, or that concerns another cluster than the current
    /// one.
    package var dirOption: String { " --dir \(root.shellWord)" }

    /// An experiment locks this file for as long as it uses the workspace.
    package var runLockFile: String { "\(root)/run.lock" }

    package var hasCluster: Bool { FileStore.exists(stateFile) }

    /// Reading never migrates the file: the folder may be read-only, or another user's, and `cluster list` reads the
    /// workspaces of earlier programs too.
    package func state() throws(Failure) -> ClusterState { try storedState().state }

    /// The state in the current version, and whether the file still has version 3.
    private func storedState() throws(Failure) -> (state: ClusterState, isVersion3: Bool) {
        guard let bytes = try FileStore.bytesIfPresent(stateFile) else { throw .noCluster(workspace: root) }
        struct Head: Decodable { let version: Int }
        let version = (try? JSON.decode(Head.self, from: bytes))?.version ?? ClusterState.currentVersion
        if version == ClusterState.currentVersion {
            if let state = try? JSON.decode(ClusterState.self, from: bytes) { return (state, false) }
        } else if version == ClusterStateVersion3.number {
            if let old = try? JSON.decode(ClusterStateVersion3.self, from: bytes) { return (old.migrated, true) }
        } else {
            throw .configuration(
                "\(stateFile) has version \(version), and this program reads version "
                    + "\(ClusterState.currentVersion): use the program that made it, or name another --dir")
        }
        throw .configuration(
            "\(stateFile) is damaged: restore it, or remove the workspace once none of its nodes run")
    }

    /// Writes a `cluster.json` of version 3 in the current version, and leaves any other file alone. The caller holds
    /// the lock of the folder, so no supervisor of an earlier program needs the file any more.
    package func migrateState() throws(Failure) {
        guard try storedState().isVersion3 else { return }
        let lock = try lock(lockFile)
        defer { close(lock) }
        try FileStore.replace(stateFile, with: JSON.text(try state()), mode: 0o600)
    }

    /// The topology that was parsed last, with its text. Parsing takes milliseconds, and a start needs it many times.
    private static let lastTopology = Mutex<(text: [UInt8], topology: ClusterTopology)?>(nil)

    package func topology() throws(Failure) -> ClusterTopology {
        guard hasCluster else { throw .noCluster(workspace: root) }
        let text = try? FileStore.bytes(topologyFile)
        if let last = Self.lastTopology.withLock({ $0 }), last.text == text { return last.topology }
        let topology = try Failure.configuring { try TopologyFile.topology(path: topologyFile) }
        // Another command may have replaced the file meanwhile.
        if let text, text == (try? FileStore.bytes(topologyFile)) {
            Self.lastTopology.withLock { $0 = (text, topology) }
        }
        return topology
    }

    /// Whether the files describe a cluster whose nodes run on this machine (docs/operating/deployment.md,
    /// "By hand").
    package func isLocal() throws(Failure) -> Bool {
        let isConnected = try state().seeds != nil
        return try topology().isOneMachine && !isConnected
    }

    /// Reads, changes and writes the state in one step. Other commands on the same workspace wait until the step is
    /// complete.
    package func update(_ change: (inout ClusterState) throws(Failure) -> Void) throws(Failure) {
        guard hasCluster else { throw .noCluster(workspace: root) }
        let lock = try lock(lockFile)
        defer { close(lock) }
        let stored = try storedState()
        var state = stored.state
        try change(&state)
        guard state != stored.state else { return }
        // A supervisor locks the folder. One that has not migrated the file may be unable to read the current version.
        let keepsVersion3 = stored.isVersion3 && FileStore.isLocked(root)
        let text = keepsVersion3 ? JSON.text(ClusterStateVersion3(state)) : JSON.text(state)
        try FileStore.replace(stateFile, with: text, mode: 0o600)
    }

    /// Waits until no other process holds this lock. It is held until the caller closes the descriptor.
    package func lock(_ path: String) throws(Failure) -> Int32 {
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

extension Failure {
    package static func noCluster(workspace: String) -> Failure {
        Failure(
            .noCluster,
            "there is no cluster in \(workspace): 'suanpan cluster up' makes one. "
                + "'suanpan cluster list' shows the clusters of this machine, and --dir names one")
    }

    package static func notRunning(workspace: String) -> Failure {
        Failure(.notRunning, "the cluster in \(workspace) does not run: start it with 'suanpan cluster up'")
    }
}
