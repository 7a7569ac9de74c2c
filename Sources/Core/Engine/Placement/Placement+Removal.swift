import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// A committed position of a shard's log, at which the receiver is no member.
struct Removal: WireStruct {
    var shard: ShardID
    var head: SnapshotHead

    static let blank = Removal(shard: .directory, head: SnapshotHead(index: .zero, term: .zero, membership: .empty))

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&head.index)
        try coder.field(&head.term)
        try coder.field(&head.membership)
    }
}

/// Puts replicas to sleep, and wakes them. The log has a place for every shard, but only a replica that is awake has a
/// `Group`.
///
/// A removed replica keeps its promises. Its log starts at a committed entry, as after a snapshot, and it keeps its
/// term and its vote. So if the map wants it again, it goes on like one that has lost its state
/// (Engine+LostState.swift). While it sleeps it replies to nobody.
extension Engine {
    /// Whether a replica has nothing to do after the start: it never had a log, or it was removed.
    func sleeps(_ shard: RecoveredShard) -> Bool {
        let log = shard.raft
        guard log.lastIndex == log.snapshotIndex else { return false }
        if log.lastIndex == .zero { return !wants(shard.shard) && !firstMembership(of: shard.shard).contains(me) }
        return wasRemoved(shard) && (!wants(shard.shard) || isAheadOfShard(shard.shard))
    }

    /// Whether the log starts where a `Removal` has put its start.
    func wasRemoved(_ shard: RecoveredShard) -> Bool {
        let log = shard.raft
        return log.membership != .empty && !log.membership.contains(me)
            && shard.checkpoints.allSatisfy { $0.index < log.snapshotIndex }
    }

    func firstMembership(of shard: ShardID) -> Membership {
        let nodes = configuration.topology.placement(of: shard)?.nodes ?? []
        return Membership(voters: nodes.map { ReplicaID(node: $0, incarnation: .first) })
    }

    /// The leader repeats it, so a replica that is still at work ignores it.
    func receive(_ removal: Removal, from node: NodeID) {
        let (shard, head) = (removal.shard, removal.head)
        guard isRunning, let group = groups[shard], !wants(shard), !head.membership.contains(me), head.index > .zero,
            head.index >= max(group.commit, log.checkpoints(of: shard).first?.index ?? .zero), !group.isLeader,
            group.raft.halted == nil, group.comparison.trusts(node)
        else { return }
        // Later entries may make this replica a member again, or it may have acknowledged them. A hole may hide some.
        let agrees = log.term(of: shard, at: head.index) == head.term
        guard group.raft.lastIndex == head.index || !agrees,
            log.holes(of: shard).allSatisfy({ $0.through < head.index })
        else { return }
        guard retire(group) else { return }
        var state = group.raft.hardState
        if head.term > state.term { state = HardState(term: head.term, vote: nil, commit: state.commit) }
        // An unsafe recovery may have lost what is committed here. Without the hint, the new start drops these entries.
        if !agrees { state.commit = .zero }
        log.appendHardState(state, shard: shard)
        // Later entries were never committed. They would keep their segments for ever.
        if log.lastIndex(of: shard) > head.index {
            log.appendTruncate(shard: shard, from: head.index.next, term: state.term)
        }
        discardState(of: shard, through: head)
        emit(.replicaRemoved, of: shard, ["index": "\(head.index)"])
    }

    /// Puts a replica to sleep. Returns `false` if it is still at work.
    func retire(_ group: Group) -> Bool {
        for feed in group.clearing?.feeds.all ?? [] {
            subscriptions.leave(feed, "this replica was removed: try another one", in: self)
        }
        guard isAtRest(group) else { return false }
        refusePostponed(group)
        groups.remove(group)
        backfill.forget(group.shard)
        logReads = logReads.filter { $0.value.group !== group }
        runs.stop(group.shard)
        return true
    }

    /// Starts the log of a sleeping replica after a committed entry, and then deletes its checkpoints and runs.
    func discardState(of shard: ShardID, through head: SnapshotHead) {
        let begins = log.appendLogStart(shard: shard, index: head.index, term: head.term, membership: head.membership)
        removals.append((shard, begins))
    }

    /// Whether no work of this node refers to the replica's state or files.
    private func isAtRest(_ group: Group) -> Bool {
        guard !group.isCheckpointing, snapshotSender.isDone(with: group.shard), snapshotReceiver.shard != group.shard
        else { return false }
        guard let shard = group.clearing else { return true }
        return shard.searches == 0 && !shard.idRuns.isBuilding && !shard.refundRuns.isBuilding
            && subscriptions.past?.shard !== shard
            && !logReads.keys.sorted().contains {
                if case .past(let read, _) = logReads[$0] { read === shard } else { false }
            }
    }

    /// Deletes the files of removed replicas when their logs' new starts are durable. Wakes the replicas that the map
    /// wants.
    func followMapWithReplicas() {
        while let (shard, begins) = removals.first, log.syncedThrough >= begins {
            removals.removeFirst()
            deleteFiles(of: shard)
        }
        guard phase == .running else { return }
        for shard in map.shards(of: me.node)
        where groups[shard] == nil && !removals.contains(where: { $0.shard == shard }) {
            guard !isAheadOfShard(shard) else {
                if barred.insert(shard).inserted {
                    emit(.replicaBarred, of: shard, ["action": Self.newDisk(for: me.node)])
                }
                continue
            }
            let recovered = log.recovered(shard)
            if recovered.raft.lastIndex > .zero { RareEvent.removedReplicaReturned.happened() }
            open(recovered, from: nil)
        }
    }

    func deleteFiles(of shard: ShardID) {
        log.removeCheckpoints(of: shard, ops: &effects.disk)
        runs.discard(shard)
    }
}
