import ClearingModel
import SuanpanClient
import Wire

/// Brings a node back with an empty disk.
///
/// ```
///  check that every shard has a quorum without the node ──▶ move the old data away ──▶ new incarnation and empty disk
///      ──▶ start the node ──▶ replace its replicas ──▶ remove the old data
/// ```
/// If the check fails, nothing has changed. If the command is interrupted later, the next attempt continues where it
/// stopped.
extension Workspace {
    /// Waits until all Raft groups of a node whose process has ended have a quorum without it.
    ///
    /// A leader without a quorum steps down within `Limits.electionTimeoutMaximum`. So a leader that leads for longer
    /// has a quorum, and the ended node is not part of it.
    func awaitQuorum(without node: NodeID, _ timeout: Duration, progress: (String) -> Void) async throws {
        let maximumWait = min(.seconds(10), timeout)
        progress(
            "checking that every shard has a quorum without node \(node); this takes up to "
                + "\(maximumWait.components.seconds) s")
        let topology = try topology()
        let shards = topology.shards(on: node)
        var since: [UInt16: (term: UInt64, at: MonotonicTime)] = [:]
        var waiting = shards
        let hasQuorum = try await waitUntil(for: maximumWait) {
            let led = try await survey(topology).groups.filter { $0.leader != nil && $0.leader != node.rawValue }
            let now = Clocks.monotonic()
            since = since.filter { id, first in led.contains { $0.id == id && $0.term == first.term } }
            since.merge(led.map { ($0.id, ($0.term, now)) }) { first, _ in first }
            waiting = shards.filter { now <= (since[$0.rawValue]?.at ?? now) + Limits.electionTimeoutMaximum * 2 }
            return waiting.isEmpty
        }
        if hasQuorum { return }
        throw LaunchError.failed(
            "no quorum for \(waiting.named) without node \(node). Nothing was changed. Bring the other nodes back "
                + "first: see 'suanpan cluster status\(flag)'. If their data is lost for good, see 'suanpan cluster "
                + "recover\(flag)'")
    }

    /// Checks whether a node may get an empty disk. Changes nothing. Every error names a command that works.
    ///
    /// - Parameter wipe: whether the data of the node may be removed. Without it, existing data is an error.
    /// - Returns: whether an earlier attempt was interrupted after it had set the old data aside. Then this attempt
    ///   continues it.
    package func checkRejoin(_ node: NodeID, wipe: Bool) async throws -> Bool {
        let (state, running) = (try state(), try supervision()?.runningNodes ?? [])
        guard let entry = state.node(node) else {
            throw LaunchError.usage("there is no node \(node): nodes are 1 to \(state.nodes.count)")
        }
        if isReturning(entry) { return true }
        guard !running.contains(node) else {
            let number = await NodeStatus.fetch(entry)?.incarnation ?? entry.incarnation
            throw LaunchError.failed(
                "node \(node) runs, as incarnation \(number). If its disk was formatted by hand, 'suanpan cluster "
                    + "rejoin \(node) --incarnation \(number)\(flag)' adds it to its shards. If its disk is lost "
                    + "or useless, type 'suanpan cluster kill \(node)\(flag)', then this command again")
        }
        guard wipe || !hasData(node) else {
            let remedy =
                mustRejoin(entry) == nil
                ? "'suanpan cluster restart \(node)\(flag)' starts the node with this data. To delete it, add --wipe"
                : "the node cannot start with it any more. Add --wipe to delete it"
            throw LaunchError.configuration("\(dataDirectory(node)) holds data: \(remedy)")
        }
        let others = state.nodes.filter { $0.nodeID != node }
        guard others.contains(where: { running.contains($0.nodeID) || hasIdentity($0.nodeID) }) else {
            throw LaunchError.failed(
                "no other node has data that could fill the new disk of node \(node). If no disk can be brought back, "
                    + "the payments are lost, and 'suanpan cluster purge\(flag)' removes the cluster")
        }
        return false
    }

    /// Gives a stopped node an empty disk and a new incarnation, or continues an interrupted earlier attempt.
    /// Afterwards the caller starts the node, replaces its replicas in every group, and calls `endRejoin`.
    package func beginRejoin(_ node: NodeID) async throws -> ReplicaID {
        let state = try state()
        guard let entry = state.node(node) else {
            throw LaunchError.configuration("\(stateFile) has no node \(node): restore it")
        }
        // The new disk would keep a changed topology for good.
        let topology = try topology()
        for other in state.nodes where other.nodeID != node {
            try OriginalTopology(in: dataDirectory(other.nodeID)).checkIfReadable(topology, from: topologyFile)
        }
        // The other nodes may know a higher incarnation than the state, if an operator has prepared a disk by hand.
        let members = try await reports().flatMap(\.shards).flatMap(\.replicas).filter { $0.node == entry.id }
        let newest = members.map(\.incarnation).reduce(entry.incarnation, max)
        let data = dataDirectory(node)
        if entry.rejoin == .formatted, hasIdentity(node) {
            return ReplicaID(node: node, incarnation: Incarnation(entry.incarnation))
        }
        try await requireUnusedDisks(of: [node])
        if entry.rejoin == .begun || entry.rejoin == .formatted {
            // An earlier attempt has moved the old data away. Without an identity no node can use what is here now.
            try FileStore.removeAll(data)
        } else if hasData(node) {
            try setAside(node)
        }
        // Save the new incarnation before the disk is prepared, so that no incarnation is ever used twice.
        let replica = ReplicaID(node: node, incarnation: Incarnation(newest + 1))
        try note(.begun, of: replica)
        try DataFormat.write(data, topology, replica)
        try note(.formatted, of: replica)
        return replica
    }

