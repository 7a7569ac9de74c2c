/// Peers repair a replica that takes its undamaged files for damaged, so without this check nobody would notice. A
/// replica without peers would stop for good.
struct RecoveryHasCause: Invariant {
    static let rule =
        "a replica with an undamaged disk reports no damage, has all its entries and its state, and is not recovering "
        + "after its group has started (docs/reference/log.md, \"Replaying\")"
    private(set) var tally = Tally()

    /// - Parameters:
    ///   - isNew: whether the disk was empty when this replica started, and the replica has been recovering since then.
    ///   - votes: whether it is a committed voter. Any other replica may have deleted its state when it was removed.
    mutating func turned(_ iteration: GroupIteration, isNew: Bool, votes: Bool) -> String? {
        if iteration.track.wasDamaged { return nil }
        tally.checks += 1
        let raft = iteration.raft
        if raft.fence.subtracting(isNew ? .noVote : []).subtracting(votes ? [] : .noState).isEmpty, raft.hole == nil {
            return nil
        }
        return "shard \(iteration.shard), \(iteration.replica): fence \(raft.fence.rawValue), hole "
            + "\(raft.hole.map { "at \($0)" } ?? "none"), log from \(raft.start) to \(raft.lastIndex)"
    }
}
