import SuanpanClearingModel
import SuanpanRaft

/// Applies committed entries. They come from memory if they are still there, otherwise from the log on disk.
extension Engine {
    /// One loop iteration may apply a read of every shard, and the peers must not miss this node meanwhile.
    private static let replayBytes = 256 << 10

    func apply(_ group: Group) {
        defer { queries.serve(group, in: self) }
        guard !group.isReading, !group.lacksState, !group.comparison.isSpliced else { return }
        // A leader refuses payments instead. The entries wait in the log, and not as memtables in memory.
        if group.clearing?.areMemtablesBehind == true, !group.isLeader { return }
        // A follower that catches up leaves the rest for the next iteration, so that its node goes on responding.
        var bytes = 0
        while group.applied < group.commit, group.isLeader || bytes < Self.replayBytes {
            guard let entry = group.raft.entryInPlace(at: group.applied.next) else {
                group.isReading = true
                return readLog(group.shard, from: group.applied.next, maxBytes: Self.replayBytes, for: .apply(group))
            }
            guard group.isContinued(by: entry) else { return foundSplice(in: group) }
            group.apply(entry, in: self)
            bytes += entry.payload.count
        }
        if let shard = group.clearing { updateRuns(of: shard) }
    }

    /// Reads again after a second if the disk could not return the entries. Some errors pass, for example a lack of
    /// file descriptors.
    ///
    /// - Returns: how long this replica has been unable to apply. Raft treats this time like the time of a slow disk
    ///   sync, so the replica leaves the leadership to others. If the replica led, it could never become ready.
    func retryRead(of group: Group) -> MonotonicTime.Span {
        guard group.stuckSince != nil || group.readFailedAt != nil else { return MonotonicTime.Span(nanoseconds: 0) }
        // The entries of a failed read may be applied by now, from another read or from a snapshot.
        if group.applied >= group.commit { (group.stuckSince, group.readFailedAt) = (nil, nil) }
        if let failed = group.readFailedAt, now - failed >= .seconds(1) { group.resumeApply() }
        return group.stuckSince.map { now - $0 } ?? MonotonicTime.Span(nanoseconds: 0)
    }

    /// Applies entries that the log has read from disk.
    func applyRead(_ entries: [RaftEntry], _ group: Group) {
        group.isReading = false
        // During the read, a snapshot and newer entries may have replaced these entries. So each entry must still have
        // the term that Raft's log names.
        for entry in entries
        where entry.index == group.applied.next && entry.index <= group.commit
            && group.raft.termInPlace(at: entry.index) == entry.term
        {
            guard group.isContinued(by: entry) else { return foundSplice(in: group) }
            group.apply(entry, in: self)
        }
        apply(group)
    }
}
