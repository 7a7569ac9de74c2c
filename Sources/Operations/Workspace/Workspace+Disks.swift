import SuanpanClearingModel
import SuanpanClient
import SuanpanFileFormats
import SuanpanWire

/// Disks that are empty, useless, or given up. A node on an empty disk just starts, and its shards refill it.
extension Workspace {
    /// Why a node has no usable data, and what to do. `nil` = it has, or the cluster is not founded yet.
    func diskProblem(of node: ClusterState.Node, isStopped: Bool = true) -> NodeStatus.NotVoting? {
        guard hasData(node.nodeID) else {
            guard (try? state())?.founding == .done else { return nil }
            let advice = isStopped ? "suanpan cluster restart \(node.id)" : "it joins when its shards have leaders"
            return NodeStatus.NotVoting("its disk is empty", do: advice)
        }
        guard isStopped else { return nil }
        // The disk may have payments that no other one has.
        let advice = "move \(dataDirectory(node.nodeID)) to a safe place; suanpan cluster restart \(node.id)"
        guard incarnation(of: node.nodeID) != nil else {
            return NodeStatus.NotVoting("its file 'identity' is missing or damaged", do: advice)
        }
        guard isGivenUp(node) else { return nil }
        return NodeStatus.NotVoting("its data was given up when its shards were recovered", do: advice)
    }

    /// The error for a node that must not start with what is on its disk. `nil` = it may.
    func refusal(of node: ClusterState.Node) -> LaunchError? {
        guard hasData(node.nodeID), let problem = diskProblem(of: node) else { return nil }
        return .configuration(
            "node \(node.id) cannot start, because \(problem.why): \(problem.advice)\(flag)")
    }

    /// Whether `cluster recover` has continued without the disk that the node has. Only the workspace knows that.
    func isGivenUp(_ node: ClusterState.Node) -> Bool {
        guard let lost = node.lostIncarnation, let incarnation = incarnation(of: node.nodeID) else { return false }
        return incarnation <= lost
    }

    /// That of the node's disk; `nil` = it has no readable identity.
    private func incarnation(of node: NodeID) -> Incarnation? {
        (try? FileStore.bytes("\(dataDirectory(node))/\(FileName.identity)")).flatMap { NodeIdentity($0) }?.replica
            .incarnation
    }

    /// Empties the data directory of a stopped node.
    func wipe(_ node: NodeID) throws(LaunchError) {
        let (data, former) = (dataDirectory(node), "\(nodeDirectory(node))/former-data")
        // The node must never find a part of its files, so they leave in one step.
        try FileStore.removeAll(former)
        if FileStore.exists(data) { try FileStore.move(data, to: former) }
        try FileStore.removeAll(former)
    }

    /// Waits until all Raft groups of a node whose process has ended have a quorum without it.
    ///
    /// A leader without a quorum steps down within `Limits.electionTimeoutMaximum`. So a leader that leads for longer
    /// has a quorum, and the ended node is not part of it.
    func awaitQuorum(without node: NodeID, progress: (String) -> Void) async throws {
        progress("checking that every shard has a quorum without node \(node); this takes up to 10 s")
        var since: [UInt16: (term: UInt64, at: MonotonicTime)] = [:]
        var waiting: [ShardID] = []
        let hasQuorum = try await waitUntil(for: .seconds(10)) {
            let groups = try await survey().groups
            let led = groups.filter { $0.leader != nil && $0.leader != node.rawValue }
            let now = Clocks.monotonic()
            since = since.filter { id, first in led.contains { $0.id == id && $0.term == first.term } }
            since.merge(led.map { ($0.id, ($0.term, now)) }) { first, _ in first }
            waiting = groups.filter { group in
                group.replicas.contains(node.rawValue)
                    && now <= (since[group.id]?.at ?? now) + Limits.electionTimeoutMaximum * 2
            }.map { ShardID($0.id) }
            return waiting.isEmpty
        }
        if hasQuorum { return }
        throw LaunchError.failed(
            "no quorum for \(waiting.named) without node \(node). Nothing was removed. Bring the other nodes back "
                + "first: see 'suanpan cluster status\(flag)'. If their data is lost for good, see 'suanpan cluster "
                + "recover\(flag)'")
    }

    /// Nodes that do not run, and whose data their shards may still need.
    package func stoppedWithData() throws(LaunchError) -> [NodeID] {
        let running = try supervision()?.runningNodes ?? []
        return try state().nodes.filter { !running.contains($0.nodeID) && hasData($0.nodeID) && !isGivenUp($0) }.map(
            \.nodeID)
    }
}

extension ClusterStatus {
    /// Throws an error if only these nodes have runs or old entries that others still need, or one side of a fork.
    func requireRuns(without nodes: [NodeID]) throws(LaunchError) {
        let isContradicting = self.nodes.contains { node in
            nodes.contains(NodeID(node.id))
                && node.notVoting.contains { $0.reason.why.hasPrefix(NodeStatus.NotVoting.contradiction) }
        }
        if isContradicting || blockers?.contains(where: { $0.reason.kind == .forked }) == true {
            throw .failed(
                "replicas differ, and this disk may have the only copy of payments: move its data away instead")
        }
        let needed = shards(wholeOnlyOn: nodes.map(\.rawValue))
        guard needed.isEmpty else {
            throw .failed("old payments would be lost: the other replicas of \(needed.named) still fetch them. Wait")
        }
    }
}
