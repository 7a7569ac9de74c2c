import ClearingModel
import Glibc
import Wire

/// Brings a node back with an empty disk.
///
/// ```
///  check that every shard has a quorum without the node ──▶ move the old data away ──▶ new incarnation and empty disk
///      ──▶ start the node ──▶ replace its replicas ──▶ remove the old data
/// ```
/// If the check fails, nothing has changed. If the command is interrupted later, the next attempt continues where it
/// stopped.
extension Launcher {
    /// Waits until all these Raft groups have a quorum without a node whose process has ended.
    ///
    /// A leader without a quorum steps down within `Limits.electionTimeoutMaximum`. So a leader that leads for longer
    /// has a quorum, and the ended node is not part of it.
    package func awaitQuorum(without node: NodeID, in shards: [ShardID], _ deadline: Deadline) throws(LaunchError) {
        let maximumWait = Deadline(seconds: min(10, deadline.seconds))
        progress(
            "checking that every shard has a quorum without node \(node); this takes up to \(maximumWait.seconds) s")
        let topology = try workspace.topology()
        var since: [ShardID: (term: UInt64, at: UInt64)] = [:]
        while true {
            let status = try workspace.status(topology)
            let now = Deadline.now()
            var waiting: [ShardID] = []
            for group in status.groups where shards.contains(ShardID(group.id)) {
                let shard = ShardID(group.id)
                guard let leader = group.leader, leader != node.rawValue else {
                    since[shard] = nil
                    waiting.append(shard)
                    continue
                }
                if since[shard]?.term != group.term { since[shard] = (group.term, now) }
                if now - since[shard]!.at <= Limits.electionTimeoutMaximum.nanoseconds * 2 { waiting.append(shard) }
            }
            if waiting.isEmpty { return }
            if shouldStop() { throw .interrupted }
            if maximumWait.hasPassed {
                let down = status.nodes.filter { $0.state != .running && $0.id != node.rawValue }
                    .map { "node \($0.id) is \($0.state.rawValue)" }
                throw .failed(
                    "no quorum for \(ShardList(waiting.map(\.rawValue)).named) without node \(node)"
                        + (down.isEmpty ? "" : " (\(down.joined(separator: ", ")))")
                        + ". Nothing was changed. Bring the other nodes back first. If their data is lost for good, "
                        + "see 'suanpan cluster recover\(workspace.flag)'")
            }
            Deadline.pause(milliseconds: 50)
        }
    }

    /// Checks whether a node may get an empty disk. Changes nothing. Every error names a command that works.
    ///
    /// - Parameter wipe: whether the data of the node may be removed. Without it, existing data is an error.
    /// - Returns: whether an earlier attempt was interrupted after it had set the old data aside. Then this attempt
    ///   continues it.
    package func checkRejoin(_ node: NodeID, wipe: Bool) throws(LaunchError) -> Bool {
        let state = try workspace.state()
        guard let entry = state.node(node) else {
            throw .usage("there is no node \(node): nodes are 1 to \(state.nodes.count)")
        }
        let (hasData, hasIdentity) = (workspace.hasData(node), workspace.hasIdentity(node))
        if workspace.isReturning(entry) { return true }
        let flag = workspace.flag
        guard !entry.isRunning else {
            let number = NodeStatus.fetch(entry)?.incarnation ?? entry.incarnation
            throw .failed(
                "node \(node) runs, as incarnation \(number). If its disk was formatted by hand, 'suanpan cluster "
                    + "rejoin \(node) --incarnation \(number)\(flag)' adds it to its shards. If its disk is lost "
                    + "or useless, type 'suanpan cluster kill \(node)\(flag)', then this command again")
        }
        guard wipe || !hasData else {
            let remedy =
                if entry.rejoin == .needed {
                    "its shards were recovered without this data, and cannot use it any more. Add --wipe to delete it"
                } else if hasIdentity {
                    "'suanpan cluster restart \(node)\(flag)' starts the node with this data. To delete it, add --wipe"
                } else {
                    "the file 'identity' is lost, so the node cannot start with this data. Add --wipe to delete it"
                }
            throw .configuration("\(workspace.dataDirectory(node)) holds data: \(remedy)")
        }
        let others = state.nodes.filter { $0.nodeID != node }
        guard others.contains(where: { $0.isRunning || workspace.hasIdentity($0.nodeID) }) else {
            throw .failed(
                "no other node has data that could fill the new disk of node \(node). If no disk can be brought back, "
                    + "the payments are lost, and 'suanpan cluster purge\(flag)' removes the cluster")
        }
        return false
    }