    /// Moves the data of a node away. It is kept until the node is back.
    func setAside(_ node: NodeID) throws(LaunchError) {
        try FileStore.removeAll(formerData(node))
        try FileStore.move(dataDirectory(node), to: formerData(node))
    }

    private func note(_ step: ClusterState.Node.Rejoin, of replica: ReplicaID) throws(LaunchError) {
        try update { state in
            state.update(replica.node) { ($0.incarnation, $0.rejoin) = (replica.incarnation.rawValue, step) }
        }
    }

    /// Removes the old data. Call this when the new replicas vote in every group.
    package func endRejoin(_ node: NodeID) throws(LaunchError) {
        try FileStore.removeAll(formerData(node))
        try update { state in state.update(node) { $0.rejoin = nil } }
    }

    /// The directory that keeps the node's old data until the node is back.
    private func formerData(_ node: NodeID) -> String { "\(nodeDirectory(node))/former-data" }

    /// Waits until the new replica votes in every group, no older replica of the same node is a member, and the new
    /// replica has caught up. It must also be whole: until then, the old data may have the only copy of a run.
    package func awaitReplica(_ replica: ReplicaID, timeout: Duration) async throws {
        let shards = try topology().shards(on: replica.node)
        var (waiting, awaited) = (shards, "voter")
        // The replica has caught up when it has applied what a leader had committed when it first had that replica.
        var goals: [UInt16: UInt64] = [:]
        let isBack = try await waitUntil(every: .milliseconds(200), for: timeout) {
            let reports = try await reports()
            let led = reports.flatMap(\.shards).filter { $0.isLeader && $0.holds(replica) }
            goals.merge(led.map { ($0.id, $0.commit) }) { first, _ in first }
            let own = reports.first { $0.node == replica.node.rawValue }?.shards ?? []
            let done = own.filter { shard in led.contains { $0.id == shard.id } && shard.applied >= goals[shard.id]! }
            let whole = done.filter { $0.missingRunRecords == nil }.map(\.id)
            waiting = shards.filter { !whole.contains($0.rawValue) }
            if done.count == shards.count { awaited = "whole replica" }
            return waiting.isEmpty
        }
        guard isBack else {
            throw LaunchError.timeout(
                waitingFor: "node \(replica.node) as a \(awaited) of every shard", timeout,
                state: "not yet in \(waiting.named); to continue, type the same command again")
        }
    }

    /// Marks nodes whose shards continue without them. These nodes must not start with their old data, even if that
    /// data is found again.
    ///
    /// - Returns: the nodes as they were before, for `unmarkLost`.
    @discardableResult
    package func markLost(_ nodes: [NodeID]) throws(LaunchError) -> [ClusterState.Node] {
        let before = try state().nodes.filter { nodes.contains($0.nodeID) }
        try update { state in
            for node in nodes { state.update(node) { $0.rejoin = .needed } }
        }
        return before
    }

    /// Undoes `markLost`, if no shard has continued without these nodes.
    package func unmarkLost(_ nodes: [ClusterState.Node]) throws(LaunchError) {
        try update { state in
            for node in nodes { state.update(node.nodeID) { $0.rejoin = node.rejoin } }
        }
    }

    /// How to rejoin the nodes that are marked as lost: one sentence for each.
    package func rejoinAdvice() throws(LaunchError) -> [String] {
        try state().nodes.filter { $0.rejoin == .needed }.compactMap { mustRejoin($0)?.description }
    }

    /// Nodes that do not run, and whose data their shards may still need.
    package func stoppedWithData() throws(LaunchError) -> [NodeID] {
        let running = try supervision()?.runningNodes ?? []
        return try state().nodes.filter { $0.rejoin != .needed }.map(\.nodeID)
            .filter { !running.contains($0) && hasData($0) }
    }
}

extension ClusterTopology {
    /// The groups that have a replica on a node.
    package func shards(on node: NodeID) -> [ShardID] { placements.filter { $0.nodes.contains(node) }.map(\.shard) }
}
