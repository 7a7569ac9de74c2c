import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

extension NodeLog {
    /// Entries that are smaller than `mergeBelow` are read together with their neighbours. Between two of them there
    /// may be at most `mergeGap` bytes, and the whole read may have at most `mergeSpan` bytes.
    private static let mergeBelow = 64 << 10
    private static let mergeGap = 16 << 10
    private static let mergeSpan = 1 << 20

    /// Reads whole entries, beginning with the entry `from`. Ends with the event `.entries` or `.readFailed`.
    ///
    /// The event brings at least one entry, and further entries only up to `maxBytes` of payload. It may bring fewer
    /// entries, so request the entries after the last one. The log checks the checksums, and leaves out entries that
    /// were truncated during the read.
    package mutating func read(
        shard: ShardID, from: LogIndex, maxBytes: Int, token: UInt64, ops: inout [DiskOperation],
        events: inout [LogEvent]
    ) {
        defer { disk.drain(to: &ops) }
        start(ReadRequest(shard: shard, content: .entries(from: from, maxBytes: maxBytes), token: token), &events)
    }

    /// Reads whole entries in the same way, beginning with the entry that contains a payment. If the log does not have
    /// this entry, it begins with the next entry with payments that it has.
    package mutating func read(
        shard: ShardID, from: Ordinal, maxBytes: Int, token: UInt64, ops: inout [DiskOperation],
        events: inout [LogEvent]
    ) {
        defer { disk.drain(to: &ops) }
        start(ReadRequest(shard: shard, content: .past(from, maxBytes: maxBytes), token: token), &events)
    }

    /// Reads payments of a shard, so that the caller can compare repeated payments with them. `ordinals` ascend. Ends
    /// with the event `.records` or `.readFailed`.
    ///
    /// The event brings the payments that are in the same entry as the first one, so request the others afterwards. The
    /// log reads the entry once for all who wait for it, and checks its checksum.
    ///
    /// - Returns: whether the request shares a read that is under way. Such a request causes no work for the disk.
    @discardableResult
    package mutating func readRecords(
        shard: ShardID, ordinals: ArraySlice<Ordinal>, token: UInt64, ops: inout [DiskOperation],
        events: inout [LogEvent]
    ) -> Bool {
        defer { disk.drain(to: &ops) }
        return readRecords(ReadRequest(shard: shard, content: .records(ordinals), token: token), ordinals, &events)
    }

    /// Starts a read. If the read had to wait for a table, starts it again when the table is in memory.
    mutating func start(_ read: ReadRequest, _ events: inout [LogEvent]) {
        switch read.content {
        case .entries(let from, let maxBytes): readEntries(read, from, maxBytes: maxBytes, &events)
        case .past(let ordinal, let maxBytes): readPast(read, ordinal, maxBytes: maxBytes, &events)
        case .records(let ordinals): readRecords(read, ordinals, &events)
        }
    }

    mutating func readPart(_ id: UInt64, _ part: Int, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        guard let job = reads.take(part, of: id, result, synced: batches.synced, &disk) else { return }
        switch job.request.content {
        case .entries, .past: finishEntries(job, &events)
        case .records: finishRecords(job, &events)
        }
    }

    // MARK: - Entries

    private mutating func readEntries(
        _ read: ReadRequest, _ from: LogIndex, maxBytes: Int, _ events: inout [LogEvent]
    ) {
        let shardPosition = shardPosition(read.shard)
        if let entries = staged.entries(of: read.shard, from: from, maxBytes: maxBytes) {
            return events.append(.entries(token: read.token, entries))
        }
        guard let extent = logs[shardPosition].index.find(from) else {
            let isHole = from > logs[shardPosition].written.start.index && from <= logs[shardPosition].written.last
            return events.append(.readFailed(token: read.token, isHole ? .damaged : .notFound))
        }
        guard let table = table(of: extent, for: read) else { return wait(read, for: extent.segment) }
        var parts: [ReadJob.Part] = []
        var bytes = 0
        var index = from
        // A follower gets a whole read at once, and needs a sync for every `FileFormat.maximumBatchPayloads` entries.
        // Its other shards wait behind these syncs, so a limit in bytes alone is not enough for small entries.
        let maximumEntries = 512
        while index <= extent.last, index - from < maximumEntries,
            let ref = table.find(shardPosition: shardPosition, index: index)
        {
            bytes += Int(ref.length)
            if !parts.isEmpty, bytes > maxBytes { break }
            Self.addPart(ref, &parts)
            index = index.next
        }
        guard !parts.isEmpty else { return events.append(.readFailed(token: read.token, .damaged)) }
        reads.start(ReadJob(request: read, segment: extent.segment, parts: parts), synced: batches.synced, &disk)
    }

