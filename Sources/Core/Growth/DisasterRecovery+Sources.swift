import SuanpanClearingModel
import SuanpanWire

/// Chooses, for one shard at a time, from what it goes on.
extension DisasterRecovery {
    /// The replica or backup from which a shard continues after it has lost its quorum.
    package struct Source: Hashable, Sendable {
        package let node: NodeID
        /// The end of the log that is kept. Later entries are lost.
        package let end: LogEnd
        /// Whether `end` is that of the backup, which has at least as much as the node.
        package let needsBackup: Bool
        /// Whether the node takes anything from the backup. It may only fill holes with it.
        package let usesBackup: Bool
        package var replicasLeft = 0
        /// The last entry that still exists, but lies behind damage; `nil` = the log is not cut short.
        package var cutThrough: LogIndex?
        /// What the source lacks below its checkpoint. It is given up, unless another disk or the backup has it.
        package var missing = MissingPast.blank
        /// A node on an empty disk that also gets the backup. A backup has no sorted runs of its newest days. So this
        /// node builds them from the entries, and the source copies those that it lacks.
        package var helper: NodeID?

        package var shard: ShardID { end.shard }
    }

    /// Whether a replica has a hole that another survivor may fill in a moment.
    func mayRepair(_ shard: ShardID) -> Bool {
        let replicas = survivors.compactMap { $0[shard] }
        return replicas.count > 1 && replicas.contains { $0.end.index < $0.lastIndex }
    }

    /// The newest log has every committed entry that any of the others has.
    func choose(_ shard: ShardID, _ map: ClusterMap) throws(Refusal) -> Source {
        // A replica that the plan gives up is not halted for a moment if its node restarts.
        let forked = plan?.forks.keys.filter { $0.shard == shard }.map(\.replica) ?? []
        let usable = survivors.filter { !forked.contains($0.replica) }.compactMap { reply in
            reply[shard].flatMap { $0.isUsable ? (node: reply.replica.node, replica: $0) : nil }
        }
        let left = usable.filter { $0.replica.lastIndex > .zero }
        // The backup may have followed the side of a fork that is given up.
        let isForked = !left.isEmpty && !(forked.isEmpty && forks(of: shard, map).isEmpty)
        let saved = isForked ? [] : (backup?.stretches ?? []).map(\.end).filter { $0.shard == shard }
        let empty = map.wanted(shard).first { node in
            usable.contains { $0.node == node && $0.replica.end.index == .zero }
                || replies.contains { $0.replica.node == node && $0.map == nil }
        }
        let candidates = left.map { source(on: $0.node, $0.replica, saved: saved) }.filter { $0.end.index > .zero }
        var chosen: Source
        if let best = candidates.max(by: { $0.end.isBehind($1.end) }) {
            chosen = best
            if best.usesBackup, best.missing.includesRuns, empty != best.node, savedEnd(of: shard) != nil {
                chosen.helper = empty
            }
        } else if let end = savedEnd(of: shard) {
            guard let empty else { throw .noPlace(shard, map.wanted(shard)) }
            chosen = Source(node: empty, end: end, needsBackup: true, usesBackup: true)
        } else {
            // An empty directory resyncs from the shards.
            guard shard.isDirectory || hasNeverStarted(shard, map) else { throw .nothingLeft(shard) }
            guard let empty else { throw .noPlace(shard, map.wanted(shard)) }
            let end = LogEnd(shard, index: .zero, term: .zero, ledgerTime: .zero)
            chosen = Source(node: empty, end: end, needsBackup: false, usesBackup: false)
        }
        if chosen.needsBackup, chosen.missing == .blank { chosen.missing = backup?.missing[shard] ?? .blank }
        chosen.replicasLeft = left.count
        let damaged = survivors.compactMap { $0[shard] }.filter {
            $0.end.index < $0.lastIndex || !$0.isUsable && !isForked && chosen.end.isBehind($0.end)
        }
        let behindDamage = damaged.map(\.lastIndex) + saved.filter(chosen.end.isBehind).map(\.index)
        chosen.cutThrough = behindDamage.filter { $0 > chosen.end.index }.max()
        return chosen
    }

    /// - Parameter saved: the ends of the backup's stretches.
    private func source(on node: NodeID, _ replica: RecoveryReply.Replica, saved: [LogEnd]) -> Source {
        let fits = !saved.isEmpty && replica.mended.index > .zero
        let end = fits ? replica.mended : replica.end
        // A replica that ends where the backup does may be from an interrupted restore, and still lack its sorted runs.
        let same = saved.first { $0.index == end.index && $0.term == end.term }
        let gains = fits && (end.index != replica.end.index || replica.missing != .blank)
        return Source(
            node: node, end: same ?? end, needsBackup: same != nil, usesBackup: same != nil || gains,
            missing: replica.missing)
    }

    /// How far the backup alone can restore a shard; `nil` = it has no first entry or checkpoint.
    private func savedEnd(of shard: ShardID) -> LogEnd? {
        backup?.ends.first { $0.shard == shard && $0.index > .zero }
    }

    /// Whether all first disks of a shard are there, and none has had an entry.
    private func hasNeverStarted(_ shard: ShardID, _ map: ClusterMap) -> Bool {
        (map.fixed.placement(of: shard)?.nodes ?? []).allSatisfy { node in
            let replica = survivors.first { $0.replica == ReplicaID(node: node, incarnation: .first) }?[shard]
            return replica.map { $0.lastIndex == .zero && !$0.mayHaveLostEnd } ?? false
        }
    }

    /// The restore on the helper of a source, if it has one.
    func helperRestore(for source: Source) -> Source? {
        guard let node = source.helper, let end = savedEnd(of: source.shard) else { return nil }
        return Source(node: node, end: end, needsBackup: true, usesBackup: true)
    }
}
