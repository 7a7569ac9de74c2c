struct IndexOrder: Invariant {
    static let rule = "snapshot ≤ applied ≤ committed ≤ last"
    private(set) var tally = Tally()

    mutating func turned(_ iteration: GroupIteration) -> String? {
        tally.checks += 1
        let now = iteration.now
        let raft = iteration.raft
        // A checkpoint may cover more than the log before a hole. Entries after the hole do not count as committed yet.
        let committed = raft.hole == nil ? raft.commit : max(raft.commit, now.commit)
        // A replica without a state applies nothing until it has one (`Fence.noState`).
        let isBehindStart = raft.start <= now.applied || now.applied == .zero && raft.fence.contains(.noState)
        let holds =
            isBehindStart && now.applied <= now.commit && now.commit <= committed && raft.applied <= committed
            && raft.commit <= raft.lastIndex && raft.durableIndex <= raft.lastIndex
        if holds { return nil }
        return
            "shard \(iteration.shard), \(iteration.replica): log starts after \(raft.start), applied \(now.applied), "
            + "committed \(now.commit) (Raft: applied \(raft.applied), committed \(raft.commit)), last "
            + "\(raft.lastIndex), durable \(raft.durableIndex)"
    }
}
