import SuanpanClearingModel

/// Reads a file in large pieces, so that small write batches need no system call of their own.
final class FileWindow {
    private static let windowBytes = 1 << 20

    private let file: DataFile
    private let buffer: ScratchBuffer
    /// The contents of a simulated file. Then no window is needed.
    private let contents: UnsafeRawBufferPointer?
    /// The size of the file when the window was made.
    let fileSize: Int
    private var start = 0
    private var filled = 0
    private(set) var bytesRead = 0

    init(_ file: DataFile, _ buffer: ScratchBuffer) {
        self.file = file
        self.buffer = buffer
        contents = file.contents
        fileSize = file.size
    }

    /// `count` bytes at `offset`, valid until the next call. `nil` if the file has fewer.
    func bytes(_ offset: Int, _ count: Int) -> UnsafeRawBufferPointer? {
        if let contents { return offset + count <= contents.count ? contents.slice(offset, count) : nil }
        if offset < start || offset + count > start + filled {
            let target = buffer.prefix(max(count, Self.windowBytes))
            start = offset
            filled = file.read(offset, into: target)
            bytesRead += filled
            guard filled >= count else { return nil }
        }
        return UnsafeRawBufferPointer(rebasing: buffer.raw[offset - start..<offset - start + count])
    }
}

/// Reads the write batches of one segment in order, without the segment's table (docs/reference/log.md, "Scanning a
/// segment without its table").
///
/// It keeps its position and continues there when the file has grown.
struct SegmentWalk {
    /// A device writes this many bytes whole or not at all.
    fileprivate static let sector = 512

    let file: DataFile
    let number: UInt64
    let cluster: ClusterID
    let replica: ReplicaID

    private(set) var position = FileHeader.size
    private(set) var lastBatch: UInt64 = 0
    /// Checksum of all log record headers so far, in order. The table of a sealed segment must have the same one.
    private(set) var tableCRC: UInt32 = 0
    private(set) var recordCount = 0
    private(set) var isDamaged = false
    /// Where records may be missing among those of the last `advance`: the number of records before each such place.
    private(set) var losses: Set<Int> = []

    /// Facts about the whole log that are needed to read one segment.
    struct Bounds {
        /// No write batch continues after this offset.
        var limit: Int
        /// Everything before this address was durable.
        var synced: LogPosition
        /// For each process, where it started to write. Write batches of earlier processes from that address on are no
        /// longer valid.
        var generations: [UInt64: LogPosition]
        /// Whether a flaw at or above `synced` is damage unless it touches a sector of zeros.
        var judgesTail = false

        func isVoid(_ header: WriteBatchHeader) -> Bool {
            generations.contains { $0.key > header.generation && $0.value <= header.place }
        }
    }

    private func place(_ offset: Int) -> LogPosition { LogPosition(segment: number, offset: offset) }

    /// The header of the write batch at an offset; `nil` if there is none.
    func header(_ window: FileWindow, _ offset: Int) -> WriteBatchHeader? {
        window.bytes(offset, WriteBatchHeader.size).flatMap {
            WriteBatchHeader($0, at: place(offset), cluster: cluster, replica: replica, fileSize: window.fileSize)
        }
    }

    /// The header at `position`; `nil` if the log does not continue there.
    private func next(_ window: FileWindow, _ bounds: Bounds) -> WriteBatchHeader? {
        guard let header = header(window, position), header.number > lastBatch, !bounds.isVoid(header) else {
            return nil
        }
        return header
    }

    /// Continues reading to the end of the log, and past damaged write batches. `damage` gets the offset of each
    /// damage, and the log record if only its payload is damaged. Returns the number of bytes that were read.
    mutating func advance(
        _ bounds: Bounds, buffer: ScratchBuffer, records: inout [WrittenRecord],
        generations: inout [UInt64: LogPosition],
        damage: (Int, String, WrittenRecord?) -> Void
    ) -> Int {
        let window = FileWindow(file, buffer)
        let limit = min(bounds.limit, window.fileSize)
        losses = []
        while position + WriteBatchHeader.alignment <= limit {
            let known = records.count
            if let header = next(window, bounds) {
                generations[header.generation] = header.generationStart
                let isDurable = header.place < bounds.synced || bounds.judgesTail && isDamaged(header, window)
                guard take(header, window, isDurable: isDurable, &records, damage) else {
                    records.removeLast(records.count - known)
                    break
                }
                position += header.length
                lastBatch = header.number
                continue
            }
            // This write batch was never known to be durable, so it is a torn tail. The log ends before it.
            guard place(position) < bounds.synced || bounds.judgesTail && hasDamagedHeader(window) else { break }
            isDamaged = true
            salvage(window, &records)
            losses.insert(records.count)
            let start = position
            repeat {
                position += WriteBatchHeader.alignment
            } while position + WriteBatchHeader.alignment <= limit && next(window, bounds) == nil
            damage(
                start,
                "no valid write batch header here; \(records.count - known) records saved, \(position - start) "
                    + "bytes skipped",
                nil)
        }
        return window.bytesRead
    }

