import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Finds where two histories of a shard part, and makes that known.
///
/// ```
///   dispute ──▶ search ──▶ the halted replica's heartbeat ──▶ the cluster map ──▶ `admin recover` ends it
/// ```
extension Replicas {
    /// The forks of halted replicas, also those that the map does not have yet.
    var forks: [ClusterMap.Fork] {
        var all = context.newestMap.forks
        guard context.newestMap.epoch == context.map.epoch else { return all }
        for fork in ownForks + links.peers.flatMap({ $0.heartbeat?.forks ?? [] })
        where !all.contains(where: { $0.shard == fork.shard && $0.replica == fork.replica }) {
            all.append(fork)
        }
        return all
    }

    var ownForks: [ClusterMap.Fork] {
        groups.all.compactMap { group in
            guard let fork = group.comparison.fork, group.mayHaveOnlyCopy else { return nil }
            return precedesLoss(group.comparison.committed, of: group.shard) ? nil : fork
        }
    }

    /// Whether acknowledged payments may be missing, and no operator has accepted that.
    var hasFork: Bool { !forks.isEmpty || groups.all.contains(where: isForked) }

    /// Whether a connected replica has other committed entries, and no recovery has chosen between the two.
    func isForked(_ group: Group) -> Bool {
        !precedesLoss(group.comparison.committed, of: group.shard)
            && group.comparison.others.contains {
                $0.dispute?.subject == .entries && !precedesLoss($0.summary.committed, of: group.shard)
            }
    }

    /// Whether a replica has committed nothing since its shard was recovered. If it differs, it was given up.
    func precedesLoss(_ committed: HistorySummary.Entry?, of shard: ShardID) -> Bool {
        committed?.term.epoch ?? .zero < context.map.lostIn(shard)
    }

    /// Halts a replica whose fork the map has. So it stays halted after a restart, also if it meets no peer.
    func haltIfForked(_ group: Group) {
        guard let fork = context.map.forks.first(where: { $0.shard == group.shard && $0.replica == me }) else { return }
        raft(of: group) { $0.halt(.committedConflict(fork.index), &$1) }
    }

    /// The next committed entry does not continue the applied ones, so the log has parts of two histories.
    func foundSplice(in group: Group) {
        group.isSpliced = true
        raft(of: group) { $0.halt(.committedConflict(group.applied), &$1) }
    }

    // MARK: The search

    /// Begins the search, or repeats its request. The other replica replies as it does for a repair.
    func searchFork(before index: LogIndex, of group: Group, with node: NodeID) {
        let search = group.comparison.search ?? ForkSearch(fork: .init(group.shard, of: me, at: index), high: index)
        group.comparison.search = search
        if let range = search.range { links.requestEntries(group.shard, range, of: node) }
    }

    /// Compares the entries of the other side with the own log.
    func continueSearch(with reply: RepairReply, from node: NodeID, _ group: Group) {
        guard var search = group.comparison.search, search.range?.from == reply.from else { return }
        for entry in reply.entries where entry.index < search.high {
            switch lookUp(entry.index, in: group) {
            case .loading: return
            case .found(entry.term, entry.payload.checksum):
                guard entry.kind == .data, let header = EntryHeader.peek(entry.payload.bytes) else { continue }
                search.low = entry.index
                search.fork.certain = header.firstOrdinal + header.recordCount
                search.fork.certainAt = header.ledgerTime
            case .found:
                search.high = entry.index
                search.fork.index = entry.index
            case .notFound: search.low = entry.index
            }
        }
        if reply.entries.isEmpty {
            // The other replica sends only what it has applied, and may still be replaying its log.
            let summary = group.comparison.others.first { $0.node == node }?.summary ?? .blank
            if summary.applied.index < reply.from, reply.from <= summary.committed.index { return }
            search.low = reply.from
        }
        if search.low < reply.from { search.high = reply.from }
        group.comparison.search = search
        searchFork(before: search.high, of: group, with: node)
    }

    // MARK: Status

    private static let forkAdvice = "keep all disks; suanpan audit; suanpan admin recover"

    /// What to do with a node whose data is of no use to its shards any more. It may have payments that no other has.
    static func newDisk(for node: NodeID) -> String {
        "stop node \(node), move its data directory to a safe place, and start it again"
    }

    /// What the leader of a shard says about its forks.
    func forkBlocker(of group: Group) -> Blocker? {
        guard let fork = forks.first(where: { $0.shard == group.shard }) else { return nil }
        let quorum = group.memberNodes.filter { $0 != fork.replica.node }
        return Blocker(
            .forked,
            "the log has forked: from entry \(fork.index) on, node \(fork.replica.node) has committed other entries "
                + "than \(Self.named(quorum)). Acknowledged payments may be lost, so no window is settled",
            do: Self.forkAdvice)
    }

    /// Why a replica that is halted, or that a dispute keeps from a leader, is not voting.
    func contradiction(in group: Group) -> NodeStatus.NotVoting? {
        let disputes = group.comparison.disputes
        let halted = group.raft.halted
        let others = disputes.isEmpty ? "its shard" : Self.named(disputes.map(\.node))
        func reason(_ why: String, do advice: String) -> NodeStatus.NotVoting {
            NodeStatus.NotVoting("\(NodeStatus.NotVoting.contradiction) \(others): \(why)", do: advice)
        }
        func forked(at index: LogIndex) -> String {
            "committed entries differ from entry \(min(index, group.comparison.fork?.index ?? index)) on"
        }
        switch halted {
        case .otherState(let index):
            return reason("its state differs again, after entry \(index)", do: "check its program and its memory")
        case .some where precedesLoss(group.comparison.committed, of: group.shard):
            return reason("a recovery has given up its last entries", do: Self.newDisk(for: me.node))
        case .committedConflict(let index): return reason(forked(at: index), do: Self.forkAdvice)
        case .some(let other): return reason("\(other)", do: "keep all disks; suanpan audit")
        case nil:
            guard let dispute = disputes.first?.dispute, !group.raft.leaderIsLive else { return nil }
            return reason(
                dispute.subject == .entries ? forked(at: dispute.index) : "states differ after entry \(dispute.index)",
                do: "start the other nodes of the shard, which decide; keep all disks")
        }
    }

    private static func named(_ nodes: [NodeID]) -> String {
        (nodes.count == 1 ? "node " : "nodes ") + nodes.sorted().map(\.description).joined(separator: ", ")
    }
}

extension Group {
    /// Whether the replica is halted, and its log is not known to be that of the others.
    var mayHaveOnlyCopy: Bool {
        if case .otherState = raft.halted { false } else { raft.halted != nil }
    }
}
