import SuanpanClearingModel

/// Entries of earlier terms are committed only together with an entry of the leader's own term (Raft figure 8).
struct CommitsOwnTerm: Invariant {
    static let rule = "a leader counts replicas only for entries of its own term (Raft §5.4.2, figure 8)"
    private(set) var tally = Tally()

    /// This leader is the first replica that regards entries up to here as committed.
    mutating func committed(_ iteration: GroupIteration, _ index: LogIndex, _ term: Term) -> String? {
        tally.checks += 1
        if term == iteration.raft.term { return nil }
        return
            "shard \(iteration.shard): \(iteration.replica) leads term \(iteration.raft.term) and takes entry "
            + "\(index) of term \(term) for committed, with none of its own term behind it"
    }
}
