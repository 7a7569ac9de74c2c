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
/// (StateTransfer+LostState.swift). While it sleeps it replies to nobody.
extension Placement {
    /// A replica that is still at work ignores the removal, because the leader repeats it.
    func receive(_ removal: Removal, from node: NodeID) {
        let shard = removal.shard
        let head = removal.head
        guard phase == .running, let group = replicas.groups[shard], !replicas.wants(shard),
            !head.membership.contains(me), head.index > .zero,
            head.index >= max(group.commit, replicas.log.checkpoints(of: shard).first?.index ?? .zero), !group.isLeader,
            group.raft.halted == nil, group.comparison.trusts(node)
        else { return }
        // Later entries may make this replica a member again, or it may have acknowledged them. A hole may hide some.
        let agrees = replicas.log.term(of: shard, at: head.index) == head.term
        guard group.raft.lastIndex == head.index || !agrees,
            replicas.log.holes(of: shard).allSatisfy({ $0.through < head.index })
        else { return }
        guard retire(group) else { return }
        var state = group.raft.hardState
        if head.term > state.term { (state.term, state.vote) = (head.term, nil) }
        // An unsafe recovery may have lost what is committed here. Without the hint, the new start drops these entries.
        if !agrees { state.commit = .zero }
        replicas.log.appendHardState(state, shard: shard)
        // Later entries were never committed. They would keep their segments for ever.
        if replicas.log.lastIndex(of: shard) > head.index {
            replicas.log.appendTruncate(shard: shard, from: head.index.next, term: state.term)
        }
        replicas.discardState(of: shard, through: head)
        context.emit(.replicaRemoved, of: shard, ["index": "\(head.index)"])
    }

    /// Discards the state of a replica that a quorum has outvoted, so that it fetches a snapshot.
    ///
    /// - Parameter node: a member of that quorum.
    func rebuild(_ group: Group, differingAt index: LogIndex, from node: NodeID) {
        // Without a state, this replica is being rebuilt, and the other one has not heard of that yet.
        guard replicas.groups.contains(group), !group.lacksState else { return }
        // If it happens twice, the cause is in the program or the machine, and a third try would not help.
        if rebuilt.contains(group.shard) { return replicas.raft(of: group) { $0.halt(.otherState(index), &$1) } }
        // The replica gives up its sorted runs too, so the other one must have them all.
        guard phase == .running, !group.isLeader, links.peer(node)?.hasAllRuns(of: group.shard) == true,
            replicas.log.term(of: group.shard, at: group.applied) == group.head.term, retire(group)
        else { return }
        rebuilt.insert(group.shard)
        replicas.log.appendHardState(group.raft.hardState, shard: group.shard)
        replicas.discardState(of: group.shard, through: group.head)
        context.emit(.replicaRebuilt, of: group.shard, ["index": "\(index)"])
        replicas.raise(.nodeHeartbeatDue)
    }

    /// Puts a replica to sleep. Returns `false` if it is still at work.
    func retire(_ group: Group) -> Bool {
        if let shard = group.clearing {
            guard payments.leave(shard), !shard.idRuns.isBuilding, !shard.refundRuns.isBuilding else { return false }
        }
        guard !group.isCheckpointing, stateTransfer.isDone(with: group.shard) else { return false }
        replicas.refusePostponed(group)
        replicas.groups = replicas.groups.with(nil, for: group.shard)
        stateTransfer.backfill.forget(group.shard)
        replicas.runs.stop(group.shard)
        return true
    }

    /// Deletes the files of removed replicas when their logs' new starts are durable. Wakes the replicas that the map
    /// wants.
    func followMapWithReplicas() {
        while let (shard, begins) = replicas.removals.first, replicas.log.syncedThrough >= begins {
            replicas.removals.removeFirst()
            replicas.deleteFiles(of: shard)
        }
        guard phase == .running else { return }
        for shard in context.map.shards(of: me.node)
        where replicas.groups[shard] == nil && !replicas.removals.contains(where: { $0.shard == shard }) {
            guard !replicas.isAheadOfShard(shard) else {
                if barred.insert(shard).inserted {
                    context.emit(.replicaBarred, of: shard, ["action": Replicas.newDisk(for: me.node)])
                }
                continue
            }
            let recovered = replicas.log.recovered(shard)
            if recovered.raft.lastIndex > .zero { RareEvent.removedReplicaReturned.happened() }
            replicas.open(recovered, from: nil)
        }
    }
}
