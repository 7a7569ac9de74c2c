import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft

/// Makes running replicas from a replayed log. Each shard loads its newest intact checkpoint, and then gets its Raft
/// replica. The entries between the checkpoint and the commit index are applied later, when the commit index is known
/// again.
extension Replicas {
    /// Begins the log replay.
    func start() {
        let map = context.map
        log.activeVersion = map.activeVersion
        log.recover(&context.effects.disk, requiring: map.requiredVersion)
    }

    func recovered(_ shards: [RecoveredShard]) {
        startAddress = log.syncedAddress
        if log.isFromFirstRelease { context.longestSilence += Limits.firstReleaseIdleEntryInterval }
        checkDiskMarks()
        runs.open { [unowned self] error in
            guard let error else { return loadCheckpoints(shards) }
            context.fail("\(RecoveryError.disk(error, doing: "listing the runs"))")
        }
    }

    private func loadCheckpoints(_ all: [RecoveredShard]) {
        for shard in all where sleeps(shard) { deleteFiles(of: shard.shard) }
        let shards = all.filter { !sleeps($0) }
        loading = shards
        for shard in shards where !shard.checkpoints.isEmpty {
            log.loadCheckpoint(shard: shard.shard, ops: &context.effects.disk, events: &logEvents)
        }
        for shard in shards where shard.checkpoints.isEmpty { open(shard, from: nil) }
        runIfRecovered()
    }

    func checkpointLoaded(_ shard: ShardID, _ checkpoint: LoadedCheckpoint?) {
        guard let recovered = loading.first(where: { $0.shard == shard }) else { return }
        open(recovered, from: checkpoint)
        runIfRecovered()
    }

    func open(_ recovered: RecoveredShard, from checkpoint: LoadedCheckpoint?) {
        let shard = recovered.shard
        let wanted = context.map.wanted(shard)
        var state = recovered.raft
        var checkpoint = checkpoint
        if checkpoint?.info.index ?? .zero < state.snapshotIndex {
            // See StateTransfer+LostState.swift.
            state.fence.insert(.noState)
            if !wasRemoved(recovered) {
                context.emit(.stateLost, of: shard, ["snapshot_index": "\(state.snapshotIndex)"])
            }
            checkpoint = nil
        }
        let applied = checkpoint?.info.index ?? .zero
        if state.membership == .empty, state.snapshotIndex == .zero {
            // The log is empty. Only the shard's first replicas are in its first membership.
            state.membership = firstMembership(of: shard)
            log.appendLogStart(shard: shard, index: .zero, term: .zero, membership: state.membership)
        }
        if state.hardState.term == .zero, state.lastIndex == .zero {
            // This disk has no votes or acknowledgements. But the node may have had another disk before, and may have
            // forgotten what it promised there (see RaftReplica+Bootstrap.swift).
            state.fence.insert(.noVote)
        }
        if let info = checkpoint?.info { findMembership(info, &state, shard) }
        let membership =
            state.configurationEntries.last { $0.0 <= applied }?.1
            ?? (applied > state.snapshotIndex ? checkpoint?.info.membership : nil) ?? state.membership
        // A checkpoint covers only committed entries. The commit index in the hard state may be older.
        state.hardState.commit = max(state.hardState.commit, applied)
        let raft = RaftReplica(
            group: shard, me: me, recovered: state, preferred: wanted.first, seed: context.random.next(), now: now)
        let head = SnapshotHead(
            index: applied, term: checkpoint?.info.term ?? .zero, membership: membership,
            chain: checkpoint?.info.chain ?? 0)
        do {
            let ledger = try restore(shard, from: checkpoint)
            let group = Group(wanted: wanted, raft: raft, head: head, ledger: ledger, runs: runs)
            group.checkpointSegment = log.lastAddress.segment
            group.checkpointDay = context.today
            group.clearing?.queue = Shares(limit: context.configuration.shardQueueRecords)
            groups = groups.with(group, for: group.shard)
            haltIfForked(group)
            enterEpoch(group)
            if isOldImage, phase == .starting { self.raft(of: group) { $0.distrustDisk(&$1) } }
            if let shard = group.clearing { updateRuns(of: shard) }
            raise(.ledgerReplaced(group))
        } catch {
            context.fail(
                configuration: true, "shard \(shard): the checkpoint at \(applied) cannot be restored: \(error)")
        }
        if !recovered.holes.isEmpty {
            context.emit(
                .replicaFenced, of: shard, ["holes": recovered.holes.map(\.description).joined(separator: " ")])
        }
    }

