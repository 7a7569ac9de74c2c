import ClearingModel
import Glibc

/// Creates and starts a local cluster of real processes. Call it only from the main thread, because processes in the
/// foreground end together with the thread that started them.
package struct Launcher {
    /// Writes the topology, the node and its incarnation into an empty data directory. Without this identity a node
    /// does not start, so it never mistakes an erased disk for its own.
    package typealias Format = (_ workspace: String, _ topology: ClusterTopology, _ replica: ReplicaID) throws -> Void

    package let workspace: Workspace
    package var binary = ChildProcess.ownBinary
    package var startSeconds = 30
    package var stopSeconds = 15
    /// How long a restarted node may take to catch up with its shards.
    package var catchUpSeconds = 600
    /// Checked during every wait. `true` ends the wait with `LaunchError.interrupted`.
    package var shouldStop: () -> Bool = { false }
    package var progress: (String) -> Void
    let format: Format
    /// The cluster's `stops` when this command began; `nil` = the launcher may always start nodes.
    var stops: Int?

    package init(workspace: Workspace, format: @escaping Format, progress: @escaping (String) -> Void) {
        self.workspace = workspace
        self.format = format
        self.progress = progress
    }

    /// Creates a new cluster in the workspace: topology, certificates and data directories. Does not start it. This
    /// process becomes its owner.
    ///
    /// - Parameter isForHere: whether the nodes will run on this machine. Then nothing is created if they could not
    ///   listen on their ports.
    package func create(_ request: Request, isForHere: Bool = true) throws(LaunchError) {
        guard !workspace.hasCluster else {
            throw .configuration(
                "there is a cluster in \(workspace.root) already: 'suanpan cluster purge\(workspace.flag)' removes it")
        }
        try removeUnfinished()
        let names = FileStore.names(workspace.root) ?? []
        let others = ["certificates", "topology.yaml", "central-bank.json", "agreements.csv", "codes"]
        if let rest = names.first(where: { $0.hasPrefix("node-") || others.contains($0) }) {
            throw .configuration(
                "\(workspace.root) has '\(rest)' but no cluster.json: restore that file, remove the workspace, "
                    + "or name another with --dir")
        }
        do {
            try make(request, isForHere: isForHere)
        } catch {
            _ = try? removeUnfinished()
            throw error
        }
    }

    /// Removes the files of a cluster whose creation was interrupted. Its nodes have never run. Returns whether there
    /// was one.
    @discardableResult
    func removeUnfinished() throws(LaunchError) -> Bool {
        guard !workspace.hasCluster, FileStore.exists(workspace.unfinishedFile) else { return false }
        for name in FileStore.names(workspace.root) ?? []
        where name.hasPrefix("node-") || name.hasPrefix("topology.yaml") || name == "certificates" {
            try FileStore.removeAll("\(workspace.root)/\(name)")
        }
        // Remove this file last, so that an interrupted removal can be repeated.
        try FileStore.removeAll(workspace.unfinishedFile)
        return true
    }

    private func make(_ request: Request, isForHere: Bool) throws(LaunchError) {
        var topology = try request.topology()
        // Which ports are free here means nothing to other machines.
        if isForHere || topology.isOneMachine {
            topology = try request.topology(base: PortProbe.freeBase(nodes: topology.nodes.count))
        }
        let nodes = topology.nodes.map { ClusterState.Node($0) }
        if isForHere { try checkPorts(of: nodes) }
        if let warning = topology.warning { progress("warning: \(warning)") }
        try FileStore.makeDirectory(workspace.root)
        var state = ClusterState(
            cluster: topology.cluster.description, nodes: nodes, allowFaults: request.allowFaults,
            participants: request.population?.participants.count ?? 0)
        state.owner = ProcessIdentity.current
        if request.banksAuthorise { state.banks = ClusterState.Banks() }
        try FileStore.replace(workspace.unfinishedFile, with: state.encoded(), mode: 0o600)
        let participants = request.population?.certified ?? []
        progress("issuing certificates for every node and \(participants.count) participants")
        try workspace.certificates.make(
            cluster: topology.cluster, nodes: topology.nodes.map(\.id), participants: participants)
        try FileStore.replace(workspace.topologyFile, with: TopologyFile.text(topology))
        for node in topology.nodes {
            try FileStore.makeDirectory(workspace.nodeDirectory(node.id))
            try FileStore.replace(
                workspace.nodeFile(node.id),
                with: NodeFile.text(
                    node.id, allowFaults: request.allowFaults, logLevel: request.logLevel, logFormat: request.logFormat,
                    metrics: isForHere ? nil : topology.metricsAddress(of: node)))
            try formatData(node.id, topology: topology, incarnation: Incarnation(1))
        }
        // Do this last. It marks the cluster as complete.
        guard rename(workspace.unfinishedFile, workspace.stateFile) == 0 else {
            throw .file(path: workspace.stateFile, action: "create", code: errno)
        }
        KnownClusters.add(workspace, topology.cluster)
    }

    func formatData(_ node: NodeID, topology: ClusterTopology, incarnation: Incarnation) throws(LaunchError) {
        let path = workspace.dataDirectory(node)
        try FileStore.makeDirectory(path, mode: 0o700)
        do {
            try format(path, topology, ReplicaID(node: node, incarnation: incarnation))
        } catch {
            throw .failed("the data directory \(path) cannot be prepared: \(error)")
        }
    }

    /// Starts all nodes that do not run, and the banks. Ends the faults that have outlived the cluster. This process
    /// must be the owner: see `create` and `claim`.
    ///
    /// - Parameter foreground: whether all of them end together with this process.
    package func start(foreground: Bool) throws(LaunchError) {
        try readTopology()
        try writeTargets()
        try forgetFaults(onlyOwn: true)
        try endBanksWithoutNodes()
        let state = try workspace.state()
        // A console outlives nodes that were killed, and still has its port.
        endConsole(of: state)
        let stopped = state.nodes.filter { !$0.isRunning }
        try checkPorts(of: stopped)
        try checkSpace(for: stopped)
        let launcher = try untilStopped()
        try workspace.update { state throws(LaunchError) in
            try requireOwnership(in: state)
            // These requests were meant for an earlier launcher.
            try FileStore.removeAll(workspace.requestDirectory)
            state.launcher = foreground ? ProcessIdentity.current : nil
        }
        for node in stopped {
            if node.rejoin == .needed, let error = workspace.mustRejoin(node) {
                progress(error.description)
            } else {
                try launcher.startNode(node.nodeID, foreground: foreground)
            }
        }
        launcher.startBanks()
    }

    /// Throws an error if the node's shards continued without it after `cluster recover`. Its data contradicts theirs.
    func requireUsableData(_ node: NodeID, in state: ClusterState) throws(LaunchError) {
        guard let entry = state.node(node), entry.rejoin == .needed, let error = workspace.mustRejoin(entry) else {
            return
        }
        throw error
    }

    /// Starts one node, and does not wait for its first response.
    package func startNode(_ node: NodeID, foreground: Bool) throws(LaunchError) {
        try launch(.node(node), foreground: foreground)
    }

    /// Starts a program if it does not run. If its process id cannot be saved, for example because the disk is
    /// full, the process is ended again. Otherwise no command could find it.
    func launch(_ program: ClusterProgram, foreground: Bool) throws(LaunchError) {
        var started: ProcessIdentity?
        do throws(LaunchError) {
            try workspace.update { state throws(LaunchError) in
                if foreground, state.launcher != ProcessIdentity.current { throw .takenOver(workspace: workspace.root) }
                try requireNoStop(in: state)
                // A launcher that has died has taken its nodes with it. This program does not belong to it.
                if let launcher = state.launcher, !launcher.isAlive { state.launcher = nil }
                // If `cluster restart` starts a cluster without running nodes, the earlier owner loses the cluster.
                if state.running.isEmpty, state.launcher == nil, state.owner != .current { state.owner = nil }
                if case .node(let node) = program { try requireUsableData(node, in: state) }
                if let old = state[program] {
                    if old.isAlive { return }
                    _ = ChildProcess.reap(old.pid)
                }
                if let running = program.find(in: workspace) {
                    state[program] = running
                    return
                }
                if case .node(let node) = program {
                    let offset = workspace.logSize(node)
                    state.update(node) { $0.logOffset = offset }
                }
                let process = try program.spawn(
                    in: workspace, binary: binary, parent: foreground ? getpid() : nil,
                    group: try program.cpuCgroup(in: state))
                started = process
                state[program] = process
            }
        } catch {
            if let started { ChildProcess.end(started.pid) }
            throw error
        }
    }

    /// Waits until every group has a leader, including the directory, and every shard an open business day. If nodes
    /// end during the wait, throws an error with the ends of their logs.
    package func awaitLeaders() throws(LaunchError) {
        try awaitStatus("a leader and a business day for every shard") {
            $0.leaderless.isEmpty && $0.withoutDay.isEmpty
        } report: { status in
            if status.leaderless.isEmpty { return status.dayReasons.joined(separator: "; ") }
            let absent = status.nodes.filter { $0.state != .running }.map { "node \($0.id) is \($0.state.rawValue)" }
            return "no leader for \(ShardList(status.leaderless.map(\.id)).named)"
                + (absent.isEmpty ? "" : "; " + absent.joined(separator: ", "))
        }
    }

    /// Waits until every shard has applied a version of the directory.
    package func awaitDirectory(_ version: DirectoryVersion) throws(LaunchError) {
        try awaitStatus("directory version \(version) on every shard") { status in
            status.groups.allSatisfy { $0.leader != nil && $0.directoryVersion >= version.rawValue }
        } report: { status in
            let behind = status.groups.filter { $0.directoryVersion < version.rawValue }
            return behind.map { "shard \($0.id) has version \($0.directoryVersion)" }.joined(separator: ", ")
        }
    }

    /// Waits until every shard has applied a version of the directory, for 10 s at most. Nodes may be down meanwhile.
    /// Names the shards that have not, as in `shard 2`; `nil` = all have.
    package func shards(behind version: DirectoryVersion) throws(LaunchError) -> String? {
        let (topology, deadline) = (try workspace.topology(), Deadline(seconds: 10))
        while true {
            let groups = ClusterStatus.take(state: try workspace.state(), topology: topology).groups
            let behind = groups.filter { $0.leader == nil || $0.directoryVersion < version.rawValue }
            if behind.isEmpty { return nil }
            if deadline.hasPassed { return ShardList(behind.map(\.id)).named }
            Deadline.pause(milliseconds: 50)
        }
    }

    private func awaitStatus(
        _ what: String, _ condition: (ClusterStatus) -> Bool, report: (ClusterStatus) -> String
    ) throws(LaunchError) {
        let topology = try workspace.topology()
        var deadline = Deadline(seconds: startSeconds)
        var hasDeaths = false
        while true {
            let state = try workspace.state()
            let status = ClusterStatus.take(state: state, topology: topology)
            let dead = state.nodes.filter { $0.process != nil && !$0.isRunning }
            if dead.isEmpty {
                if condition(status) { return }
            } else if !status.nodes.contains(where: { $0.state == .unresponsive || $0.state == .starting }) {
                throw death(of: dead)
            } else if !hasDeaths {
                // A node that does not respond yet may end too. Wait a moment for it, to name all of them at once.
                hasDeaths = true
                deadline = Deadline(seconds: 2)
            }
            try keepWaiting(
                deadline,
                orThrow: dead.isEmpty
                    ? .timeout(waitingFor: what, seconds: startSeconds, state: report(status)) : death(of: dead))
        }
    }

    /// The error for nodes whose processes have ended.
    private func death(of nodes: [ClusterState.Node]) -> LaunchError {
        .several(
            nodes.compactMap { node in
                node.process.map { ClusterProgram.node(node.nodeID).death($0.pid, in: workspace) }
            })
    }

    /// Pauses before the next poll of a wait. Ends the wait if the user stops the command, or if the time is over.
    func keepWaiting(
        milliseconds: Int = 50, _ deadline: Deadline, orThrow error: @autoclosure () -> LaunchError
    ) throws(LaunchError) {
        if shouldStop() { throw .interrupted }
        if deadline.hasPassed { throw error() }
        Deadline.pause(milliseconds: milliseconds)
    }
}
