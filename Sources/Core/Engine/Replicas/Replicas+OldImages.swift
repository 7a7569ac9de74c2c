import SuanpanClearingModel
import SuanpanLogStore

/// Detects that this node was started from an old image of its disk. Such a disk looks intact, but has forgotten votes
/// and acknowledgements. Each peer remembers the node's last `DiskMark` in memory, and its first heartbeat names
/// it. That heartbeat comes before its Raft messages.
///
/// Nobody detects it if all peers have restarted too: docs/operating/disasters.md.
extension Replicas {
    /// The new mark replaces the one that the peer remembers. So it is blank until that one is checked, and until the
    /// fences that it may have caused would survive a crash.
    func diskMark(for peer: Peer) -> DiskMark {
        guard phase != .starting, peer.heartbeat != nil, log.syncedThrough >= fencedAt else { return .blank }
        return DiskMark(incarnation: me.incarnation, boot: bootNumber, synced: log.syncedAddress)
    }

    /// Lets all replicas recover like those with a damaged log, if a peer knows a longer log of an earlier boot.
    func checkDiskMarks() {
        guard let start = startAddress, !isOldImage else { return }
        let witness = links.peers.first { peer in
            guard let mark = peer.heartbeat?.receiverMark else { return false }
            return mark.incarnation == me.incarnation && mark.boot != bootNumber && mark.synced > start
        }
        guard let witness else { return }
        isOldImage = true
        context.emit(
            .oldImage, ["peer": "\(witness.node)", "action": "if a shard then has no leader: suanpan admin recover"])
        for group in groups.all { raft(of: group) { $0.distrustDisk(&$1) } }
        if phase != .starting { fenceSleepingReplicas() }
    }

    /// A replica that sleeps in an old image may have been a voter since. So it must be recovering when it wakes.
    /// Call this after the replicas that are awake have been fenced.
    func fenceSleepingReplicas() {
        for shard in log.shards where groups[shard] == nil {
            var state = log.hardState(of: shard)
            guard state.term > .zero, !state.isRecovering else { continue }
            state.isRecovering = true
            log.appendHardState(state, shard: shard)
        }
        fencedAt = log.appendedThrough
    }

    var bootNumber: UInt64 { context.configuration.seed }
}