    /// Makes a shard's ledger from its checkpoint, or an empty ledger if there is no checkpoint.
    private func restore(_ shard: ShardID, from checkpoint: LoadedCheckpoint?) throws(CheckpointError) -> GroupLedger {
        let topology = context.configuration.topology
        let options = context.configuration.ledgerOptions
        switch (shard.isDirectory, checkpoint) {
        case (true, let checkpoint?):
            return .directory(
                try DirectoryLedger(
                    restoring: checkpoint.state, cluster: topology.cluster,
                    maximumParticipants: topology.maximumParticipants, options: options))
        case (true, nil):
            return .directory(
                DirectoryLedger(
                    cluster: topology.cluster, calendar: topology.calendar,
                    maximumParticipants: topology.maximumParticipants, options: options))
        case (false, let checkpoint?):
            var restore = try ShardRestore(
                state: checkpoint.state, shard: shard, cluster: topology.cluster, slots: topology.slots,
                shardCount: topology.shardCount, options: options)
            try restore.add(checkpoint.index.bytes)
            withExtendedLifetime(checkpoint) {}
            return .clearing(try restore.finish())
        case (false, nil):
            return .clearing(
                ShardLedger(
                    shard: shard, cluster: topology.cluster, slots: topology.slots, shardCount: topology.shardCount,
                    calendar: topology.calendar, options: options))
        }
    }

    /// Takes the membership from the checkpoint if the start of the log has lost its membership. This is safe: the
    /// checkpoint's membership is at least as new, and it was committed.
    private func findMembership(_ info: CheckpointInfo, _ state: inout RecoveredState, _ shard: ShardID) {
        guard state.membership == .empty, state.snapshotIndex > .zero else { return }
        context.emit(.membershipFromCheckpoint, of: shard, ["index": "\(info.index)"])
        state.membership = info.membership
        state.configurationEntries.removeAll { $0.0 <= info.index }
        log.appendLogStart(
            shard: shard, index: state.snapshotIndex, term: state.snapshotTerm, membership: state.membership)
    }

    private func runIfRecovered() {
        guard phase == .starting, groups.all.count == loading.count else { return }
        loading = []
        context.phase = .running
        context.emit(.recovered, ["replica": "\(me)", "groups": "\(groups.all.count)"])
        if isOldImage { fenceSleepingReplicas() }
        for peer in links.peers { compareReplicas(with: peer) }
        raise(.nodeHeartbeatDue)
    }

    /// Moves a replica into the epoch of the map.
    func enterEpoch(_ group: Group) {
        group.clearing?.rules = RulesWatch()
        group.comparison.search = nil
        group.backupEnd = (.zero, .zero)
        raft(of: group) { $0.enter(context.map.epoch, lostIn: context.map.lostIn(group.shard), &$1) }
    }

    // MARK: Replicas that sleep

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
        let nodes = context.configuration.topology.placement(of: shard)?.nodes ?? []
        return Membership(voters: nodes.map { ReplicaID(node: $0, incarnation: .first) })
    }

    /// Starts the log of a sleeping replica after a committed entry, and then deletes its checkpoints and sorted runs.
    func discardState(of shard: ShardID, through head: SnapshotHead) {
        let begins = log.appendLogStart(shard: shard, index: head.index, term: head.term, membership: head.membership)
        removals.append((shard, begins))
    }

    func deleteFiles(of shard: ShardID) {
        log.removeCheckpoints(of: shard, ops: &context.effects.disk)
        runs.discard(shard)
    }

    /// Whether a removed replica's log starts at an entry that its shard has lost. It must never wake: it would take
    /// entries of two histories for one.
    func isAheadOfShard(_ shard: ShardID) -> Bool {
        let start = log.start(of: shard)
        return context.map.losses.contains { $0.shard == shard && start.term.epoch < $0.epoch && start.index > $0.kept }
    }
}
