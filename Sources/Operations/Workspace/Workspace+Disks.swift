import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFileFormats
import SuanpanFiles
import SuanpanWire

/// Disks that are empty, useless, or given up. A node on an empty disk just starts, and its shards refill it.
extension Workspace {
    /// Why a node has no usable data, and what to do. `nil` = it has, or the cluster is not bootstrapped yet.
    package func diskProblem(of node: ClusterState.Node, isStopped: Bool = true) -> NodeStatus.NotVoting? {
        guard hasData(node.id) else {
            guard (try? state())?.bootstrap == .done else { return nil }
            let advice = isStopped ? "suanpan cluster restart \(node.id)" : "it joins when its shards have leaders"
            return NodeStatus.NotVoting("its disk is empty", do: advice)
        }
        guard isStopped else { return nil }
        if let denied = deniedFile(of: node.id) { return NodeStatus.NotVoting(denied.why, do: denied.advice) }
        do { _ = try FileStore.bytesIfPresent(identityFile(node.id)) } catch {
            return NodeStatus.NotVoting(
                "its disk is unreadable (\(error))", do: "check the disk and the system's limits")
        }
        // The disk may have payments that no other one has.
        let advice = "move \(dataDirectory(node.id)) to a safe place; suanpan cluster restart \(node.id)"
        guard incarnation(of: node.id) != nil else {
            return NodeStatus.NotVoting("its file 'identity' is missing or damaged", do: advice)
        }
        guard isGivenUp(node) else { return nil }
        return NodeStatus.NotVoting("its data was given up when its shards were recovered", do: advice)
    }

    /// The first of a node's files that this user may not use.
    private func deniedFile(of node: NodeID, access: Int32 = R_OK | W_OK) -> DeniedFile? {
        let data = dataDirectory(node)
        let files = (FileStore.names(data) ?? []).filter { FileName($0) != nil }.map { "\(data)/\($0)" }
        return ([nodeDirectory(node), data] + files).lazy.compactMap { DeniedFile($0, in: root, access: access) }.first
    }

    /// Throws an error if this user may not read a file of these nodes.
    package func requireReadableDisks(of nodes: [NodeID]) throws(Failure) {
        for node in nodes { if let denied = deniedFile(of: node, access: R_OK) { throw Failure(.file, "\(denied)") } }
    }

    /// The first file that another user has left here, as far down as the nodes' data. The advice covers the whole
    /// folder, so a folder without a cluster has none.
    package var foreignFile: DeniedFile? {
        FileStore.stamp(stateFile).isEmpty ? nil : DeniedFile.foreign(in: root, depth: 3, mending: root)
    }

    /// The error for a node that must not start with what is on its disk. `nil` = it may.
    package func refusal(of node: ClusterState.Node) -> Failure? {
        guard hasData(node.id), let problem = diskProblem(of: node) else { return nil }
        return .configuration("node \(node.id) cannot start, because \(problem.why): \(problem.advice)")
    }

    /// Whether `admin recover` has continued without the disk that the node has. Only the workspace knows that.
    package func isGivenUp(_ node: ClusterState.Node) -> Bool {
        guard let lost = node.lostIncarnation, let incarnation = incarnation(of: node.id) else { return false }
        return incarnation <= lost
    }

    /// The incarnation of the node's disk; `nil` = the disk has no readable identity.
    private func incarnation(of node: NodeID) -> Incarnation? {
        (try? FileStore.bytes(identityFile(node))).flatMap { NodeIdentity($0) }?.replica.incarnation
    }

    func identityFile(_ node: NodeID) -> String { "\(dataDirectory(node))/\(FileName.identity)" }

    /// Empties the data directory of a stopped node.
    package func wipe(_ node: NodeID) throws(Failure) {
        let (data, former) = (dataDirectory(node), "\(nodeDirectory(node))/former-data")
        // The node must never find a part of its files, so they leave in one step.
        try FileStore.removeAll(former)
        if FileStore.exists(data) { try FileStore.move(data, to: former) }
        try FileStore.removeAll(former)
    }

    /// A restored cluster is bootstrapped, and has its participants.
    package func noteRestored() throws { try update { ($0.bootstrap, $0.isImported) = (.done, true) } }

    /// Throws an error if the cluster was bootstrapped, and no node on this machine has any data left. A workspace of
    /// `cluster connect` never had any.
    package func requireData() throws(Failure) {
        let state = try state()
        guard state.bootstrap == .done, state.seeds == nil else { return }
        if !state.nodes.contains(where: { hasData($0.id) }) { throw allDisksLost }
    }

    package var allDisksLost: Failure {
        .configuration(
            "the cluster in \(root) has run before, and no node has its data any more. It is bootstrapped only once. "
                + "Bring the data directories back, or restore a backup: 'suanpan admin restore DIR'. "
                + "Without both, the payments are lost: 'suanpan cluster purge' makes room for a new cluster, "
                + "which has another id")
    }
}
