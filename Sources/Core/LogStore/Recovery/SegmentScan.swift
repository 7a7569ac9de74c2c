import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// A log record that log replay found in the batches or in the table of a segment.
struct ScannedRecord {
    var header: RecordHeader
    /// Whether the payload has the right checksum.
    var isIntact: Bool
    /// The payload of a membership, if a scan has read it. Other payloads are not kept.
    var payload: Slab?
}

/// A batch whose header is valid.
struct ScannedBatch {
    var header: WriteBatchHeader
    /// The log records in log order. `nil` stands for a record whose header cannot be read.
    var records: [ScannedRecord?]
    /// Whether some record is wrong in a way that no interrupted write explains.
    var isDamaged: Bool

    var isIntact: Bool { records.allSatisfy { $0?.isIntact == true } }

    /// Whether an undamaged log record with a payload stands behind a damaged record.
    var hasIntactRecordBehindTorn: Bool {
        records.drop { $0?.isIntact == true }.contains {
            $0.map { $0.isIntact && $0.header.payloadLength > 0 } ?? false
        }
    }
}

/// The log records that were found in a region without a valid batch header.
struct Salvage {
    /// The log records in log order, up to the last one that was found. `nil` stands for a record whose header cannot
    /// be read.
    var records: [ScannedRecord?]
    /// Where the last payload ends. `nil` if the region may have had more records than those that were found.
    var end: Int?
}

/// A part of a segment's content. The parts come in log order.
enum LogItem {
    case record(ScannedRecord)
    /// Log records were lost at `offset`. They may belong to all shards in `shards`. Hard states of the shards in
    /// `hardShards` may be among them.
    case damage(offset: Int, shards: ShardSet, hardShards: ShardSet)
}

/// Finds the write batches of one segment without the segment's table.
///
/// The scan looks for a batch header at every 4 KiB boundary of the file that is not inside an undamaged batch. It
/// needs the batches behind a damaged region, because they show whether the damaged batch was on disk once. `resolve`
/// then walks from batch to batch:
/// ```
///   batch n     damaged           batch n+2, its `synced` is the end of batch n+1
///   ├───────────┤XXXXXXXXXXXXXXXXX├───────────┤    → batch n+1 was on disk once, so it is corrupt. Go on with n+2.
///
///   batch n     damaged           batch n+2, its `synced` is the end of batch n
///   ├───────────┤XXXXXXXXXXXXXXXXX├───────────┤    → batch n+1 was perhaps never on disk.
/// ```
/// In the second case, `TornWrite` decides.
struct SegmentScan {
    let number: UInt64
    var size: Int
    let owner: NodeIdentity
    /// The batches that were found, in file order.
    private(set) var batches: [ScannedBatch] = []
    /// Log records from regions without a valid batch header. The key is the offset of the region.
    private(set) var salvaged: [Int: Salvage] = [:]
    /// The blocks that begin neither with a valid batch header nor with a sector of zeros, by their offsets. The value
    /// says whether log records may have begun there.
    private(set) var spoiltBlocks: [Int: Bool] = [:]
    /// The file has only zeros from this offset on.
    private(set) var zerosFrom = FileHeader.bytes

    static let window = FileFormat.maximumBatchBytes

