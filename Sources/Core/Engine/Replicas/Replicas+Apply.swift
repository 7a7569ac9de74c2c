import SuanpanClearingModel
import SuanpanRaft

/// One turn of a group at applying its committed entries.
struct ApplyTurn {
    let group: Group
    /// Entries that were read from the disk. They come before those in memory.
    var loaded: ArraySlice<RaftEntry>
    /// The size of the entries that this turn has taken from memory.
    var bytes = 0
}

/// An entry that a replica has just applied. Its results are in `ClearingShard.decisions` or `DirectoryShard.replies`,
/// until the replica applies the next entry.
struct AppliedEntry {
    let entry: RaftEntry
    /// Whether it is the first entry of an epoch in a shard that clears payments.
    var beginsEpoch = false
    /// Whether this replica leads, and has become ready with this entry.
    var makesReady = false
}

/// Applies committed entries. They come from memory if they are still there, otherwise from the log on disk.
extension Replicas {
    /// Applies the next committed entry of a group. Returns `nil` when the turn is over.
    func applyNext(_ turn: inout ApplyTurn) -> AppliedEntry? {
        let group = turn.group
        // During the read, a snapshot and newer entries may have replaced these entries. So each entry must still have
        // the term that Raft's log names.
        while let entry = turn.loaded.popFirst() {
            guard entry.index == group.applied.next, entry.index <= group.commit,
                group.raft.termInPlace(at: entry.index) == entry.term
            else { continue }
            return apply(entry, to: group)
        }
        guard !group.isReading, !group.lacksState, !group.isSpliced else { return nil }
        // A leader refuses payments instead. The entries wait in the log, and not as memtables in memory.
        if group.clearing?.areMemtablesBehind == true, !group.isLeader { return nil }
        // A follower that catches up leaves the rest for the next iteration, so that its node goes on responding.
        guard group.applied < group.commit, group.isLeader || turn.bytes < context.configuration.replayBytes else {
            if let shard = group.clearing, shard.areRunsOutdated { updateRuns(of: shard) }
            return nil
        }
        guard let entry = group.raft.entryInPlace(at: group.applied.next) else {
            loadCommitted(of: group)
            return nil
        }
        turn.bytes += entry.payload.count
        return apply(entry, to: group)
    }

    /// Returns `nil` if the entry belongs to another history. The replica is then halted. An unknown version ends the
    /// process.
    private func apply(_ entry: RaftEntry, to group: Group) -> AppliedEntry? {
        do throws(VersionError) {
            guard try group.isContinued(by: entry) else {
                foundSplice(in: group)
                return nil
            }
        } catch {
            context.fail(configuration: true, "\(error)")
            return nil
        }
        let applied = group.apply(entry, in: context)
        // A replay is faster than the heartbeats, and must not pass a peer's summary without comparing it.
        if group.applied.rawValue % UInt64(Comparison.memory) == 0 {
            for other in group.comparison.others.indices { compareHashes(of: group, with: other) }
        }
        if applied.makesReady { refusePostponed(group) }
        if group.isCheckpointDue { takeCheckpoint(group) }
        return applied
    }

    /// Reads the next committed entries, which are no longer in memory.
    private func loadCommitted(of group: Group) {
        group.isReading = true
        let logBegins = group.logBegins
        readLog(group.shard, from: group.applied.next, maxBytes: context.configuration.replayBytes) {
            [unowned self] entries, failure in
            // During the read, the replica may have been removed, or its log may have got a new start.
            guard groups.contains(group), group.logBegins == logBegins else { return }
            guard let failure else {
                group.isReading = false
                return raise(.loaded(group, entries))
            }
            // The group cannot apply this entry for now. The other replicas continue. `retryRead` tries again later.
            group.readFailedAt = now
            guard group.stuckSince == nil else { return }
            group.stuckSince = now
            context.emit(.committedEntryUnreadable, of: group.shard, ["reason": "\(failure)"])
        }
    }

    /// Reads again after a second if the disk could not return the entries. Some errors pass, for example a lack of
    /// file descriptors.
    func retryRead(of group: Group) {
        guard group.stuckSince != nil || group.readFailedAt != nil else { return }
        // The entries of a failed read may be applied by now, from another read or from a snapshot.
        if group.applied >= group.commit {
            group.stuckSince = nil
            group.readFailedAt = nil
        }
        if let failed = group.readFailedAt, now - failed >= .seconds(1) { group.retryApply() }
    }
}
