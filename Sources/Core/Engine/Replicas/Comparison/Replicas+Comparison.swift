import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// Compares each replica with those of the peers, in every node heartbeat (docs/internals/recovery.md#forks).
///
/// ```
///   they differ ──▶ dispute: the two exchange nothing ──▶ a quorum has the other side ─┬─ other entries ──▶ halted
///                                                                                      └─ other state ────▶ rebuilt
/// ```
/// So one against one, neither has a quorum, and the shard waits for the third.
extension Replicas {
    /// What a replica says of its history; `nil` while the log first looks up its last committed entry.
    func summary(of group: Group) -> HistorySummary? {
        let index = group.raft.commit
        if group.comparison.committed?.index != index, let term = group.raft.termInPlace(at: index) {
            switch lookUp(index, in: group) {
            case .loading: break
            case .found(term, let checksum):
                group.comparison.committed = .init(index: index, term: term, checksum: UInt64(checksum))
            case .found, .notFound: group.comparison.committed = .init(index: index, term: term)
            }
        }
        var last = HistorySummary.Entry()
        // A getter such as `mayVote` would copy the whole replica.
        let raft = group.raft.inspect()
        if case let end = raft.lastIndex, end > index, !group.callRaft({ $0.leaderIsLive }) {
            switch lookUp(end, in: group) {
            case .found(let term, let checksum): last = .init(index: end, term: term, checksum: UInt64(checksum))
            case .loading, .notFound: break
            }
        }
        return group.comparison.committed.map {
            HistorySummary(
                committed: $0, last: last, applied: group.comparison.applied, confirmed: confirmed(in: group),
                mayVote: !raft.fence.contains(.noVote) && !raft.isHalted, standing: group.standing)
        }
    }

    func lookUp(_ index: LogIndex, in group: Group) -> EntryLookUp {
        isLogBegun(of: group) ? log.lookUp(index, of: group.shard, ops: &context.effects.disk) : .notFound
    }

    /// See `HistorySummary.confirmed`.
    func confirmed(in group: Group) -> LogIndex {
        Quorum.reached(by: group.raft.inspectMembership()) { voter in
            voter == me ? group.applied : group.comparison.others.first { $0.node == voter.node }?.agreed ?? .zero
        } ?? .zero
    }

    /// Compares all replicas with the latest heartbeat of a peer. Without a heartbeat, they forget the peer's replicas.
    func compareReplicas(with peer: Peer) {
        guard context.isServing else { return }
        var summaries = (peer.heartbeat?.summaries ?? [])[...]
        let told = peer.heartbeat?.disputes.filter { $0.node == me.node } ?? []
        for group in groups.all {
            if group.comparison.search != nil, group.raft.halted == nil, group.comparison.disputes.isEmpty {
                group.comparison.search = nil
            }
            summaries = summaries.drop { $0.shard < group.shard }
            guard let summary = summaries.first, summary.shard == group.shard else {
                guard let gone = group.comparison.others.firstIndex(where: { $0.node == peer.node }) else { continue }
                group.comparison.others.remove(at: gone)
                // The banks that were subscribed there have to move.
                group.clearing?.availability.noteDelay(now: now)
                continue
            }
            let known = group.comparison.others.firstIndex { $0.node == peer.node }
            let position = known ?? group.comparison.others.count
            if known == nil { group.comparison.others.append(.init(node: peer.node, summary: summary)) }
            group.comparison.others[position].summary = summary
            group.comparison.others[position].told = told.first { $0.shard == group.shard }
            if group.isSpliced { dispute(.entries, at: group.applied, of: group, with: position) }
            compareEntries(of: group, with: position)
            compareHashes(of: group, with: position)
            if group.comparison.others[position].dispute != nil { decide(group.comparison.others[position], group) }
        }
    }