    /// Finds the entry that contains the payment, or the next one with payments, and reads from there.
    ///
    /// A read that has to wait for a table finds the entry again afterwards. Old segments may be gone by then.
    private mutating func readPast(
        _ read: ReadRequest, _ ordinal: Ordinal, maxBytes: Int, _ events: inout [LogEvent]
    ) {
        let shardPosition = shardPosition(read.shard)
        var found = staged.entry(of: read.shard, with: ordinal)?.index
        var later = logs[shardPosition].index.first(after: ordinal) ?? staged.first(of: read.shard, after: ordinal)
        for extent in logs[shardPosition].index.candidates(ordinal) where found == nil {
            guard let table = table(of: extent, for: read) else { return wait(read, for: extent.segment) }
            found = table.find(shardPosition: shardPosition, ordinal: ordinal, in: extent)?.index
            // Damage may have removed the payment from the front of this extent.
            later = table.first(shardPosition: shardPosition, after: ordinal, in: extent) ?? later
        }
        guard let from = found ?? later else {
            return events.append(.readFailed(token: read.token, .notFound))
        }
        readEntries(read, from, maxBytes: maxBytes, &events)
    }

    private static func addPart(_ ref: EntryRef, _ parts: inout [ReadJob.Part]) {
        // A large entry is alone in its part, so the first entry tells whether a part has one.
        if let last = parts.last, Int(ref.length) < mergeBelow, Int(last.refs[0].length) < mergeBelow,
            Int(ref.offset) >= last.offset + last.count, Int(ref.offset) - (last.offset + last.count) <= mergeGap,
            ref.end - last.offset <= mergeSpan
        {
            parts[parts.count - 1].count = ref.end - last.offset
            parts[parts.count - 1].refs.append(ref)
        } else {
            parts.append(ReadJob.Part(offset: Int(ref.offset), count: Int(ref.length), refs: [ref]))
        }
    }

    private mutating func finishEntries(_ job: ReadJob, _ events: inout [LogEvent]) {
        var entries: [RaftEntry] = []
        var failure = ReadFailure.notFound
        let tail = logs[shardPosition(job.request.shard)].tail
        reading: for part in job.parts {
            for ref in part.refs {
                // The entry was truncated during the read, and perhaps replaced.
                if ref.index > tail.start.index, tail.term(at: ref.index) != ref.term { break reading }
                guard let payload = Self.payload(ref, part), payload.checksum == ref.checksum else {
                    if job.refusal == nil { found(damaged: ref, of: job.request.shard, in: job.segment, &events) }
                    failure = job.refusal.map { .disk($0) } ?? .damaged
                    break reading
                }
                entries.append(RaftEntry(index: ref.index, term: ref.term, kind: ref.kind, payload: payload))
            }
        }
        let token = job.request.token
        events.append(entries.isEmpty ? .readFailed(token: token, failure) : .entries(token: token, entries))
    }

    private static func payload(_ ref: EntryRef, _ part: ReadJob.Part) -> Slab? {
        guard let bytes = part.bytes else { return nil }
        let offset = Int(ref.offset) - part.offset
        let length = Int(ref.length)
        if offset == 0, length == bytes.count { return bytes }
        guard offset >= 0, offset + length <= bytes.count else { return nil }
        return Slab(copying: FileFormat.slice(bytes.bytes, offset, length))
    }

