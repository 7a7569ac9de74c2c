import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Reads from the log, and handles its events: the end of its replay, durability, damage, a full disk.
extension Replicas {
    /// Handles the next event of the log. Returns `false` if none is left. Handling an event may create new events: for
    /// example, the log responds at once if the requested entries are in memory.
    func handleLogEvent() -> Bool {
        guard !logEvents.isEmpty else { return false }
        handle(takeNext(of: &logEvents))
        return true
    }

    private func takeNext(of events: inout [LogEvent]) -> LogEvent {
        guard events.count > 1 else { return events.removeLast() }
        let event: LogEvent = events[handledLogEvents]
        handledLogEvents += 1
        if handledLogEvents == events.count {
            events.removeAll(keepingCapacity: true)
            handledLogEvents = 0
        }
        return event
    }

    private func handle(_ event: LogEvent) {
        switch event {
        case .recovered(let shards): recovered(shards)
        case .recoveryFailed(let error): context.fail(configuration: !error.mayPass, "\(error)")
        case .durable(let logSequence): durable(through: logSequence)
        case .entries(let token, _), .records(let token, _), .readFailed(let token, _), .checkpointPiece(let token, _):
            logReaders.removeValue(forKey: token)?(event)
        case .checkpointOpened(let shard, let checkpoint): checkpointReaders.removeValue(forKey: shard)?(checkpoint)
        case .checkpointLoaded(let shard, let checkpoint): checkpointLoaded(shard, checkpoint)
        case .snapshotWritten(let shard, let index, let bytes): raise(.snapshotWritten(shard, index, bytes: bytes))
        case .snapshotFailed(let shard, let index, let error): raise(.snapshotFailed(shard, index, error))
        case .checkpointDurable(let shard, let index): checkpointDurable(shard, index)
        case .checkpointFailed(let shard, let index, let error): checkpointFailed(shard, index, error)
        case .checkpointDamaged(let shard, let index):
            context.emit(.checkpointDamaged, of: shard, ["index": "\(index)"])
            if let group = groups[shard] { takeCheckpoint(group) }
        case .damaged(let shard, let from, let through, let file, let offset):
            foundDamage(shard, from: from, through: through, file: file, offset: offset)
        case .tailCut(let file, let bytes):
            context.emit(.tailCut, ["file": "\(file)", "offset": "\(bytes.lowerBound)", "bytes": "\(bytes.count)"])
        case .holesFilled(let shard): holesFilled(shard)
        case .logStartMoved(let shard, let index, _): groups[shard]?.raft.compact(through: index)
        case .expired(let segment): context.emit(.segmentExpired, ["segment": "\(segment)"])
        case .freeSpace(let bytes): freeBytes = bytes
        case .diskFull(let bytes):
            freeBytes = bytes
            isDiskFull = true
            context.emit(.diskFull, ["free_bytes": "\(bytes)"])
            raise(.nodeHeartbeatDue)
            raise(.diskFull)
        case .diskRecovered(let bytes):
            freeBytes = bytes
            isDiskFull = false
            context.emit(.diskRecovered, ["free_bytes": "\(bytes)"])
            raise(.nodeHeartbeatDue)
        case .activeSegmentLost(let file):
            context.fail(
                "\(file) was removed, replaced or cut short while the node wrote to it, so it acknowledges no more. "
                    + "If the file or its directory was only moved, move it back. Then start the node again")
        case .failed(let error):
            context.fail(
                "the log cannot be written: \(error). What the page cache holds is unknown; the process ends. "
                    + "Check the disk, then start the node again")
        }
    }

    /// Lets the scrubber take the steps that are due.
    func scrub() {
        let pass = scrubber.progress.begun
        while scrubber.isDue(now) {
            scrubber.step(
                &log, now: now, random: &context.random, ops: &context.effects.disk, events: &logEvents)
        }
        if scrubber.progress.begun > pass { raise(.scrubBegan) }
    }

    var unsyncedBytes: Int { log.unsyncedBytes }

    // MARK: Reads

    // The result of every read goes to the closure of whoever asked, as with the sorted runs and the small files. The
    // closure is never called before the function has returned.

    /// Gets the entries that were read, or no entry and the reason.
    typealias EntryReader = ([RaftEntry], ReadFailure?) -> Void

    func readLog(_ shard: ShardID, from: LogIndex, maxBytes: Int, then: @escaping EntryReader) {
        let token = expectEntries(then)
        log.read(
            shard: shard, from: from, maxBytes: maxBytes, token: token, ops: &context.effects.disk,
            events: &logEvents)
    }

    /// Reads entries, beginning with the one that has the record with this ordinal.
    func readLog(_ shard: ShardID, from: Ordinal, maxBytes: Int, then: @escaping EntryReader) {
        let token = expectEntries(then)
        log.read(
            shard: shard, from: from, maxBytes: maxBytes, token: token, ops: &context.effects.disk,
            events: &logEvents)
    }

    /// Reads the first of these records, as many as are in one entry. `then` gets them, or none and the reason.
    /// It never runs before this method has returned.
    ///
    /// - Returns: whether the request shares a read that is under way.
    @discardableResult
    func readRecords(
        _ ordinals: ArraySlice<Ordinal>, of shard: ShardID, then: @escaping ([StoredRecord], ReadFailure?) -> Void
    ) -> Bool {
        let token = expect { event in
            if case .records(_, let records) = event { then(records, nil) }
            if case .readFailed(_, let failure) = event { then([], failure) }
        }
        return log.readRecords(
            shard: shard, ordinals: ordinals, token: token, ops: &context.effects.disk, events: &logEvents)
    }

    /// Opens a checkpoint for reading. `then` gets `nil` if no checkpoint is usable.
    func openCheckpoint(of shard: ShardID, at index: LogIndex, then: @escaping (OpenCheckpoint?) -> Void) {
        checkpointReaders[shard] = then
        log.openCheckpoint(shard: shard, at: index, ops: &context.effects.disk, events: &logEvents)
    }

    /// Reads bytes of an open checkpoint. `then` gets `nil` if the disk does not return them.
    func readCheckpoint(_ section: CheckpointSection, offset: UInt64, count: Int, then: @escaping (Slab?) -> Void) {
        let token = expect { if case .checkpointPiece(_, let piece) = $0 { then(piece) } }
        log.readCheckpoint(section, offset: offset, count: count, token: token, ops: &context.effects.disk)
    }

    private func expectEntries(_ then: @escaping EntryReader) -> UInt64 {
        expect { event in
            if case .entries(_, let entries) = event { then(entries, nil) }
            if case .readFailed(_, let failure) = event { then([], failure) }
        }
    }

    /// Returns the token of a new read.
    private func expect(_ then: @escaping (LogEvent) -> Void) -> UInt64 {
        let token = context.token()
        logReaders[token] = then
        return token
    }
}
