import SuanpanClearingModel
import SuanpanFileFormats

/// Peers replace what a replica has lost by its own fault. Without this check nobody would notice.
struct SortedRunsComplete: Invariant {
    static let rule =
        "an undamaged replica has every run that it relies on, and lacks runs only after a snapshot or during a replay"
    private(set) var tally = Tally()

    mutating func found(_ replica: ReplicaID, _ shard: ShardID, absent: SortedRunName?, lacking: UInt64) -> String? {
        tally.checks += 1
        if let absent { return "\(replica) relies on \(FileName.run(absent)), which is not on its disk" }
        return lacking == 0 ? nil : "\(replica) lacks the sorted runs of \(lacking) ordinals of shard \(shard)"
    }
}

extension Checker {
    func checkRuns(of track: NodeTrack) {
        guard let engine = track.engine, !track.wasDamaged else { return }
        for shard in shards where !shard.isDirectory {
            let absent = engine.soundRuns(of: shard).first { track.files.disk.contents(.run($0)) == nil }
            // A snapshot skips entries. Log replay may begin in days whose sorted runs have expired.
            let isExcused =
                track.hasSnapshots || engine.applied(in: shard) ?? .zero < references[shard.position].committed
            let lacking = isExcused ? 0 : engine.missingRunRecords(of: shard)
            report(
                SortedRunsComplete.self,
                sortedRunsComplete.found(track.replica, shard, absent: absent, lacking: lacking))
        }
    }

    /// Whether a node lacks no sorted run, and none has damage that the node has not found yet.
    func areRunsIntact(_ track: NodeTrack) -> Bool {
        guard let engine = track.engine else { return false }
        return shards.allSatisfy { shard in
            engine.missingRunRecords(of: shard) == 0
                && engine.soundRuns(of: shard).allSatisfy {
                    equalSortedRuns.isRight($0, track.files.disk.contents(.run($0)))
                }
        }
    }
}
