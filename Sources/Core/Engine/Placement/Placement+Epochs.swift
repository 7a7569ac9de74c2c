import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// Enters a new epoch after a loss (docs/internals/recovery.md#epochs).
///
/// ```
///   a map of a later epoch ──▶ durable ──▶ all connections end, and all replicas leave their terms
///                                          ├─ a shard with a quorum elects a leader
///                                          └─ a lost shard waits until `admin recover` names its replica
/// ```
extension Placement {
    func serve(_ request: RecoveryRequest, _ reply: ReplyAddress, _ connection: Connection) {
        guard request.node == me.node, request.map.map(isOfThisCluster) ?? true else {
            return replicas.refuse(
                reply, shard: .directory, .wrongCluster, message: "this is node \(me) of another bootstrap")
        }
        guard phase == .running else { return replicas.refuse(reply, shard: .directory, .unavailable) }
        if let first = request.map {
            if first.epoch > context.newestMap.epoch {
                context.emit(
                    .operation, ["operator": connection.authority.summary, "command": "begin epoch \(first.epoch)"])
                offer(first)
            }
            // Another operator may have begun this epoch, or a later one.
            if first.lineage == context.map.lineage {
                request.leads.forEach(recoverUnsafely)
            }
        }
        let described = replicas.groups.all.map { describe($0, with: request.saved) }
        var message = RecoveryReply(me, map: context.map, replicas: described)
        // One against one, neither side has halted.
        let undecided = replicas.groups.all.filter {
            replicas.isForked($0) && !replicas.forks.map(\.shard).contains($0.shard) && !$0.raft.leaderIsLive
        }
        message.forks = replicas.forks + undecided.compactMap(\.comparison.search?.fork)
        links.send(message, to: reply)
    }

    private func describe(_ group: Group, with saved: [SavedStretch]) -> RecoveryReply.Replica {
        var replica = RecoveryReply.Replica(
            end: replicas.readableEnd(of: group), isUsable: group.raft.isRecoverable, leads: group.isReady,
            epoch: group.ledger.epoch, voters: group.raft.membership.voters,
            applied: group.clearing?.ledger.nextOrdinal ?? Ordinal(replicas.directory?.ledger.version.rawValue ?? 0))
        let mended = replicas.end(of: group, mendedWith: saved)
        replica.lastIndex = group.raft.lastIndex
        replica.mended = mended ?? .blank
        replica.mayHaveLostEnd = group.raft.mayHaveLostEnd
        guard let shard = group.clearing else { return replica }
        replica.missing = replicas.missingPast(of: shard)
        replica.isStuck = replicas.lacksPermanently(shard) && (mended != nil || !replicas.hasGivenUpPast(shard))
        return replica
    }

    private func recoverUnsafely(_ shard: ShardID) {
        guard let group = replicas.groups[shard], let loss = context.map.losses.last(where: { $0.shard == shard }),
            !loss.isDown
        else { return }
        // A hole that was found after the preview would cost more than the operator has accepted.
        guard replicas.readableEnd(of: group).index >= loss.kept else { return }
        replicas.endLogAtHole(of: group)
        guard replicas.raft(of: group, { $0.recoverUnsafely(&$1) }) else { return }
        context.emit(.unsafeRecovery, of: shard, ["entries": "\(group.raft.lastIndex)"])
    }

    /// Stops the node if a map's recovery has given this disk up. Nothing is written any more.
    func isAdmitted(by new: ClusterMap) -> Bool {
        // The recovery of another history decides nothing about this disk.
        guard new.lineage.continues(context.newestMap.lineage) else { return false }
        if new.admits(me, from: context.map.epoch) { return true }
        context.fail(
            configuration: true,
            "the cluster was recovered without this disk (epoch \(new.epoch)), so its data contradicts the others. It "
                + "may have lost payments, so \(Replicas.newDisk(for: me.node))")
        return false
    }

    /// The new map is durable. Nothing that was heard before counts any more: it may be of a history that is lost.
    func enterEpoch() {
        context.emit(.epochBegins, ["epoch": "\(context.map.lineage.newest)"])
        for group in replicas.groups.all { replicas.enterEpoch(group) }
        for connection in links.connections.all where !connection.isClosing {
            // Its other side learns of the epoch from the next hello.
            disconnect(connection)
        }
        links.leaders = LeaderTable(shards: replicas.groups.shardCount)
        payments.forgetHeardWindows()
    }
}
