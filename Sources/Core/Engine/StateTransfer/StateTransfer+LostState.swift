import SuanpanClearingModel
import SuanpanLogStore

/// Restores the state of a replica that still has its log, but has no state to which it could apply the log. This
/// happens when the log's old entries are deleted and all checkpoints that replace them are damaged.
///
/// ```
///   start ─────▶ fence noState ──▶ a request every second (status .wanted) ──▶ the leader sends its newest checkpoint
///   continues with its own log ◀── fence removed ◀── the checkpoint is durable on this node ◀──┘
/// ```
/// The replica's log is complete, so the replica still votes and acknowledges entries. But the replica does not apply
/// entries, serve requests or campaign. The other replicas on this node work as usual.
extension StateTransfer {
    /// Requests from the leaders the states that replicas on this node have lost. Repeated every second until the
    /// states arrive.
    func requestStates() {
        for group in replicas.groups.all where group.lacksState { requestState(group) }
    }

    /// The state must include the log's start and all holes. Inside a hole the terms are guesses, so the log could not
    /// continue there.
    private func requestState(_ group: Group) {
        guard snapshotReceiver.isIdle, let leader = group.raft.leader, leader.node != me.node else { return }
        let start = group.raft.firstIndex.previous
        let reaching = max(start, replicas.log.holes(of: group.shard).last?.through ?? start)
        let wanted = SnapshotReply(shard: group.shard, status: .wanted, id: 0, received: reaching.rawValue)
        links.sendFrame(.snapshotReply, to: leader.node) { wanted.encode(into: &$0) }
    }

    /// A peer does not have the entries that would fill a hole.
    ///
    /// If this replica has already applied the entries, it can work without them. It gives up the hole when no peer has
    /// them.
    ///
    /// Otherwise the hole stops this replica, and only the leader's reply matters. Either the leader has deleted the
    /// entries, or it has not applied them yet. In the first case, only a newer state helps. In the second case,
    /// requesting a newer state does no harm.
    func notRepaired(_ group: Group, from: LogIndex, by node: NodeID) {
        guard let hole = replicas.log.holes(of: group.shard).first, hole.from == from || hole.from.previous == from
        else { return }
        if hole.through <= group.applied { return isNowhere(hole, group, node) ? pass(hole, group) : () }
        guard node == group.raft.leader?.node, replicas.holeInFront(of: group) != nil else { return }
        requestState(group)
    }

    /// Whether every connected peer has replied that it does not have the entries of this hole.
    private func isNowhere(_ hole: IndexRange, _ group: Group, _ node: NodeID) -> Bool {
        if group.missedBy.hole != hole.from { group.missedBy = (hole.from, []) }
        if !group.missedBy.nodes.contains(node) { group.missedBy.nodes.append(node) }
        return replicas.reachableMembers(of: group).allSatisfy { group.missedBy.nodes.contains($0) }
    }

    /// Starts the log after a checkpoint that includes the hole, as a log replay would do. No peer has the missing
    /// entries, and without this step the replica could never lead again. If another node turns out to have the
    /// entries, the backfill fetches them later (Backfill.swift).
    func pass(_ hole: IndexRange, _ group: Group) {
        // The log may already have a new start after the hole, which is not durable yet.
        guard replicas.isLogBegun(of: group), !group.lacksState, hole.through >= group.raft.firstIndex else { return }
        guard let checkpoint = replicas.checkpoint(covering: hole.through, of: group) else {
            return replicas.takeCheckpoint(group)
        }
        context.emit(.damageSkipped, of: group.shard, ["hole": "\(hole)", "checkpoint": "\(checkpoint.index)"])
        group.retryApply()
        replicas.beginLog(of: group, behind: checkpoint.head)
    }

    /// A follower needs a state that includes the entry at `reaching`.
    func wanted(_ shard: ShardID, reaching: LogIndex, by replica: ReplicaID) {
        guard let group = replicas.groups[shard], group.isLeader, reaching <= group.applied else { return }
        snapshotSender.begin(of: group, to: replica, reaching: reaching)
    }
}
