import SuanpanFileFormats

/// The steps of a segment roll, the change to the next segment. The log writes no batch during a roll. So the whole old
/// segment is durable before the next segment gets its first batch.
enum Roll: Hashable {
    case none
    /// Waits for the batches in flight, and for the spare: a sealed segment without one shows a loss (`LogEnding`).
    case draining
    /// Waits until the table is durable.
    case sealing
    /// Waits for the file of the next segment.
    case awaitingSpare
    /// Waits until the new name of the file is durable.
    case renaming
}

extension NodeLog {
    /// Continues the change to the next segment, as far as the completed disk operations allow.
    mutating func advanceRoll() {
        switch roll {
        case .draining where batches.isEmpty && spare.isReady:
            roll = .sealing
            let file = FileName.segment(active.number)
            if let (slab, offset) = active.sealedTable(cluster: cluster, lastBatch: batches.lastNumber) {
                disk.emit(.write(file, offset: UInt64(offset), [slab]), .write, .logWrite)
            }
            disk.emit(.sync(file), .write, .sealed)
        // The first segment of a log is filled with zeros completely before its use. Later segments are filled while
        // the log writes to the segment before them.
        case .awaitingSpare where spare.isReady && (active.number > 0 || spare.isZeroFilled):
            roll = .renaming
            spare.become(active.successor, &disk)
        case .awaitingSpare where spare.isMissing: prepareSpare()
        default: break
        }
    }

    mutating func sealed() {
        segments.seal(active.footer(cluster: cluster, lastBatch: batches.lastNumber))
        disk.emit(.close(.segment(active.number)), .write, .ignore)
        roll = .awaitingSpare
        advanceRoll()
    }

    mutating func segmentNamed() {
        roll = .none
        let isFirst = active.number == 0
        active = ActiveSegment(number: active.successor, size: options.segmentBytes)
        active.version = spare.version
        segments.open(active.number, size: active.size)
        if isFirst { return writeIdentity() }
        active.opening = WriteBatchHeader.segmentOpeningFlag
        if !isRunning { active.opening |= WriteBatchHeader.generationOpeningFlag }
        prepareSpare()
        flush()
    }

    mutating func prepareSpare() {
        let header = FileHeader(
            magic: FileFormat.segmentMagic, version: activeVersion, owner: owner, number: active.successor,
            size: spare.size)
        spare.prepare(header, &disk)
    }

    /// Continues to fill the spare segment with zeros, if the zeros are behind. Only one piece is in flight at a time,
    /// so a change of segments never waits for more than one piece.
    mutating func fillSpare() {
        if active.number == 0 {
            spare.fill(through: spare.size, &disk)
        } else if roll == .none {
            spare.fill(through: active.end + SpareSegment.lead, &disk)
        }
    }

    /// Handles a finished step of the spare segment. If the disk had no space, the log tries again later. Any other
    /// error ends the process.
    mutating func spareStepped(_ failure: DiskError?, _ events: inout [LogEvent]) {
        guard let failure else { return advanceRoll() }
        guard failure.code == DiskError.noSpaceCode else { return fail(failure, &events) }
        space.ranOut(free: 0, &events)
    }

    /// Queries the free space. The result is the event `.freeSpace`. The log queries it by itself at the start and
    /// while it writes. Call this about once a second, to notice also without writes when a full disk has space again.
    package mutating func checkFreeSpace(_ ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        if !hasFailed { space.query(&disk) }
    }

    mutating func freeSpaceMeasured(_ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        guard let bytes = space.takeResult(result) else { return }
        events.append(.freeSpace(bytes: bytes))
        if spare.hasFailed, bytes > 2 * UInt64(spare.size) { prepareSpare() }
        space.update(free: bytes, hasSpare: !spare.hasFailed, &events)
    }
}
