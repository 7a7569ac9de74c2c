import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

extension NodeLog {
    /// Closes a write batch with the staged log records, and emits the batch's write and sync. If two batches are
    /// already in flight, the records wait until one of them is durable. Records of less than
    /// `Options.secondBatchBytes` wait until none is in flight.
    ///
    /// Call this at the end of every iteration of the event loop. Then all records of the loop iteration share one
    /// sync. Records that had to wait for the disk share this sync too.
    ///
    /// - Parameter isDiskSlow: whether a sync takes far longer than a loop iteration. Then only a full batch is queued
    ///   behind another one. A smaller one would save the disk little time, and later records would wait for its sync.
    package mutating func flush(isDiskSlow: Bool = false, _ ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        if batches.isEmpty || staged.bytes >= (isDiskSlow ? options.batchBytes : options.secondBatchBytes) { flush() }
    }

    mutating func flush() {
        guard isRunning || active.opening != 0, !hasFailed else { return }
        while batches.hasRoom, roll == .none, !staged.isEmpty || active.opening != 0 {
            let opening = active.opening != 0 ? logs.flatMap(\.openingRecords) : []
            let count = fitting(opening)
            if let count, count > 0 || active.opening != 0 {
                closeBatch(opening, taking: count, flags: active.opening)
            } else {
                precondition(active.end > FileHeader.bytes, "a record does not fit in an empty segment")
                roll = .draining
                advanceRoll()
            }
        }
    }

    /// Writes a closing mark if everything is durable and the last batch is not a closing mark. Because of the mark, a
    /// later start can tell damage in the last batch from an interrupted write.
    package mutating func closeIdle(_ ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        guard isRunning, staged.isEmpty, batches.isEmpty, roll == .none, active.opening == 0, !batches.isLastClosing
        else { return }
        // The table of a full segment does the same as the mark.
        guard active.fits(bytes: FileFormat.alignment, records: 0) else {
            roll = .draining
            return advanceRoll()
        }
        closeBatch([], taking: 0, flags: WriteBatchHeader.closingFlag)
    }

    /// Returns how many staged log records fit into the next batch. Returns `nil` if the segment has no room for the
    /// batch header and the opening records.
    private func fitting(_ opening: [StagedRecord]) -> Int? {
        var bytes = WriteBatchHeader.size + opening.reduce(0) { $0 + $1.bytes }
        var payloads = opening.count
        guard active.fits(bytes: bytes, records: opening.count) else { return nil }
        var count = 0
        for record in staged.records {
            bytes += record.bytes
            payloads += record.payload == nil ? 0 : 1
            let records = opening.count + count + 1
            guard count == 0 || bytes <= options.batchBytes, payloads <= FileFormat.maximumBatchPayloads,
                records <= FileFormat.maximumBatchRecords, active.fits(bytes: bytes, records: records)
            else { break }
            count += 1
        }
        return count
    }

    private mutating func closeBatch(_ opening: [StagedRecord], taking count: Int, flags: UInt16) {
        var (records, through, bytes) = staged.take(count)
        if !opening.isEmpty { records.insert(contentsOf: opening, at: 0) }
        let payloadBytes = records.reduce(0) { $0 + ($1.payload?.count ?? 0) }
        let length = FileFormat.aligned(WriteBatchHeader.size + records.count * RecordHeader.size + payloadBytes)
        let address = active.address
        var batch = batches.next(flags: flags, at: address, length: length, recordCount: records.count)
        batch.version = active.version
        // The first slab will contain the headers. They are filled in below.
        var slabs: [Slab] = []
        slabs.reserveCapacity(records.count + 1)
        slabs.append(.empty)
        for position in records.indices {
            let header: RecordHeader = records[position].header
            batch.shards.insert(header.shard)
            if header.kind == .hardState { batch.hardShards.insert(header.shard) }
        }
        var block = SlabBuilder(capacity: length - payloadBytes)
        batch.encode(into: &block, owner: owner)
        var offset = address.offset + length - payloadBytes
        var filled: [ShardID] = []
        // The loops take single fields, because a copy of a record would count all its references.
        for position in records.indices {
            var header = records[position].header
            header.batch = batch.number
            if let payload = records[position].payload {
                if payload.count > 0 { slabs.append(payload) }
                header.payloadLength = UInt32(payload.count)
                header.payloadOffset = UInt32(offset)
                header.payloadChecksum = payload.checksum
                if header.kind == .entry, header.recordCount > 0 {
                    checked.wrote(payload, of: header.shard, to: LogAddress(segment: address.segment, offset: offset))
                }
                offset += payload.count
            }
            header.encode(into: &block)
            let shardPosition = shardPosition(header.shard)
            segments.add(header, shardPosition: shardPosition)
            let start: (LogStart, keepsSuffix: Bool)? = records[position].start.map {
                ($0, records[position].keepsSuffix)
            }
            if logs[shardPosition].place(header, start, in: address.segment) { filled.append(header.shard) }
        }
        active.append(
            length: length,
            headers: FileFormat.slice(block.bytes, WriteBatchHeader.size, records.count * RecordHeader.size)
        )
        block.zeros(block.room)
        slabs[0] = block.seal()
        staged.reuse(&records)

        let file = FileName.segment(address.segment)
        disk.emit(.write(file, offset: UInt64(address.offset), slabs), .write, .logWrite)
        disk.emit(.sync(file), .write, .batchSynced)
        batches.append(WriteBatchesInFlight.Batch(through: through, end: active.address, bytes: bytes, filled: filled))
        fillSpare()
        space.wrote(length, &disk)
    }

    /// Handles the sync of the oldest batch in flight.
    mutating func batchSynced(_ events: inout [LogEvent]) {
        let before = batches.durableThrough
        let batch = batches.completeFirst()
        if batches.durableThrough > before { events.append(.durable(through: batches.durableThrough)) }
        // A read may have found another hole while the repair of the last hole was in flight. In this case the event
        // comes after the repair of the new hole.
        for shard in batch.filled where holes(of: shard).isEmpty { events.append(.holesFilled(shard)) }
        if !isRunning { generationOpened(&events) }
        advanceRoll()
        advanceExpiry()
    }
}
