import SuanpanClearingModel
import SuanpanFileFormats

// Decides when a damaged disk is repaired, and when it counts as damaged again.
extension Checker {
    /// Whether a node's disk was damaged and is not known to be repaired.
    package func isHarmed(_ node: NodeID) -> Bool { track(node)?.isDamaged ?? false }

    /// Treats a node as undamaged again when nothing is wrong with it any more. Its process must know of no hole and
    /// must not be recovering, and no checkpoint may be damaged. Its log, as the audit's decoder reads it, must have
    /// every entry, every durable vote, and the end of its recovery wherever it is a voter.
    func checkRepair(_ track: NodeTrack) {
        let groups = track.last.compactMap { $0 }
        guard track.isDamaged, !track.files.isHarmed, !groups.isEmpty,
            groups.allSatisfy({ $0.raft.fence.isEmpty && $0.raft.hole == nil }),
            shards.allSatisfy({ isLogIntact($0, track) }), areRunsIntact(track), hasIdentity(track)
        else { return }
        track.isDamaged = false
        repairCompletes.found()
    }

    /// A process reads the file only when it starts.
    private func hasIdentity(_ track: NodeTrack) -> Bool {
        track.files.disk.contents(.identity).flatMap {
            try? NodeIdentity.replica(in: $0, cluster: topology.cluster, node: track.replica.node)
        } != nil
    }

    private func isLogIntact(_ shard: ShardID, _ track: NodeTrack) -> Bool {
        let found = track.log.vote(of: shard)
        let remembered = track.durableVotes[shard.position]
        guard found.term == remembered.term, found.vote == remembered.vote else { return false }
        if members[shard.position].isVoter(track.replica), track.isRecovering(in: shard) { return false }
        var index = track.log.start(of: shard).next
        while index <= track.log.last(of: shard) {
            guard let entry = track.log.entry(of: shard, at: index), !entry.isDamaged else { return false }
            index = index.next
        }
        return true
    }

    /// A process has reported damage. Crashes and power cuts alone must never cause that.
    func reportedDamage(_ node: NodeID, _ details: String) {
        guard let track = track(node), !track.wasDamaged else { return }
        report(RecoveryHasCause.self, "\(track.replica) reports damage: \(details)")
    }

    /// A stopped node has lost a file, or the end of one. Call this before `damaged`, which reads the disk again.
    func rememberCommitted(on node: NodeID) {
        guard let track = track(node) else { return }
        for shard in shards where track.committedBeforeLoss[shard] == nil {
            track.committedBeforeLoss[shard] = heldCommitted(of: shard, track)
        }
    }

    /// The first committed entry from `first` on that the audit's decoder finds on none of these disks.
    func lostEntry(of shard: ShardID, from first: LogIndex, on nodes: [NodeID]) -> LogIndex? {
        let logs = nodes.compactMap { track($0)?.log }
        return stride(from: first.rawValue, through: references[shard.position].committed.rawValue, by: 1).lazy
            .map { LogIndex($0) }.first { index in logs.allSatisfy { $0.entry(of: shard, at: index)?.isDamaged ?? true }
            }
    }

    /// The last committed entry that is durable on the node's disk.
    func heldCommitted(of shard: ShardID, _ track: NodeTrack) -> (index: LogIndex, term: Term)? {
        let reference = references[shard.position]
        let start = track.log.start(of: shard)
        var index = min(track.log.last(of: shard), reference.committed)
        // Later entries in the log may never have been committed.
        while index > start, track.log.entry(of: shard, at: index)?.term != reference[index].term {
            index = index.previous
        }
        return index > .zero ? (index, reference[index].term) : nil
    }
}
