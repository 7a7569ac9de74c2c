import SuanpanClearingModel

/// Log replay must not lose anything. Repairs, truncations and cuts are judged by the log that results from them.
struct KeptOverRestarts: Invariant {
    static let rule =
        "after a restart a replica has every committed entry that is durable on its disk, or knows that it may "
        + "have lost some (docs/reference/log.md, \"Replaying\")"
    private(set) var tally = Tally()

    /// The first inspection of a group after its process started. `held` is the last committed entry on the disk, as
    /// the audit's decoder reads it, or as it read it before a file was lost.
    mutating func started(_ iteration: GroupIteration, held: (index: LogIndex, term: Term)?) -> String? {
        guard let held else { return nil }
        tally.checks += 1
        // A log does not know the terms of entries before its start or in a hole.
        if iteration.raft.lastIndex >= held.index, (iteration.term(at: held.index) ?? held.term) == held.term {
            return nil
        }
        if iteration.track.wasDamaged, iteration.raft.fence.contains(.noVote) {
            tally.unknown += 1
            return nil
        }
        return
            "shard \(iteration.shard), \(iteration.replica) starts with a log up to \(iteration.raft.lastIndex), "
            + "its disk holds entry \(held.index) of term \(held.term), which is committed"
    }
}
