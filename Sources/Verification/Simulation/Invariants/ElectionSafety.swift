import SuanpanAudit
import SuanpanClearingModel

/// Raft §5.2, figure 3. A voter that was cut off may still ask a removed replica for its vote. So the rule holds only
/// if that replica keeps its promises.
struct ElectionSafety: Invariant {
    static let rule = "a term has at most one leader (Raft §5.2), and a removed replica keeps its term, vote and log"
    private(set) var tally = Tally()
    /// For each shard, the leader of each term.
    var leaders: [[Term: ReplicaID]]

    init(shards: Int) { leaders = Array(repeating: [:], count: shards) }

    mutating func elected(_ iteration: GroupIteration) -> String? {
        tally.checks += 1
        let before = leaders[iteration.shard.position].updateValue(iteration.replica, forKey: iteration.raft.term)
        guard let before, before != iteration.replica else { return nil }
        return "shard \(iteration.shard): \(before) and \(iteration.replica) both led term \(iteration.raft.term)"
    }

    /// The first inspection of a group. If this process has removed the group before, the group must continue where it
    /// stopped.
    mutating func woke(_ iteration: GroupIteration) -> String? {
        guard let before = iteration.track.asleep[iteration.shard.position], !iteration.track.wasDamaged
        else { return nil }
        tally.checks += 1
        let now = iteration.raft
        let hasVote = now.term > before.term || now.term == before.term && (before.vote ?? now.vote) == now.vote
        if hasVote, now.lastIndex >= before.commit { return nil }
        return "shard \(iteration.shard): \(iteration.replica) was removed in term \(before.term) with "
            + "\(before.commit) committed entries, and returns in term \(now.term) with a log up to \(now.lastIndex)"
            + (hasVote ? "" : " and another vote")
    }

    /// A hard state or the start of a log was written. What the disk knows to be final must not go back.
    mutating func wrote(_ record: WrittenRecord, _ track: NodeTrack) -> String? {
        guard track.wasRemoved[record.shard.position], !track.wasDamaged else { return nil }
        tally.checks += 1
        let term = track.durableVotes[record.shard.position].term
        let start = track.log.start(of: record.shard)
        if record.kind == .hardState ? record.term >= term : record.index >= start { return nil }
        return "shard \(record.shard): \(track.replica) was removed, and writes a \(record.kind) with term "
            + "\(record.term) and index \(record.index). Its disk has term \(term), and a log that starts at \(start)"
    }
}
