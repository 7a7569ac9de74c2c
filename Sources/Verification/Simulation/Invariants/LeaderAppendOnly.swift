import SuanpanAudit
import SuanpanClearingModel
import SuanpanEngine
import SuanpanRaft

/// Raft figure 3.
struct LeaderAppendOnly: Invariant {
    static let rule = "a leader never overwrites or deletes entries of its log (Raft §5.3)"
    private(set) var tally = Tally()

    /// A replica has led the same term since the previous iteration.
    mutating func leads(_ iteration: GroupIteration, before: RaftInspection) -> String? {
        tally.checks += 1
        let raft = iteration.raft
        let last = before.lastIndex
        var leader: String { "shard \(iteration.shard): \(iteration.replica) leads term \(raft.term)" }
        if raft.lastIndex < last { return "\(leader), and its log went from \(last) back to \(raft.lastIndex)" }
        let term = iteration.term(at: last)
        if last > raft.start, term != before.lastTerm {
            return "\(leader), and its entry \(last) of term \(before.lastTerm) became one of term "
                + (term.map(\.description) ?? "none")
        }
        return nil
    }

    /// A truncation record reached a disk.
    mutating func truncated(_ replica: ReplicaID, _ record: WrittenRecord, now: GroupInspection?) -> String? {
        guard let now, now.raft.role == .leader, now.raft.term == record.term else { return nil }
        tally.checks += 1
        return "shard \(record.shard): \(replica) leads term \(record.term), and voids its log from \(record.index) on "
            + "in that term"
    }
}
