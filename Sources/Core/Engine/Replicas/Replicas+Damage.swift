import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore

/// Tells Raft which entries the log cannot read, and moves the start of a log past them. `StateTransfer` fetches the
/// entries.
extension Replicas {
    func foundDamage(_ shard: ShardID, from: LogIndex, through: LogIndex, file: FileName, offset: Int) {
        context.emit(
            .damagedRecords, of: shard,
            ["from": "\(from)", "through": "\(through)", "file": "\(file)", "offset": "\(offset)"])
        if from <= through { groups[shard]?.clearing?.hasTriedBackfill = false }
        guard let group = groups[shard], from <= through, log.holes(of: shard).contains(where: { $0.from <= through })
        else { return }
        if leaveToBackfill(through: through, of: group) { return }
        // If the table of a log segment is lost, entries before and after the log's start may be missing. Raft knows
        // only the entries after the start.
        raft(of: group) { $0.holeFound(at: max(from, $0.firstIndex), &$1) }
    }

    /// If a checkpoint covers unreadable entries, starts the log after it, as the next start of the node would do. Raft
    /// needs no such entry, so the replica goes on voting and leading. The backfill fetches those that the retained
    /// days need. The directory's checkpoint has all that its entries said.
    ///
    /// - Returns: whether Raft need not know of the damage.
    private func leaveToBackfill(through: LogIndex, of group: Group) -> Bool {
        guard group.raft.holeIndex == nil, !group.lacksState, through >= group.raft.firstIndex,
            let checkpoint = checkpoint(covering: through, of: group)
        else { return through < group.raft.firstIndex }
        log.appendLogStart(
            shard: group.shard, index: checkpoint.index, term: checkpoint.term, membership: checkpoint.membership)
        group.raft.compact(through: checkpoint.index)
        return true
    }

    func holesFilled(_ shard: ShardID) {
        // A replica leads only if Raft knows of no hole.
        guard let group = groups[shard], !group.isLeader else { return }
        if group.raft.leader == nil { RareEvent.repairedWithoutLeader.happened() }
        // Entries that were left to the backfill are no hole any more, but they are not back yet.
        let isRepair = group.raft.holeIndex != nil
        raft(of: group) { $0.holeRepaired(log.known(of: shard), &$1) }
        // Apply may have stopped before the hole.
        group.retryApply()
        if isRepair { context.emit(.damageRepaired, of: shard) }
    }

    /// Whether the log on disk starts after the newest snapshot. Before that, the log may still have entries that the
    /// snapshot has replaced, and some of them may never have been committed. So the node does not send them to peers.
    func isLogBegun(of group: Group) -> Bool { log.syncedThrough >= group.logBegins }

    func damagedEntries(_ group: Group) -> Int { log.holes(of: group.shard).reduce(0) { $0 + $1.count } }

    /// The oldest checkpoint that includes an entry, because newer checkpoints may turn out to be damaged. It must
    /// agree with the log and lie outside other holes. Otherwise the log could not continue after it.
    func checkpoint(covering entry: LogIndex, of group: Group) -> CheckpointInfo? {
        log.checkpoints(of: group.shard).last {
            entry <= $0.index && $0.index <= min(group.applied, group.raft.commit)
                && log.term(of: group.shard, at: $0.index) == $0.term
        }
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

    /// Replaces the ledger of a replica by that of a durable snapshot, and starts the log after the snapshot.
    func install(_ ledger: GroupLedger, _ head: SnapshotHead, in group: Group) {
        if group.lacksState { context.emit(.stateRestored, of: group.shard, ["index": "\(head.index)"]) }
        group.install(ledger, head)
        raise(.ledgerReplaced(group))
        beginLog(of: group, behind: head)
        if let shard = group.clearing { updateRuns(of: shard) }
    }

    /// The hole that stops this replica from applying entries, now or soon. The log knows which holes are still open.
    /// Raft does not, because it is notified only when all holes are filled.
    ///
    /// This replica may not know whether the missing entries are committed. The leader knows, and sends only a state
    /// that it has applied.
    func holeInFront(of group: Group) -> IndexRange? {
        guard let known = group.raft.holeIndex, known <= group.applied.next,
            let hole = log.holes(of: group.shard).first, hole.through > group.applied
        else { return nil }
        return hole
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
}
