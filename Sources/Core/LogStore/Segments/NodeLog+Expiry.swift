import SuanpanClearingModel

/// The removal of the oldest segments. First the shards' logs get new starts above these segments. The files are
/// removed when the new starts are durable.
struct Expiry {
    var through: UInt64
    /// The new log starts are durable when this log record is durable.
    var after: LogSequence
    var isRemoving = false
}

extension NodeLog {
    /// Removes the oldest segments that nobody needs any more. Sends `.logStartMoved` at once, and `.expired` when a
    /// file is gone.
    ///
    /// A segment is removed only if all this is true:
    /// - The segment is sealed.
    /// - For every shard, all entries in the segment are below `retained`.
    /// - For every shard, all entries in the segment are at or below the second newest checkpoint. So the shard can
    ///   still be restored if the newest checkpoint is damaged.
    /// - A later segment has the hard states of all shards on disk.
    ///
    /// - Parameter retained: for each shard, the first entry that must stay. If a shard is not in this list, all its
    ///   entries stay. `nil` = the shard has no replica here, and needs no entry and no checkpoint.
    package mutating func expire(
        retained: [(shard: ShardID, from: LogIndex?)], ops: inout [DiskOperation], events: inout [LogEvent]
    ) {
        defer { disk.drain(to: &ops) }
        guard isRunning, expiry == nil, roll == .none, active.opening == 0 else { return }
        var keep: [LogIndex?] = shards.map { _ in .zero }
        for (shard, from) in retained { keep[shardPosition(shard)] = from }
        let unneeded = segments.infos.dropLast().prefix { info in
            info.isSealed
                && shards.indices.allSatisfy { shardPosition in
                    let highest = info.highest[shardPosition]
                    guard highest > .zero, let kept = keep[shardPosition] else { return true }
                    guard highest < kept else { return false }
                    let checkpoints = logs[shardPosition].checkpoints.infos
                    return checkpoints.count >= 2 && highest <= checkpoints[1].index
                }
        }
        guard let through = unneeded.last?.number else { return }
        for shardPosition in shards.indices {
            let gone = unneeded.map { $0.highest[shardPosition] }.max() ?? .zero
            let tail = logs[shardPosition].tail
            guard gone > tail.start.index, let term = tail.term(at: gone) else { continue }
            appendLogStart(shard: shards[shardPosition], index: gone, term: term, membership: tail.membership(at: gone))
            events.append(.logStartMoved(shards[shardPosition], index: gone, term: term))
        }
        expiry = Expiry(through: through, after: staged.through)
        flush()
        advanceExpiry()
    }

    /// Removes the files when the new log starts are durable.
    mutating func advanceExpiry() {
        guard let expiry, !expiry.isRemoving, batches.durableThrough >= expiry.after,
            batches.synced.segment == active.number
        else { return }
        self.expiry?.isRemoving = true
        for shardPosition in shards.indices { logs[shardPosition].index.expire(through: expiry.through) }
        // Remove the oldest file first. Then the remaining segments have no gap if the node crashes in between.
        for info in segments.infos where info.number <= expiry.through {
            disk.emit(.remove(.segment(info.number)), .background, .ignore)
            disk.emit(.syncDirectory, .background, .segmentRemoved(info.number))
        }
        segments.expire(through: expiry.through)
    }

    mutating func segmentRemoved(_ segment: UInt64, _ events: inout [LogEvent]) {
        RareEvent.segmentExpired.happened()
        events.append(.expired(segment: segment))
        if let expiry, expiry.through == segment { self.expiry = nil }
    }
}