    /// Raft takes two entries with the same index and term for equal. They are not, if an old disk image has let a term
    /// be used twice. So replicas send no Raft message before the one that is ahead has compared a checksum.
    private func compareEntries(of group: Group, with position: Int) {
        let other = group.comparison.others[position]
        let theirs = other.summary.committed
        let last = other.summary.last
        if last != .blank {
            switch lookUp(last.index, in: group) {
            case .loading: return
            case .found(last.term, let checksum) where UInt64(checksum) != last.checksum:
                return dispute(.entries, at: last.index, of: group, with: position)
            case .found, .notFound: break
            }
        }
        guard other.checked != theirs.index || theirs.index >= group.commit, other.found == nil else { return }
        var (term, differs) = (group.raft.termInPlace(at: theirs.index), false)
        switch theirs == group.comparison.committed ? .notFound : lookUp(theirs.index, in: group) {
        case .loading: return
        case .notFound: break
        case .found(let own, let checksum):
            term = own
            differs =
                own == theirs.term && ![HistorySummary.Entry.noChecksum, UInt64(checksum)].contains(theirs.checksum)
        }
        group.comparison.others[position].checked = theirs.index
        if differs || theirs.index <= group.raft.commit && term ?? theirs.term != theirs.term {
            dispute(.entries, at: theirs.index, of: group, with: position)
        }
    }

    func compareHashes(of group: Group, with position: Int) {
        let theirs = group.comparison.others[position].summary.applied
        guard let mine = group.comparison.hashes(after: theirs.index) else { return }
        if mine == theirs { return group.comparison.others[position].agreed = theirs.index }
        dispute(mine.chain == theirs.chain ? .runningHash : .entries, at: theirs.index, of: group, with: position)
    }

    /// Call this when this replica or another one has a new checkpoint. Its hash covers the whole state.
    func compareCheckpoints(of group: Group) {
        for (position, other) in group.comparison.others.enumerated() {
            for mine in group.stateHashes {
                guard let theirs = checkpoint(beside: mine, on: other.node), theirs != mine else { continue }
                dispute(mine.chain == theirs.chain ? .checkpoint : .entries, at: mine.index, of: group, with: position)
            }
        }
    }

    private func checkpoint(beside mine: StateHash, on node: NodeID) -> StateHash? {
        links.peer(node)?.heartbeat?.hashes.first { $0.shard == mine.shard && $0.index == mine.index }
    }

    private func dispute(_ subject: Dispute.Subject, at index: LogIndex, of group: Group, with position: Int) {
        let other = group.comparison.others[position]
        guard other.found == nil else { return }
        group.comparison.others[position].found = Dispute(
            shard: group.shard, node: other.node, subject: subject, index: index)
        context.metrics.stateHashMismatches += 1
        context.emit(
            subject == .entries ? .entriesMismatch : .stateMismatch, of: group.shard,
            ["index": "\(index)", "peer": "\(other.node)"])
    }

    // MARK: Who is wrong

    private func decide(_ other: Comparison.Other, _ group: Group) {
        guard let dispute = other.dispute else { return }
        if dispute.subject == .entries { searchFork(before: dispute.index, of: group, with: other.node) }
        guard group.raft.halted == nil, isOutvoted(group, by: other, in: dispute) else { return }
        if dispute.subject == .entries { return raft(of: group) { $0.halt(.committedConflict(dispute.index), &$1) } }
        raise(.stateOutvoted(group, at: dispute.index, by: other.node))
    }

    private func isOutvoted(_ group: Group, by other: Comparison.Other, in dispute: Dispute) -> Bool {
        guard !precedesLoss(other.summary.committed, of: group.shard) else { return false }
        if dispute.subject != .checkpoint {
            return other.summary.confirmed >= dispute.index
                && (confirmed(in: group) < dispute.index || precedesLoss(group.comparison.committed, of: group.shard))
        }
        return group.stateHashes.contains { mine in
            guard let theirs = checkpoint(beside: mine, on: other.node), theirs != mine, theirs.chain == mine.chain
            else { return false }
            return Quorum.outcome(of: group.raft.membership) { checkpoint(beside: mine, on: $0.node) == theirs } == .won
        }
    }
}
