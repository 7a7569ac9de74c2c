import SuanpanClearingModel

/// The reference log contains every entry as it was committed first. All later commits are compared with it.
struct CommittedNeverChanges: Invariant {
    static let rule = "a committed entry never changes (Raft §5.4)"
    private(set) var tally = Tally()

    /// A replica regards the entries after `known` as committed.
    mutating func learned(_ iteration: GroupIteration, after known: LogIndex, reference: ReferenceLog) -> String? {
        reference.difference(from: iteration, after: known, through: iteration.now.commit, checks: &tally.checks).map {
            "shard \(iteration.shard): \(iteration.replica) takes entry \($0.index) of term \($0.term) for "
                + "committed, which was committed in term \(reference[$0.index].term)"
        }
    }

    /// A scan found an entry that is committed according to the commit index in the same log.
    mutating func found(
        _ replica: ReplicaID, _ shard: ShardID, _ index: LogIndex, _ term: Term, reference: ReferenceLog
    ) -> String? {
        guard index <= reference.committed else {
            return "shard \(shard): the files of \(replica) say that entry \(index) is committed, only "
                + "\(reference.committed) are"
        }
        tally.checks += 1
        if term == reference[index].term { return nil }
        return "shard \(shard): the files of \(replica) hold entry \(index) of term \(term) as committed, which was "
            + "committed in term \(reference[index].term)"
    }
}
