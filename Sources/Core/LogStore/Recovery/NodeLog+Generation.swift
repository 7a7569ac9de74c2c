import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The start of the log: log replay, then the first write batch of a new generation.
///
/// A generation is the time from one start of the node to the next. Each generation has its own number. This number is
/// on disk, in the identity file, before the log writes the first batch of the generation. Each batch number contains
/// the generation. So the log never confuses its batches with old batches that an earlier generation left in the file.
///
/// ```
/// LogReplay ──▶ create the first segment, or zero a torn tail and sync the active segment
///          ──▶ write the identity file ──▶ write the first batch of this generation ──▶ .recovered
/// ```
extension NodeLog {
    /// How far the start of the log has come.
    enum Phase {
        /// `recover` was not called yet.
        case closed
        case reading(LogReplay)
        /// The first batch of this generation is not durable yet. The owner gets these events as soon as it is.
        case opening([LogEvent])
        case running
        /// Log replay, a write or a sync failed. The log reports nothing as durable any more.
        case failed
    }

    var isRunning: Bool { if case .running = phase { true } else { false } }
    var hasFailed: Bool { if case .failed = phase { true } else { false } }

    /// Starts log replay, which ends with the event `.recovered` or `.recoveryFailed`.
    /// - Parameter version: `identity` has at least this version before anything is appended.
    package mutating func recover(_ ops: inout [DiskOperation], requiring version: ClusterVersion = .first) {
        defer { disk.drain(to: &ops) }
        guard case .closed = phase else { preconditionFailure("recovered twice") }
        requiredVersion = version
        phase = .reading(
            LogReplay(owner: owner, shards: shards, shardPositions: shardPositions, segments: segments, &disk))
    }

    mutating func recoveryStep(_ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        guard case .reading(let replay) = phase else { return }
        do {
            try replay.take(result, &disk)
            if let events = replay.events { continueLog(from: replay, events) }
        } catch {
            phase = .failed
            events.append(.recoveryFailed(error))
        }
    }

    private mutating func continueLog(from replay: LogReplay, _ events: [LogEvent]) {
        phase = .opening(events)
        requiredVersion = max(requiredVersion, replay.requiredVersion)
        logs = replay.shards.map { ShardLog($0) }
        segments = replay.segments
        isFromFirstRelease = replay.highestGeneration > 0 && !replay.isTailZeroed
        active = replay.active
        active.ending = replay.ending
        switch active.ending {
        case .sealed(let size): if size == spare.size, let header = replay.spare { spare.adopt(header) }
        // A spare with a later number shows the loss too.
        case .lost(let next) where replay.spare?.number == next: break
        case .open, .lost: disk.emit(.remove(.spareSegment), .background, .ignore)
        }
        batches = WriteBatchesInFlight(generation: replay.highestGeneration + 1, lastNumber: replay.lastBatch)
        if active.number == 0 {
            // Create the first segment before the first generation is saved. So if the identity file names a generation
            // and there are no segments, the next start knows that segments were lost.
            roll = .awaitingSpare
            advanceRoll()
        } else {
            let file = FileName.segment(active.number)
            if let tail = replay.tornTail {
                disk.emit(.fill(file, offset: UInt64(tail.lowerBound), count: tail.count), .write, .logWrite)
            }
            // Log replay may have read bytes that were only in the page cache, because the process before died before
            // its sync. Sync them now, before the log relies on them, and before `identity` promises the zeros.
            disk.emit(.sync(file), .write, .recoveredSynced)
        }
    }

    /// Raises the version in `identity`, so that older programs no longer start. Call it until it returns `true`, which
    /// means that this is durable.
    package mutating func require(_ version: ClusterVersion, _ ops: inout [DiskOperation]) -> Bool {
        defer { disk.drain(to: &ops) }
        if version > requiredVersion, isRunning, !space.isFull {
            requiredVersion = version
            writeIdentity(then: .versionSaved(version))
        }
        return version <= durableVersion
    }

    mutating func writeIdentity(then waiter: DiskRequests.Waiter = .identityNamed) {
        let file = FileName.identityTemporary
        let identity = Slab(owner.identityFile(generation: batches.generation, version: requiredVersion))
        disk.emit(.open(file, create: true), .write, .logWrite)
        disk.emit(.write(file, offset: 0, [identity]), .write, .logWrite)
        disk.emit(.sync(file), .write, .logWrite)
        disk.emit(.rename(from: file, to: .identity), .write, .logWrite)
        disk.emit(.syncDirectory, .write, waiter)
    }

    mutating func startGeneration() {
        durableVersion = requiredVersion
        // Everything that log replay found is durable.
        batches.synced = active.address
        active.opening = WriteBatchHeader.generationOpeningFlag
        if active.end == FileHeader.bytes { active.opening |= WriteBatchHeader.segmentOpeningFlag }
        prepareSpare()
        switch active.ending {
        case .open: return flush()
        case .sealed: roll = .draining
        case .lost:
            segments.seal(nil)
            roll = .awaitingSpare
        }
        advanceRoll()
    }

    /// The first batch of this generation is durable, and the log takes appends from now on.
    mutating func generationOpened(_ events: inout [LogEvent]) {
        guard case .opening(let found) = phase else { return }
        phase = .running
        events += found
        space.query(&disk)
    }

    /// Stops the log after a failed write or sync.
    mutating func fail(_ error: DiskError, _ events: inout [LogEvent]) {
        guard !hasFailed else { return }
        phase = .failed
        events.append(.failed(error))
    }
}
