/// Raft figure 3.
struct StateMachineSafety: Invariant {
    static let rule = "all replicas apply the same entry at an index (Raft §5.4.3)"
    private(set) var tally = Tally()

    /// A replica applied entries, or started with a state that contains them.
    mutating func applied(_ iteration: GroupIteration, reference: ReferenceLog) -> String? {
        let applied = iteration.now.applied
        guard applied <= reference.committed else {
            return
                "shard \(iteration.shard): \(iteration.replica) applied entry \(applied), only "
                + "\(reference.committed) are committed"
        }
        let after = iteration.before?.applied ?? iteration.raft.start
        return reference.difference(from: iteration, after: after, through: applied, checks: &tally.checks).map {
            "shard \(iteration.shard): \(iteration.replica) applied entry \($0.index) of term \($0.term), "
                + "committed is that of term \(reference[$0.index].term)"
        }
    }
}
