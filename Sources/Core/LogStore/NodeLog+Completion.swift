import SuanpanWire

extension NodeLog {
    /// Takes the result of an operation. The log may then emit further operations.
    /// - Precondition: each operation completes once, and the operations of one lane complete in order.
    package mutating func complete(_ completion: DiskCompletion, ops: inout [DiskOperation], events: inout [LogEvent]) {
        defer { disk.drain(to: &ops) }
        let (waiter, lane) = disk.completed(completion.id)
        // After a failed write or sync, the log must not report anything as durable any more.
        guard !hasFailed else { return }
        handleCompletion(waiter, completion.result, &events)
        if lane == .background { fillSpare() }
    }

    private mutating func handleCompletion(
        _ waiter: DiskRequests.Waiter, _ result: DiskCompletion.Result, _ events: inout [LogEvent]
    ) {
        switch waiter {
        case .ignore: break
        case .recovery: recoveryStep(result, &events)
        case .identityNamed: if succeeded(result, &events) { startGeneration() }
        case .versionSaved(let version): if succeeded(result, &events) { durableVersion = version }
        case .recoveredSynced: if succeeded(result, &events) { writeIdentity() }
        case .logWrite: _ = succeeded(result, &events)
        case .batchSynced: if succeeded(result, &events) { batchSynced(&events) }
        case .sealed: if succeeded(result, &events) { sealed() }
        case .segmentNamed: if succeeded(result, &events) { segmentNamed() }
        case .spareStep(let isLast): spareStepped(spare.stepped(result, isLast: isLast, &disk), &events)
        case .spareFilled(let through): spareStepped(spare.wasFilled(through: through, result, &disk), &events)
        case .freeSpace: freeSpaceMeasured(result, &events)
        case .activeOpened(let segment): activeOpened(segment, result, &events)
        case .listed(let newest): listed(through: newest, result, &events)
        case .readPart(let job, let part): readPart(job, part, result, &events)
        case .table(let segment): tableRead(segment, result, &events)
        case .tableWindow(let search): windowRead(search, result, &events)
        case .checkpointStep(let shard): logs[shardPosition(shard)].checkpoints.stepped(result)
        case .checkpointWritten(let shard): logs[shardPosition(shard)].checkpoints.written(result, &disk, &events)
        case .checkpointNamed(let shard):
            if let error = logs[shardPosition(shard)].checkpoints.named(result, &disk, &events) { fail(error, &events) }
        case .checkpointRead(let shard): logs[shardPosition(shard)].checkpoints.wasRead(result, &disk, &events)
        case .checkpointPiece(let token, let count):
            let slab: Slab? = if case .bytes(let slab) = result, slab.count == count { slab } else { nil }
            events.append(.checkpointPiece(token: token, slab))
        case .snapshotPiece(let id, let through): snapshotPiece(id, through: through, result, &events)
        case .segmentRemoved(let segment): segmentRemoved(segment, &events)
        }
    }

    private mutating func succeeded(_ result: DiskCompletion.Result, _ events: inout [LogEvent]) -> Bool {
        guard case .failed(let error) = result else { return true }
        if isRunning {
            fail(error, &events)
        } else {
            phase = .failed
            events.append(.recoveryFailed(.disk(error, doing: "writing the first batch of the log")))
        }
        return false
    }
}