    /// Reads the log records of a write batch. Returns `false` if it is a torn write batch at the end of the log. Its
    /// records are discarded.
    private mutating func take(
        _ header: WriteBatchHeader, _ window: FileWindow, isDurable: Bool, _ records: inout [WrittenRecord],
        _ damage: (Int, String, WrittenRecord?) -> Void
    ) -> Bool {
        guard let bytes = window.bytes(position, header.length) else {
            if isDurable {
                isDamaged = true
                losses.insert(records.count)
                damage(position, "only a part of this write batch can be read", nil)
            }
            return isDurable
        }
        var crc = tableCRC
        for slot in 0..<header.records {
            let at = WriteBatchHeader.size + slot * WrittenRecord.size
            let raw = bytes.slice(at, WrittenRecord.size)
            crc = raw.crc(crc)
            guard var record = WrittenRecord(raw), record.batch == header.number else {
                guard isDurable else { return false }
                isDamaged = true
                losses.insert(records.count)
                damage(position + at, "the header of a record is damaged", nil)
                continue
            }
            record.isGood = isPayloadGood(record, in: bytes)
            if !record.isGood {
                guard isDurable else { return false }
                isDamaged = true
                damage(
                    record.offset, "the payload of shard \(record.shard.rawValue), entry \(record.index) is damaged",
                    record)
            }
            records.append(record)
        }
        tableCRC = crc
        recordCount += header.records
        return true
    }

    /// Whether the write batch has a flaw that touches no sector of zeros, so that no torn write explains it.
    private func isDamaged(_ header: WriteBatchHeader, _ window: FileWindow) -> Bool {
        guard let bytes = window.bytes(position, header.length) else { return false }
        return (0..<header.records).contains { slot in
            let at = WriteBatchHeader.size + slot * WrittenRecord.size
            guard let record = WrittenRecord(bytes.slice(at, WrittenRecord.size)), record.batch == header.number else {
                return !bytes.hasZeroSector(at, WrittenRecord.size)
            }
            return !isPayloadGood(record, in: bytes) && !bytes.hasZeroSector(record.offset - position, record.length)
        }
    }

    /// Whether the block at `position`, which has no valid header, has more than one byte in its first sector.
    private func hasDamagedHeader(_ window: FileWindow) -> Bool {
        window.bytes(position, Self.sector)?.count { $0 != 0 } ?? 0 > 1
    }

    private func isPayloadGood(_ record: WrittenRecord, in batch: UnsafeRawBufferPointer) -> Bool {
        guard record.length > 0 else { return true }
        let start = record.offset - position
        guard start >= WriteBatchHeader.size, start + record.length <= batch.count else { return false }
        return batch.slice(start, record.length).crc() == record.checksum
    }

    /// Reads the log records of a write batch whose header is damaged. They are always at the same distance from the
    /// header.
    private mutating func salvage(_ window: FileWindow, _ records: inout [WrittenRecord]) {
        var batch: UInt64 = 0
        for slot in 0..<WriteBatchHeader.maximumRecords {
            guard
                let raw = window.bytes(
                    position + WriteBatchHeader.size + slot * WrittenRecord.size, WrittenRecord.size),
                var record = WrittenRecord(raw), record.batch > lastBatch, batch == 0 || record.batch == batch
            else { break }
            batch = record.batch
            verify(&record)
            records.append(record)
        }
        lastBatch = max(lastBatch, batch)
    }

    /// Reads the payload of a log record and sets `isGood`.
    func verify(_ record: inout WrittenRecord) {
        guard record.length > 0 else { return record.isGood = true }
        let bytes = file.bytes(record.offset, min(record.length, WriteBatchHeader.maximumBytes))
        record.isGood = bytes?.withUnsafeBytes { $0.crc() } == record.checksum
    }
}

extension UnsafeRawBufferPointer {
    /// Whether these bytes of a write batch touch a sector that is all zeros.
    fileprivate func hasZeroSector(_ offset: Int, _ length: Int) -> Bool {
        let size = SegmentWalk.sector
        return offset >= 0
            && stride(from: offset - offset % size, to: Swift.min(offset + length, count), by: size).contains {
                slice($0, size).allSatisfy { $0 == 0 }
            }
    }
}
