import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// Handles the events of the log: recovery, durability, reads, damage.
extension Engine {
    /// Handles events until no event is left. Handling an event may create new events: for example, the log responds at
    /// once if the requested entries are in memory.
    func drainLogEvents() {
        while !logEvents.isEmpty {
            let events = logEvents.take()
            for event in events { handle(event) }
            logEvents.reuse(events)
        }
    }

    private func handle(_ event: LogEvent) {
        switch event {
        case .recovered(let shards): recovered(shards)
        case .recoveryFailed(let error): fail(configuration: !error.mayPass, "\(error)")
        case .durable(let logSequence): durable(through: logSequence)
        case .entries(let token, let entries): logRead(token, entries)
        case .records(let token, let records): duplicateCheck.found(token, records, in: self)
        case .readFailed(let token, let reason): logRead(token, [], failure: reason)
        case .checkpointLoaded(let shard, let checkpoint): checkpointLoaded(shard, checkpoint)
        case .checkpointOpened(let shard, let checkpoint): snapshotSender.opened(shard, checkpoint, in: self)
        case .checkpointPiece(let token, let piece): snapshotSender.pieceRead(token, piece, in: self)
        case .snapshotWritten(let shard, let index, let bytes): snapshotReceiver.written(shard, index, bytes, in: self)
        case .snapshotFailed(let shard, let index, let error): snapshotReceiver.unwritten(shard, index, error, in: self)
        case .checkpointDurable(let shard, let index): checkpointDurable(shard, index)
        case .checkpointFailed(let shard, let index, let error): checkpointFailed(shard, index, error)
        case .checkpointDamaged(let shard, let index):
            emit(.checkpointDamaged, of: shard, ["index": "\(index)"])
            if let group = groups[shard] { takeCheckpoint(group) }
        case .damaged(let shard, let from, let through, let file, let offset):
            foundDamage(shard, from: from, through: through, file: file, offset: offset)
        case .holesFilled(let shard): holesFilled(shard)
        case .logStartMoved(let shard, let index, _): groups[shard]?.raft.compact(through: index)
        case .expired(let segment): emit(.segmentExpired, ["segment": "\(segment)"])
        case .freeSpace(let bytes): freeBytes = bytes
        case .diskFull(let bytes):
            freeBytes = bytes
            isDiskFull = true
            emit(.diskFull, ["free_bytes": "\(bytes)"])
            sendNotices()
            housekeeping.transferAllLeaderships(in: self)
        case .diskRecovered(let bytes):
            freeBytes = bytes
            isDiskFull = false
            emit(.diskRecovered, ["free_bytes": "\(bytes)"])
            sendNotices()
        case .activeSegmentLost(let file):
            fail(
                "\(file) was removed, replaced or cut short while the node wrote to it, so it acknowledges no more. "
                    + "If the file or its directory was only moved, move it back. Then start the node again")
        case .failed(let error):
            fail(
                "the log cannot be written: \(error). What the page cache holds is unknown; the process ends. "
                    + "Check the disk, then start the node again")
        }
    }

    /// Lets the scrubber take the steps that are due.
    func scrub() {
        let pass = scrubber.progress.begun
        while scrubber.isDue(now) {
            scrubber.step(&log, now: now, random: &random, ops: &effects.disk, events: &logEvents.waiting)
        }
        if scrubber.progress.begun > pass { maps.scrub(in: self) }
    }

    /// Requests entries from the log. `logRead` receives them.
    func readLog(_ shard: ShardID, from: LogIndex, maxBytes: Int, for purpose: LogRead) {
        let token = token()
        logReads[token] = purpose
        log.read(
            shard: shard, from: from, maxBytes: maxBytes, token: token, ops: &effects.disk, events: &logEvents.waiting)
    }

    private func logRead(_ token: UInt64, _ entries: [RaftEntry], failure: ReadFailure? = nil) {
        switch logReads.removeValue(forKey: token) {
        case .apply(let group):
            guard let failure else { return applyRead(entries, group) }
            // The group cannot apply this entry for now. The other replicas continue. `retryRead` tries again later.
            group.readFailedAt = now
            guard group.stuckSince == nil else { return }
            group.stuckSince = now
            emit(.committedEntryUnreadable, of: group.shard, ["reason": "\(failure)"])
        case .follower(let group, let follower):
            if mayTakeTime(follower, in: group) { moves.sent(entries, in: self) }
            raft(of: group) { $0.entriesLoaded(for: follower, entries, now: now, &$1) }
        case .repair(let request, let node): respond(request, entries, to: node)
        case .backup(let then): then(entries)
        case .past(let shard, let past):
            // Without a failure that the disk or damage has caused, the log does not have what is not in `entries`.
            subscriptions.read(entries, isAll: failure ?? .notFound == .notFound, of: shard, past, in: self)
        case nil: if let failure { duplicateCheck.notFound(token, "\(failure)", in: self) }
        }
    }
}
