import ClearingModel

/// Raft §5.2, figure 3.
struct ElectionSafety: Invariant {
    static let rule = "a term has at most one leader (Raft §5.2)"
    private(set) var tally = Tally()
    /// For each shard, the leader of each term.
    private var leaders: [[Term: ReplicaID]]

    init(shards: Int) { leaders = Array(repeating: [:], count: shards) }

    mutating func elected(_ iteration: GroupIteration) -> String? {
        tally.checks += 1
        let before = leaders[iteration.shard.position].updateValue(iteration.replica, forKey: iteration.raft.term)
        guard let before, before != iteration.replica else { return nil }
        return "shard \(iteration.shard): \(before) and \(iteration.replica) both led term \(iteration.raft.term)"
    }
}
