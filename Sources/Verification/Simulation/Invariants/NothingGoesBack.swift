import SuanpanClearingModel
import SuanpanEngine

/// Terms survive a process. Commit index and applied index are checked only while it runs.
struct NothingGoesBack: Invariant {
    static let rule =
        "term, commit index and applied index never decrease while a process runs, and the durable term never "
        + "decreases after a restart (Raft §5.1)"
    private(set) var tally = Tally()

    mutating func turned(_ iteration: GroupIteration, before: GroupInspection) -> String? {
        tally.checks += 1
        let now = iteration.now
        // A disaster recovery ends the log of a lost shard at a hole. `OneHistory` checks what that loses.
        let isCut =
            before.raft.hole != nil && now.raft.lastIndex < before.raft.lastIndex
            && now.raft.lastTerm.epoch < iteration.engine.map.lostIn(now.shard)
        let keepsCommit = now.raft.commit >= before.raft.commit && now.commit >= before.commit
        if now.raft.term >= before.raft.term, keepsCommit || isCut,
            now.applied >= before.applied, now.raft.start >= before.raft.start,
            now.directoryVersion >= before.directoryVersion
        {
            return nil
        }
        return
            "shard \(now.shard), \(iteration.replica): term \(before.raft.term), log start \(before.raft.start), "
            + "applied \(before.applied), committed \(before.commit) (Raft: \(before.raft.commit)), directory "
            + "\(before.directoryVersion) became \(now.raft.term), \(now.raft.start), \(now.applied), \(now.commit) "
            + "(\(now.raft.commit)), \(now.directoryVersion)"
    }

    /// The first inspection of a group after its process started. `durable` is the term on the disk.
    mutating func started(_ iteration: GroupIteration, durable: Term) -> String? {
        tally.checks += 1
        if iteration.raft.term >= durable { return nil }
        // This replica knows that it may have forgotten a vote, so it does not vote.
        if iteration.track.isDamaged, iteration.raft.fence.contains(.noVote) {
            tally.unknown += 1
            return nil
        }
        return
            "shard \(iteration.shard), \(iteration.replica) starts in term \(iteration.raft.term), its disk was "
            + "synced with term \(durable)"
    }
}
