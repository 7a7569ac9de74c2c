import SuanpanClearingModel
import SuanpanLogStore

/// Takes checkpoints, and lets the log delete old segments when no checkpoint and no retained day needs them.
///
/// ```
///  apply ──due──▶ encode ──▶ wait until the own log is durable up to here ──▶ write ──▶ durable ──▶ delete segments
/// ```
/// A checkpoint covers only entries that are durable in this replica's own log. So if the log replay finds one beyond
/// the end of the log that is no snapshot, the log has lost entries.
extension Replicas {
    /// Takes a checkpoint of the applied state, unless another checkpoint is in progress.
    func takeCheckpoint(_ group: Group) {
        let infos = log.checkpoints(of: group.shard)
        guard !group.isCheckpointing, group.waitingCheckpoint == nil, group.applied > infos.first?.index ?? .zero,
            !group.lacksState
        else { return }
        // Replicas differ in when they shorten their replay. Two hashes without a third would decide no dispute.
        let isCompared = group.clearing.map { $0.ledger.checkpointDue || !$0.hasLongReplay } ?? true
        let content = group.ledger.encodeCheckpoint()
        group.waitingCheckpoint = (group.head, content)
        group.clearing?.checkpointBytes = content.sections.joined().reduce(0) { $0 + $1.count }
        group.checkpointSegment = log.lastAddress.segment
        group.checkpointDay = context.today
        guard isCompared else { return }
        let hash = group.ledger.hashKey.hash(content.state)
        let state = StateHash(shard: group.shard, index: group.applied, chain: group.head.chain, hash: hash)
        group.stateHashes.append(state)
        if group.stateHashes.count > 4 { group.stateHashes.removeFirst() }
        compareCheckpoints(of: group)
        context.emit(
            .checkpoint, of: group.shard,
            ["index": "\(group.applied)", "hash": String(state.hash, radix: 16)])
    }

    /// Writes the waiting checkpoints to disk, as soon as their entries are durable in the own log.
    func writeCheckpoints() {
        for group in groups.all {
            guard let index = group.waitingCheckpoint?.head.index, !group.isCheckpointing,
                group.raft.durableIndex >= index, let (head, content) = group.waitingCheckpoint
            else { continue }
            group.waitingCheckpoint = nil
            group.isCheckpointing = true
            log.keepCheckpoints(of: group.shard, before: dayOpenings(of: group))
            log.writeCheckpoint(shard: group.shard, at: head, content: content, ops: &context.effects.disk)
        }
    }

    func checkpointDurable(_ shard: ShardID, _ index: LogIndex) {
        guard let group = groups[shard] else { return }
        group.isCheckpointing = false
        raise(.checkpointDurable(group, index))
    }

    func checkpointFailed(_ shard: ShardID, _ index: LogIndex, _ error: DiskError) {
        guard let group = groups[shard] else { return }
        group.isCheckpointing = false
        raise(.checkpointFailed(group, index))
        context.emit(.checkpointNotWritten, of: shard, ["index": "\(index)", "error": "\(error)"])
    }

    // MARK: Expiry

    /// How long the leader keeps log entries for a follower that is silent. After this time the follower may need a
    /// snapshot.
    private static let followerTimeout = MonotonicTime.Span.seconds(30)
    /// The bytes of checkpoint states that `checkpointLaggards` encodes in one call. They take about 40 ms.
    private static let encodedBytesAtOnce = 8 << 20

    /// Lets the log delete its oldest segments if nobody needs them.
    ///
    /// - Parameter snapshot: the last entry of the snapshot that this node is sending, if there is one.
    func expireSegments(snapshot: (shard: ShardID, index: LogIndex)?) {
        guard context.isServing else { return }
        // A removed replica's entries stay until its log's new start is durable. A halted one may have the only copy.
        let shards = log.shards.filter { shard in
            !removals.contains { $0.shard == shard } && groups[shard]?.mayHaveOnlyCopy != true
        }
        let retained = shards.map { shard in
            let sent = snapshot?.shard == shard ? snapshot?.index : nil
            return (shard: shard, from: groups[shard].map { firstNeeded($0, snapshot: sent) })
        }
        log.expire(retained: retained, ops: &context.effects.disk, events: &logEvents)
    }

    /// The entries that opened the kept days. The log stays from the first one on, because somebody may query its
    /// payments. The last checkpoint before each of them stays too, with the entries after it: an audit starts there.
    func dayOpenings(of group: Group) -> [LogIndex] {
        context.configuration.discardsLog ? [] : group.clearing?.ledger.dayOpenings ?? []
    }

    /// The entries that the kept days need, and that this node's log lacks.
    func missingEntries(of shard: ClearingShard) -> [IndexRange] {
        dayOpenings(of: shard.group).min().map { log.missing(of: shard.shard, from: $0) } ?? []
    }

    /// The first entry of a group that must stay in the log. Three things need entries: the retained days, the
    /// followers that receive entries, and a follower that is receiving a snapshot.
    private func firstNeeded(_ group: Group, snapshot: LogIndex?) -> LogIndex {
        var from = log.keepCheckpoints(of: group.shard, before: dayOpenings(of: group)) ?? group.applied.next
        if let snapshot { from = min(from, snapshot.next) }
        for follower in group.raft.followerStatus
        where follower.state == .replicate && now - follower.lastHeard < Self.followerTimeout {
            from = min(from, follower.match.next)
        }
        return from
    }

    /// Takes checkpoints of groups with little work. Such groups write too few bytes to reach a checkpoint by
    /// themselves, and their old checkpoints would keep old segments on the disk. They would also keep the old files of
    /// a backup, so a cluster that has one takes a checkpoint of every group each day.
    ///
    /// If a group has no work at all, its leader first proposes an empty entry, because a new checkpoint needs a new
    /// index. The log needs this new checkpoint, because it deletes only segments from before the second newest
    /// checkpoint.
    ///
    /// The event loop waits while a state is encoded. So one call encodes only some megabytes, and the next call
    /// continues with the next group.
    func checkpointLaggards() {
        let active = log.lastAddress.segment
        let first = nextLaggard
        nextLaggard = 0
        var encodedBytes = 0
        for offset in groups.all.indices {
            let position = (first + offset) % groups.all.count
            let group = groups.all[position]
            let keepsSegments = active >= group.checkpointSegment + context.configuration.checkpointLagSegments
            let keepsBackupFiles = !context.map.backup.isEmpty && group.checkpointDay != context.today
            guard keepsSegments || keepsBackupFiles else { continue }
            guard encodedBytes < Self.encodedBytesAtOnce else { return nextLaggard = position }
            if group.isReady, group.applied == group.raft.lastIndex,
                group.applied == log.checkpoints(of: group.shard).first?.index
            {
                raft(of: group) { $0.proposeEmptyEntry(&$1) }
            }
            takeCheckpoint(group)
            encodedBytes += group.waitingCheckpoint?.content.state.count ?? 0
        }
    }

    // MARK: The idle log

    /// Writes one closing mark when nothing was added to the log for half a second. The mark proves that everything
    /// before it was durable. If a log replay later finds damage there, it does not mistake the damage for a write that
    /// a crash interrupted.
    func closeIdleLog() {
        if log.appendedThrough != logEnd.position { logEnd = (log.appendedThrough, now) }
        if now - logEnd.since >= .milliseconds(500) { log.closeIdle(&context.effects.disk) }
    }
}