    /// Looks for batches in `bytes`, which come from the file offset `start` and are at most one window long. Returns
    /// the offset of the next window, or `nil` at the end of the segment.
    mutating func feed(_ bytes: UnsafeRawBufferPointer, at start: Int) -> Int? {
        let wanted = min(Self.window, size - start)
        let isLast = start + wanted >= size || bytes.count < wanted
        var offset = start
        while offset + WriteBatchHeader.size <= start + bytes.count {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[(offset - start)...])
            let address = LogAddress(segment: number, offset: offset)
            let block = UnsafeRawBufferPointer(rebasing: rest.prefix(FileFormat.alignment))
            if let header = WriteBatchHeader(rest, at: address, segmentBytes: size, owner: owner) {
                if header.length > rest.count, !isLast { return offset }
                let batch = Self.batch(header, rest)
                batches.append(batch)
                zerosFrom = max(zerosFrom, header.end)
                // Clients choose the bytes of their payments, and some may look like a batch header.
                if batch.isIntact {
                    offset += header.length
                    continue
                }
            } else if !TornWrite.isZero(block) {
                zerosFrom = max(zerosFrom, offset + FileFormat.alignment)
                if !TornWrite.explains(0..<WriteBatchHeader.size, of: block) {
                    spoiltBlocks[offset] = !TornWrite.lacksRecords(block, at: address)
                }
            }
            offset += FileFormat.alignment
        }
        return isLast ? nil : start + wanted
    }

    private static func batch(_ header: WriteBatchHeader, _ bytes: UnsafeRawBufferPointer) -> ScannedBatch {
        let headersEnd = WriteBatchHeader.size + header.recordCount * RecordHeader.size
        let records = (0..<header.recordCount).map { i -> ScannedRecord? in
            let at = WriteBatchHeader.size + i * RecordHeader.size
            guard at + RecordHeader.size <= bytes.count,
                let record = RecordHeader(FileFormat.slice(bytes, at, RecordHeader.size)),
                record.batch == header.number,
                record.payloadLength == 0
                    || Int(record.payloadOffset) >= header.address.offset + headersEnd
                        && Int(record.payloadOffset) + Int(record.payloadLength) <= header.end
            else { return nil }
            return scanned(record, bytes, base: header.address.offset)
        }
        let isDamaged = records.enumerated().contains { slot, record in
            guard record?.isIntact != true else { return false }
            let start =
                record.map { Int($0.header.payloadOffset) - header.address.offset }
                ?? WriteBatchHeader.size + slot * RecordHeader.size
            let length = record.map { Int($0.header.payloadLength) } ?? RecordHeader.size
            return length == 0 || !TornWrite.explains(start..<start + length, of: bytes)
        }
        return ScannedBatch(header: header, records: records, isDamaged: isDamaged)
    }

    /// Compares the checksum of a payload. `base` is the offset of `bytes` in the segment.
    private static func scanned(_ record: RecordHeader, _ bytes: UnsafeRawBufferPointer, base: Int) -> ScannedRecord {
        let length = Int(record.payloadLength)
        // The offset says nothing if there are no bytes.
        let at = length > 0 ? Int(record.payloadOffset) - base : 0
        guard at >= 0, at + length <= bytes.count else { return ScannedRecord(header: record, isIntact: false) }
        let payload = FileFormat.slice(bytes, at, length)
        let isIntact = crc32c(payload) == record.payloadChecksum
        return ScannedRecord(
            header: record, isIntact: isIntact, payload: isIntact && record.wantsPayload ? Slab(copying: payload) : nil)
    }

    /// Looks for log records in a region whose batch header is damaged. The record headers can still be found, because
    /// they always begin `WriteBatchHeader.size` bytes behind the start of a batch.
    mutating func salvage(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
        var records: [ScannedRecord?] = []
        var batch: UInt64?
        var payloadsStart = bytes.count
        var payloadsEnd = offset
        for slot in 0..<FileFormat.maximumBatchRecords {
            let at = WriteBatchHeader.size + slot * RecordHeader.size
            guard at + RecordHeader.size <= payloadsStart else { break }
            guard let record = RecordHeader(FileFormat.slice(bytes, at, RecordHeader.size)),
                record.batch == batch ?? record.batch
            else { continue }
            if record.payloadLength > 0 {
                let start = Int(record.payloadOffset) - offset
                let end = start + Int(record.payloadLength)
                guard start >= at + RecordHeader.size, end <= bytes.count else { continue }
                payloadsStart = min(payloadsStart, start)
                payloadsEnd = max(payloadsEnd, offset + end)
            }
            batch = record.batch
            records += repeatElement(nil, count: slot - records.count)
            records.append(Self.scanned(record, bytes, base: offset))
        }
        let headersEnd = WriteBatchHeader.size + records.count * RecordHeader.size
        // A device loses whole sectors. If the headers end exactly at the end of a sector, the zeros behind them may
        // have been more headers.
        let isGapless =
            !records.isEmpty && !records.contains { $0 == nil } && headersEnd % FileFormat.sector != 0
            && bytes[headersEnd..<max(headersEnd, payloadsStart)].allSatisfy { $0 == 0 }
        if !records.isEmpty { RareEvent.recordsSalvaged.happened() }
        salvaged[offset] = Salvage(
            records: records,
            end: isGapless ? (payloadsEnd > offset ? payloadsEnd : offset + FileFormat.aligned(headersEnd)) : nil)
    }
}
