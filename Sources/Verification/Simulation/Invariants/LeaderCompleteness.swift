/// Raft figure 3. Because of log matching it is enough to check the last entry that the leader must have.
struct LeaderCompleteness: Invariant {
    static let rule =
        "an entry that was committed in a term is in the logs of the leaders of all later terms (Raft §5.4.3)"
    private(set) var tally = Tally()

    mutating func elected(_ iteration: GroupIteration, reference: ReferenceLog) -> String? {
        tally.checks += 1
        let last = reference.lastCommitted(before: iteration.raft.term)
        // Entries that its snapshot covers are part of its state, whose hash is compared.
        guard last > iteration.raft.start else { return nil }
        let found = iteration.term(at: last)
        if found == reference[last].term { return nil }
        return "shard \(iteration.shard): \(iteration.replica) leads term \(iteration.raft.term) with a log up to "
            + "\(iteration.raft.lastIndex); entry \(last) of term \(reference[last].term) was committed in term "
            + "\(reference[last].committedIn), and the leader has \(found.map { "one of term \($0)" } ?? "none")"
    }
}