    /// Gives a stopped node an empty disk and a new incarnation, or continues an interrupted earlier attempt.
    /// Afterwards the caller starts the node, replaces its replicas in every group, and calls `endRejoin`.
    package func beginRejoin(_ node: NodeID) throws(LaunchError) -> ReplicaID {
        let state = try workspace.state()
        guard let entry = state.node(node) else {
            throw .configuration("\(workspace.stateFile) has no node \(node): restore it")
        }
        // The new disk would keep a changed topology for good.
        let topology = try workspace.topology()
        for other in state.nodes where other.nodeID != node {
            try OriginalTopology(in: workspace.dataDirectory(other.nodeID))
                .checkIfReadable(topology, from: workspace.topologyFile)
        }
        let data = workspace.dataDirectory(node)
        if entry.rejoin == .formatted, workspace.hasIdentity(node) {
            return ReplicaID(node: node, incarnation: Incarnation(entry.incarnation))
        }
        if entry.rejoin == .begun || entry.rejoin == .formatted {
            // An earlier attempt has moved the old data away. Without an identity no node can use what is here now.
            try FileStore.removeAll(data)
        } else if workspace.hasData(node) {
            try setAside(node)
        }
        // Save the new incarnation before the disk is prepared, so that no incarnation is ever used twice.
        let replica = ReplicaID(node: node, incarnation: Incarnation(newestIncarnation(of: entry, in: state) + 1))
        try note(.begun, of: replica)
        try formatData(node, topology: topology, incarnation: replica.incarnation)
        try note(.formatted, of: replica)
        return replica
    }

    /// Moves the data of a node away. It is kept until the node is back.
    func setAside(_ node: NodeID) throws(LaunchError) {
        let data = workspace.dataDirectory(node)
        try FileStore.removeAll(formerData(node))
        guard rename(data, formerData(node)) == 0 else { throw .file(path: data, action: "set aside", code: errno) }
    }

    /// The highest known incarnation of a node. The other nodes may know a higher one than the launcher, if an operator
    /// prepared a disk by hand.
    private func newestIncarnation(of node: ClusterState.Node, in state: ClusterState) -> UInt32 {
        let members = state.running.compactMap { NodeStatus.fetch($0) }.flatMap(\.shards).flatMap(\.replicas)
        return members.filter { $0.node == node.id }.map(\.incarnation).reduce(node.incarnation, max)
    }

    private func note(_ step: ClusterState.Node.Rejoin, of replica: ReplicaID) throws(LaunchError) {
        try workspace.update { state in
            state.update(replica.node) {
                $0.incarnation = replica.incarnation.rawValue
                $0.rejoin = step
            }
        }
    }

    /// Removes the old data. Call this when the new replicas vote in every group.
    package func endRejoin(_ node: NodeID) throws(LaunchError) {
        try FileStore.removeAll(formerData(node))
        try workspace.update { state in state.update(node) { $0.rejoin = nil } }
    }

    /// The directory that keeps the node's old data until the node is back.
    private func formerData(_ node: NodeID) -> String { "\(workspace.nodeDirectory(node))/former-data" }

    /// Waits until the new replica votes in every group, no older replica of the same node is a member, and the new
    /// replica has caught up.
    package func awaitReplica(_ replica: ReplicaID, in shards: [ShardID], _ deadline: Deadline) throws(LaunchError) {
        var catchUp = CatchUp(node: replica.node)
        while true {
            var waiting = shards
            for report in try workspace.state().running.compactMap({ NodeStatus.fetch($0) }) {
                for shard in report.shards where shard.isLeader && shard.holds(replica) {
                    waiting.removeAll { $0.rawValue == shard.id }
                }
            }
            if waiting.isEmpty, try catchUp.poll(workspace) != nil { return }
            let missing = ShardList((waiting.isEmpty ? shards : waiting).map(\.rawValue)).named
            try keepWaiting(
                milliseconds: 200, deadline,
                orThrow: .timeout(
                    waitingFor: "node \(replica.node) as a voter of every shard", seconds: deadline.seconds,
                    state: "not yet in \(missing); to continue, type the same command again"))
        }
    }

    /// Marks nodes whose shards continue without them. These nodes must not start with their old data, even if that
    /// data is found again.
    ///
    /// - Returns: the nodes as they were before, for `unmarkLost`.
    @discardableResult
    package func markLost(_ nodes: [NodeID]) throws(LaunchError) -> [ClusterState.Node] {
        let before = try workspace.state().nodes.filter { nodes.contains($0.nodeID) }
        try workspace.update { state in
            for node in nodes { state.update(node) { $0.rejoin = .needed } }
        }
        return before
    }

    /// Undoes `markLost`, if no shard has continued without these nodes.
    package func unmarkLost(_ nodes: [ClusterState.Node]) throws(LaunchError) {
        try workspace.update { state in
            for node in nodes { state.update(node.nodeID) { $0.rejoin = node.rejoin } }
        }
    }

    /// How to rejoin the nodes that are marked as lost: one sentence for each.
    package func rejoinAdvice() throws(LaunchError) -> [String] {
        try workspace.state().nodes.filter { $0.rejoin == .needed }.compactMap { workspace.mustRejoin($0)?.description }
    }

    /// Nodes that do not run, and whose data their shards may still need.
    package func stoppedWithData() throws(LaunchError) -> [NodeID] {
        try workspace.state().nodes.filter { !$0.isRunning && $0.rejoin != .needed && workspace.hasData($0.nodeID) }
            .map(\.nodeID)
    }
}
