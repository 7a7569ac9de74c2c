import SuanpanClearingModel

/// The log of one shard as it was committed first. All replicas must agree with it.
struct ReferenceLog {
    struct Entry {
        var term: Term
        /// The term of the replica that first showed this entry as committed. The commit happened in this term or in an
        /// earlier one.
        var committedIn: Term
        /// The model's running hash after this entry.
        var modelHash: UInt64
        /// The running hash of the first replica that ended a loop iteration after applying this entry.
        var replicaHash: UInt64?
    }

    private(set) var entries: [Entry] = []
    var committed: LogIndex { LogIndex(UInt64(entries.count)) }

    subscript(index: LogIndex) -> Entry {
        get { entries[Int(index.rawValue) - 1] }
        set { entries[Int(index.rawValue) - 1] = newValue }
    }

    mutating func append(_ entry: Entry) { entries.append(entry) }

    mutating func cut(after index: LogIndex) { entries.removeLast(entries.count - Int(index.rawValue)) }

    /// The last entry that was committed in a term before `term`; zero if there is none.
    func lastCommitted(before term: Term) -> LogIndex {
        var index = committed
        while index > .zero, self[index].committedIn >= term { index = index.previous }
        return index
    }

    /// The last entry of a range that has another term in a replica's log. Counts the compared entries in `checks`.
    func difference(
        from iteration: GroupIteration, after: LogIndex, through: LogIndex, checks: inout UInt64
    ) -> (index: LogIndex, term: Term)? {
        var index = min(through, committed)
        // Before the log's start there is nothing to compare.
        while index > after, let term = iteration.term(at: index) {
            checks += 1
            if term != self[index].term { return (index, term) }
            index = index.previous
        }
        return nil
    }
}
