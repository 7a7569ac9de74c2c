import SuanpanClearingModel
import SuanpanLogStore

/// Restores the state of a replica that still has its log, but has no state to which it could apply the log. This
/// happens when the log's old entries are deleted and all checkpoints that replace them are damaged.
///
/// ```
///   recovery ──▶ fence noState ──▶ a request every second (status .wanted) ──▶ the leader sends its newest checkpoint
///   continues with its own log ◀── fence removed ◀── the checkpoint is durable on this node ◀──┘
/// ```
/// The replica's log is complete, so the replica still votes and acknowledges entries. But the replica does not apply
/// entries, serve requests or campaign. The other replicas on this node work as usual.
extension Engine {
    /// Requests from the leaders the states that replicas on this node have lost. Repeated every second until the
    /// states arrive.
    func requestStates() {
        for group in groups.all where group.lacksState { requestState(group) }
    }

    /// The state must include the log's start and all holes. Inside a hole the terms are guesses, so the log could not
    /// continue there.
    private func requestState(_ group: Group) {
        guard snapshotReceiver.isIdle, let leader = group.raft.leader, leader.node != me.node else { return }
        let start = group.raft.firstIndex.previous
        let reaching = max(start, log.holes(of: group.shard).last?.through ?? start)
        let wanted = SnapshotReply(shard: group.shard, status: .wanted, id: 0, received: reaching.rawValue)
        sendFrame(.snapshotReply, to: leader.node) { wanted.encode(into: &$0) }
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
        guard let hole = log.holes(of: group.shard).first, hole.from == from || hole.from.previous == from
        else { return }
        if hole.through <= group.applied { return isNowhere(hole, group, node) ? pass(hole, group) : () }
        guard node == group.raft.leader?.node, holeInFront(of: group) != nil else { return }
        requestState(group)
    }

    /// Whether every connected peer has replied that it does not have the entries of this hole.
    private func isNowhere(_ hole: IndexRange, _ group: Group, _ node: NodeID) -> Bool {
        if group.missedBy.hole != hole.from { group.missedBy = (hole.from, []) }
        if !group.missedBy.nodes.contains(node) { group.missedBy.nodes.append(node) }
        return reachableMembers(of: group).allSatisfy { group.missedBy.nodes.contains($0) }
    }

    /// Starts the log after a checkpoint that includes the hole, as recovery would do. No peer has the missing entries,
    /// and without this step the replica could never lead again. If another node turns out to have the entries, the
    /// backfill fetches them later (Backfill.swift).
    func pass(_ hole: IndexRange, _ group: Group) {
        // The log may already have a new start after the hole, which is not durable yet.
        guard isLogBegun(of: group), !group.lacksState, hole.through >= group.raft.firstIndex else { return }
        guard let checkpoint = checkpoint(covering: hole.through, of: group) else { return takeCheckpoint(group) }
        emit(.damageSkipped, of: group.shard, ["hole": "\(hole)", "checkpoint": "\(checkpoint.index)"])
        group.resumeApply()
        beginLog(of: group, behind: checkpoint.head)
    }

    /// The oldest checkpoint that includes an entry, because newer checkpoints may turn out to be damaged. It must agree
    /// with the log and lie outside other holes. Otherwise the log could not continue after it.
    func checkpoint(covering entry: LogIndex, of group: Group) -> CheckpointInfo? {
        log.checkpoints(of: group.shard).last {
            entry <= $0.index && $0.index <= min(group.applied, group.raft.commit)
                && log.term(of: group.shard, at: $0.index) == $0.term
        }
    }

    /// The hole that stops this replica from applying entries, now or soon. The log knows which holes are still open.
    /// Raft does not, because it is notified only when all holes are filled.
    ///
    /// This replica may not know whether the missing entries are committed. The leader knows, and sends only a state
    /// that it has applied.
    private func holeInFront(of group: Group) -> IndexRange? {
        guard let known = group.raft.holeIndex, known <= group.applied.next,
            let hole = log.holes(of: group.shard).first, hole.through > group.applied
        else { return nil }
        return hole
    }

    /// A follower needs a state that includes the entry at `reaching`.
    func wanted(_ shard: ShardID, reaching: LogIndex, by replica: ReplicaID) {
        guard let group = groups[shard], group.isLeader, reaching <= group.applied else { return }
        group.raft.noteLostState(at: replica)
        snapshotSender.begin(of: group, to: replica, reaching: reaching, in: self)
    }

    /// Whether this replica can use a state at this position, and can continue its log after it.
    ///
    /// A state beyond the commit index is always useful. An older state is useful only if the replica has lost its
    /// state, or if a hole stops it. Then the log must contain the same entry at this position. Inside a hole the log
    /// cannot tell.
    func fits(_ head: SnapshotHead, _ group: Group) -> Bool {
        guard !group.isLeader, group.raft.halted == nil, head.index > group.applied,
            !log.holes(of: group.shard).contains(where: { $0.from <= head.index && head.index < $0.through })
        else { return false }
        if head.index > group.raft.commit { return true }
        return log.term(of: group.shard, at: head.index) == head.term
            && (group.lacksState || holeInFront(of: group).map { head.index >= $0.through } ?? false)
    }

    /// Lets the group's log start after a snapshot, or after one of its own checkpoints.
    func beginLog(of group: Group, behind head: SnapshotHead) {
        // Some holes may be filled. Raft has not been notified, because other holes are still open.
        if group.raft.holeIndex != nil { group.raft.correct(log.known(of: group.shard)) }
        let isKept = log.term(of: group.shard, at: head.index) == head.term
        let rest = isKept ? log.holes(of: group.shard).first { $0.through > head.index } : nil
        let hole = rest.map { max($0.from, head.index.next) }
        group.logBegins = log.appendLogStart(
            shard: group.shard, index: head.index, term: head.term, membership: head.membership)
        logReads = logReads.filter { if case .apply(let reader) = $0.value { reader !== group } else { true } }
        raft(of: group) {
            if head.index <= $0.commit {
                $0.stateRestored(through: head.index, membership: head.membership, hole: hole, &$1)
            } else {
                let isTaken = $0.snapshotInstalled(
                    index: head.index, term: head.term, membership: head.membership, hole: hole, now: now, &$1)
                precondition(isTaken, "a snapshot that was wanted was not taken")
            }
        }
    }
}