    /// Makes a hole of an entry that cannot be read back.
    mutating func found(damaged ref: EntryRef, of shard: ShardID, in segment: UInt64, _ events: inout [LogEvent]) {
        let shardPosition = shardPosition(shard)
        if logs[shardPosition].index.find(ref.index)?.segment == segment {
            logs[shardPosition].lose(IndexRange(from: ref.index, through: ref.index))
        }
        events.append(
            .damaged(shard, from: ref.index, through: ref.index, file: .segment(segment), offset: Int(ref.offset)))
    }

    // MARK: - Payments

    /// Returns whether the request shares a read that is under way.
    @discardableResult
    private mutating func readRecords(
        _ read: ReadRequest, _ ordinals: ArraySlice<Ordinal>, _ events: inout [LogEvent]
    ) -> Bool {
        guard let ordinal = ordinals.first else {
            events.append(.readFailed(token: read.token, .notFound))
            return false
        }
        let shardPosition = shardPosition(read.shard)
        if let entry = staged.entry(of: read.shard, with: ordinal) {
            take(ordinals, of: entry.index, entry.payload, for: read, &events)
            return false
        }
        for extent in logs[shardPosition].index.candidates(ordinal) {
            var found = read.searched?.segment == extent.segment ? read.searched?.ref : nil
            if let table = table(of: extent, for: read) {
                found = table.find(shardPosition: shardPosition, ordinal: ordinal, in: extent)
            } else if found == nil {
                search(ordinal, in: extent, for: read)
                return false
            }
            guard let ref = found, extent.contains(ref.index) else { continue }
            let address = LogAddress(segment: extent.segment, offset: Int(ref.offset))
            if let payload = checked.find(address, of: read.shard) {
                take(ordinals, of: ref.index, payload, for: read, &events)
                return false
            }
            let offset = EntryHeader.recordOffset(Int(ordinal.rawValue - ref.firstOrdinal))
            guard offset + Instruction.size <= ref.length else { break }
            guard reads.wait(read, for: address) else { return true }
            let part = ReadJob.Part(offset: Int(ref.offset), count: Int(ref.length), refs: [ref])
            let job = ReadJob(request: read, segment: extent.segment, parts: [part])
            reads.start(job, synced: batches.synced, &disk)
            return false
        }
        events.append(.readFailed(token: read.token, holes(of: read.shard).isEmpty ? .notFound : .damaged))
        return false
    }

    private mutating func finishRecords(_ job: ReadJob, _ events: inout [LogEvent]) {
        let ref = job.parts[0].refs[0]
        let address = LogAddress(segment: job.segment, offset: Int(ref.offset))
        let readers = reads.stopWaiting(for: address)
        if let payload = job.parts[0].bytes, payload.checksum == ref.checksum, payload.count == ref.length {
            checked.keep(payload, from: address)
            for read in readers {
                guard case .records(let ordinals) = read.content else {
                    preconditionFailure("only reads of payments wait for an entry")
                }
                take(ordinals, of: ref.index, payload, for: read, &events)
            }
            return
        }
        if job.refusal == nil { found(damaged: ref, of: job.request.shard, in: job.segment, &events) }
        let failure = job.refusal.map { ReadFailure.disk($0) } ?? .damaged
        for read in readers { events.append(.readFailed(token: read.token, failure)) }
    }

    /// Returns the first of the wanted payments, as many as this entry contains.
    private func take(
        _ ordinals: ArraySlice<Ordinal>, of index: LogIndex, _ payload: Slab, for read: ReadRequest,
        _ events: inout [LogEvent]
    ) {
        var records: [StoredRecord] = []
        if let header = EntryHeader.peek(payload.bytes) {
            for ordinal in ordinals {
                let slot = Int(truncatingIfNeeded: ordinal.rawValue &- header.firstOrdinal.rawValue)
                guard (0..<header.recordCount).contains(slot) else { break }
                let offset = EntryHeader.recordOffset(slot)
                records.append(
                    StoredRecord(
                        index: index, slot: slot, ledgerTime: header.ledgerTime, window: header.windows.open,
                        instruction: payload.bytes.loadUnaligned(fromByteOffset: offset, as: Instruction.self)))
            }
        }
        events.append(
            records.isEmpty ? .readFailed(token: read.token, .notFound) : .records(token: read.token, records))
    }
}
