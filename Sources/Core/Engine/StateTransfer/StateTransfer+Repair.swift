import SuanpanClearingModel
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
extension StateTransfer {
    /// For each shard with a hole, requests the entries of the first hole from a random peer. Called once a second. If
    /// the peer has the entries, the next parts follow without a pause (see `requestMore`).
    func repairHoles() {
        for group in replicas.groups.all {
            guard let hole = replicas.log.holes(of: group.shard).first else { continue }
            let reachable = replicas.reachableMembers(of: group)
            let isAlone = group.memberNodes == [me.node] || group.raft.mayGoOnAlone
            if isAlone, hole.through <= group.applied { pass(hole, group) }
            guard !reachable.isEmpty else { continue }
            requestRepair(of: group, hole, of: reachable[Int(context.random.below(UInt64(reachable.count)))])
        }
    }

    private func requestRepair(of group: Group, _ hole: IndexRange, of node: NodeID) {
        context.metrics.repairRequests += 1
        let front = hole.from.previous
        let range = IndexRange(from: isConfirmed(front, group) ? hole.from : front, through: hole.through)
        links.requestEntries(group.shard, range, of: node)
    }

    /// Whether this log's entry at `index` is known to be committed. A repair may only follow such an entry. Raft
    /// assumes that two logs that agree at one entry also agree at all entries before it (Raft §5.3). So a right entry
    /// after a wrong one would make the wrong one look right. In such a log, a leader must first remove the wrong
    /// entries.
    private func isConfirmed(_ index: LogIndex, _ group: Group) -> Bool {
        if index <= group.raft.commit { return true }
        return group.confirmed.map { $0.index == index && $0.term == replicas.log.term(of: group.shard, at: index) }
            ?? false
    }

    /// If this log and a peer have the same entry, the entry is committed, because peers send only committed entries.
    private func confirm(_ index: LogIndex, _ term: Term, _ group: Group) -> Bool {
        guard replicas.log.firstReadable(of: group.shard, from: index) == index,
            replicas.log.term(of: group.shard, at: index) == term
        else { return false }
        group.confirmed = (index, term)
        return true
    }

    func receive(_ request: RepairRequest, from node: NodeID) {
        var request = request
        let shard = request.shard
        let from = request.range.from
        guard let group = replicas.groups[shard] else { return }
        // The limit is computed now, not after the read. By then a snapshot may have replaced the entries that are
        // being read.
        let applied = replicas.isLogBegun(of: group) ? group.applied : .zero
        request.range.through = min(request.range.through, applied)
        guard from <= applied, !replicas.log.holes(of: shard).contains(where: { $0.contains(from) }) else {
            return respond(request, [], to: node)
        }
        let maxBytes = links.pieceBytes(for: node, atMost: context.configuration.repairReplyBytes)
        replicas.readLog(shard, from: from, maxBytes: maxBytes) { [unowned self, request] entries, _ in
            respond(request, entries, to: node)
        }
    }

    /// Sends a peer the entries that the log has read. The range is already limited to entries that this node had
    /// applied.
    func respond(_ request: RepairRequest, _ entries: [RaftEntry], to node: NodeID) {
        let shard = request.shard
        let range = request.range
        let given = entries.prefix(RepairReply.maximumEntries).filter { $0.index <= range.through }
        let isElsewhere = given.isEmpty && range.from < range.through
        let next = isElsewhere ? replicas.log.firstReadable(of: shard, from: range.from.next) : nil
        let start = replicas.log.start(of: shard)
        let reply = RepairReply(
            shard: shard, from: range.from, next: next.flatMap { $0 <= range.through ? $0 : nil },
            startTerm: given.isEmpty && range.from == start.index ? start.term : nil, entries: given)
        // The replies of many shards may be read before the link is measured again.
        guard let peer = links.peer(node), peer.room >= -peer.outflow.limit else { return }
        links.sendFrame(.repairReply, to: node) { reply.encode(into: &$0) }
    }

    func receive(_ reply: RepairReply, from node: NodeID) {
        guard let group = replicas.groups[reply.shard] else { return }
        guard group.comparison.trusts(node) else { return replicas.continueSearch(with: reply, from: node, group) }
        guard group.raft.halted == nil else { return }
        // An entry with a later term than this replica knows may contradict the leader that this replica still follows.
        // The replica ignores the entry for now, and requests it again later.
        let entries = reply.entries.filter { $0.term <= group.raft.term }
        let missing = replicas.log.wanted(entries, of: reply.shard)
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
            return backfill.receive(reply, from: node, mayRequest: mayBackfill)
        }
        guard isConfirmed(first.previous, group) else { return }
        let wanted = missing.enumerated().prefix { $0.element.index == first + $0.offset }.map(\.element)
        context.metrics.repairedEntries += UInt64(wanted.count)
        context.emit(.entriesRepaired, of: reply.shard, ["from": "\(node)", "entries": "\(wanted.count)"])
        replicas.log.appendRepair(wanted, shard: reply.shard)
        if let last = wanted.last {
            group.confirmed = (last.index, last.term)
            requestMore(group, after: last.index, of: node)
        }
    }

    /// Requests the next missing entries from the same peer at once. If the disk is too slow, or the peer has no more
    /// entries, `repairHoles` continues later.
    private func requestMore(_ group: Group, after last: LogIndex, of node: NodeID) {
        guard replicas.unsyncedBytes < Limits.maximumUnsyncedBytes / 2,
            let hole = replicas.log.holes(of: group.shard).first(where: { $0.through > last })
        else { return }
        requestRepair(of: group, IndexRange(from: max(hole.from, last.next), through: hole.through), of: node)
    }
}
