import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanRaft

/// Repairs entries that this node's log cannot read. The node fetches them from a peer and writes them again as repair
/// records. A repair record fills a hole and never removes later entries. Until the repair is complete, the replica
/// does not campaign, and does not acknowledge the hole or anything after it.
///
/// ```
///   damaged ──▶ raft.holeFound ──▶ repairRequest(from, through) ──▶ a peer that has applied them reads its log
///   holesFilled ◀── durable ◀── log.appendRepair ◀── repairReply(entries, checked against their checksums)
/// ```
/// A peer sends only entries that it has applied. These entries are committed, so they are right, whatever this log had
/// in their place.
///
/// The entry before the hole may still be wrong on this node. If this node does not know that the entry is committed,
/// it also requests the peer's copy, and compares the two.
extension Engine {
    func foundDamage(_ shard: ShardID, from: LogIndex, through: LogIndex, file: FileName, offset: Int) {
        emit(
            .damagedRecords, of: shard,
            ["from": "\(from)", "through": "\(through)", "file": "\(file)", "offset": "\(offset)"])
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
        group.resumeApply()
        if isRepair { emit(.damageRepaired, of: shard) }
    }

    /// For each shard with a hole, requests the entries of the first hole from a random peer. Called once a second. If
    /// the peer has the entries, the next parts follow without a pause (see `requestMore`).
    func repairHoles() {
        for group in groups.all {
            guard let hole = log.holes(of: group.shard).first else { continue }
            let reachable = reachableMembers(of: group)
            if group.memberNodes == [me.node], hole.through <= group.applied { pass(hole, group) }
            guard !reachable.isEmpty else { continue }
            requestRepair(of: group, hole, of: reachable[Int(random.below(UInt64(reachable.count)))])
        }
    }

    private func requestRepair(of group: Group, _ hole: IndexRange, of node: NodeID) {
        metrics.repairRequests += 1
        let front = hole.from.previous
        let range = IndexRange(from: isConfirmed(front, group) ? hole.from : front, through: hole.through)
        requestEntries(group.shard, range, of: node)
    }

    /// Whether this log's entry at `index` is known to be committed. A repair may only follow such an entry. Raft
    /// assumes that two logs that agree at one entry also agree at all entries before it (Raft §5.3). So a right entry
    /// after a wrong one would make the wrong one look right. In such a log, a leader must first remove the wrong
    /// entries.
    private func isConfirmed(_ index: LogIndex, _ group: Group) -> Bool {
        if index <= group.raft.commit { return true }
        return group.confirmed.map { $0.index == index && $0.term == log.term(of: group.shard, at: index) } ?? false
    }

    /// If this log and a peer have the same entry, the entry is committed, because peers send only committed entries.
    private func confirm(_ index: LogIndex, _ term: Term, _ group: Group) -> Bool {
        guard log.firstReadable(of: group.shard, from: index) == index, log.term(of: group.shard, at: index) == term
        else { return false }
        group.confirmed = (index, term)
        return true
    }

    func requestEntries(_ shard: ShardID, _ range: IndexRange, of node: NodeID) {
        sendFrame(.repairRequest, to: node) { RepairRequest(shard: shard, range: range).encode(into: &$0) }
    }

    func receive(_ request: RepairRequest, from node: NodeID) {
        var request = request
        let (shard, from) = (request.shard, request.range.from)
        guard let group = groups[shard] else { return }
        // The limit is computed now, not after the read. By then a snapshot may have replaced the entries that are
        // being read.
        let applied = isLogBegun(of: group) ? group.applied : .zero
        request.range.through = min(request.range.through, applied)
        guard from <= applied, !log.holes(of: shard).contains(where: { $0.contains(from) }) else {
            return respond(request, [], to: node)
        }
        readLog(shard, from: from, maxBytes: configuration.repairReplyBytes, for: .repair(request, node))
    }

    /// Whether the log on disk starts after the newest snapshot. Before that, the log may still have entries that the
    /// snapshot has replaced, and some of them may never have been committed. So the node does not send them to peers.
    func isLogBegun(of group: Group) -> Bool { log.syncedThrough >= group.logBegins }

    /// Sends a peer the entries that the log has read. The range is already limited to entries that this node had
    /// applied.
    func respond(_ request: RepairRequest, _ entries: [RaftEntry], to node: NodeID) {
        let (shard, range) = (request.shard, request.range)
        let given = entries.prefix(RepairReply.maximumEntries).filter { $0.index <= range.through }
        let isElsewhere = given.isEmpty && range.from < range.through
        let next = isElsewhere ? log.firstReadable(of: shard, from: range.from.next) : nil
        let start = log.start(of: shard)
        let reply = RepairReply(
            shard: shard, from: range.from, next: next.flatMap { $0 <= range.through ? $0 : nil },
            startTerm: given.isEmpty && range.from == start.index ? start.term : nil, entries: given)
        sendFrame(.repairReply, to: node) { reply.encode(into: &$0) }
    }

    func receive(_ reply: RepairReply, from node: NodeID) {
        guard let group = groups[reply.shard] else { return }
        guard group.comparison.trusts(node) else { return continueSearch(with: reply, from: node, group) }
        guard group.raft.halted == nil else { return }
        // An entry with a later term than this replica knows may contradict the leader that this replica still follows.
        // The replica ignores the entry for now, and requests it again later.
        let entries = reply.entries.filter { $0.term <= group.raft.term }
        let missing = log.wanted(entries, of: reply.shard)
        // The first entry of the reply, which may be the entry before the hole.
        let front =
            reply.startTerm.map { (index: reply.from, term: $0) }
            ?? entries.first.map { (index: $0.index, term: $0.term) }
        let isSame = front.map { confirm($0.index, $0.term, group) } ?? false
        guard let first = missing.first?.index else {
            if reply.entries.isEmpty, !isSame { notRepaired(group, from: reply.from, by: node) }
            // The reply contains only the entry before the hole. The reply may have been full, or the peer may only
            // know the term of this entry.
            if let front, isConfirmed(front.index, group) { requestMore(group, after: front.index, of: node) }
            return backfill.receive(reply, from: node, in: self)
        }
        guard isConfirmed(first.previous, group) else { return }
        let wanted = missing.enumerated().prefix { $0.element.index == first + $0.offset }.map(\.element)
        metrics.repairedEntries += UInt64(wanted.count)
        emit(.entriesRepaired, of: reply.shard, ["from": "\(node)", "entries": "\(wanted.count)"])
        log.appendRepair(wanted, shard: reply.shard)
        if let last = wanted.last {
            group.confirmed = (last.index, last.term)
            requestMore(group, after: last.index, of: node)
        }
    }

    /// Requests the next missing entries from the same peer at once. If the disk is too slow, or the peer has no more
    /// entries, `repairHoles` continues later.
    private func requestMore(_ group: Group, after last: LogIndex, of node: NodeID) {
        guard unsyncedBytes < Limits.maximumUnsyncedBytes / 2,
            let hole = log.holes(of: group.shard).first(where: { $0.through > last })
        else { return }
        requestRepair(of: group, IndexRange(from: max(hole.from, last.next), through: hole.through), of: node)
    }
}
