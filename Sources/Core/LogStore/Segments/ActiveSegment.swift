import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The segment that receives new write batches. It keeps room for its table, which is written when the segment is
/// sealed.
struct ActiveSegment {
    /// The number of the segment, or 0 if there is no segment yet.
    private(set) var number: UInt64 = 0
    private(set) var size = 0
    /// The version in its header. Its batches and its table have the same, whatever the versions of their entries are.
    var version = ClusterVersion.first
    /// The offset of the next batch.
    private(set) var end = 0
    /// The flags of the next batch, if this batch has to begin with an opening. Otherwise 0.
    var opening: UInt16 = 0
    /// How the log ended in this segment, according to log replay.
    var ending = LogEnding.open
    /// The headers of all log records in the segment.
    private var table = WireWriter()
    private var tableFlags: UInt32 = 0

    /// The number of the next segment.
    var successor: UInt64 { if case .lost(let next) = ending { next } else { number + 1 } }
    /// The address of the next batch.
    var address: LogAddress { LogAddress(segment: number, offset: end) }

    private var recordCount: Int { table.count / RecordHeader.size }

    /// Where the table would begin if there were no zeros before it.
    private var tableStart: Int { size - TableFooter.size - table.count }

    /// Summary and table leave the sector at `end` zero. A torn table would otherwise look like a damaged batch.
    private var lowestTableStart: Int { end + FileFormat.sector }

    /// Whether the segment has room for such a batch, and after it still for the summary and the table.
    func fits(bytes: Int, records: Int) -> Bool {
        let table = TableFooter.size + (recordCount + records) * RecordHeader.size
        return end + FileFormat.aligned(bytes) + FileFormat.aligned(table + SegmentSummary.reserve(segmentBytes: size))
            <= size
    }

    /// Adds a batch at `address`. `headers` are the headers of its log records.
    mutating func append(length: Int, headers: UnsafeRawBufferPointer) {
        table.raw(headers)
        end += length
        opening = 0
    }

    /// The footer, or `nil` if the batches left no room for the table. Marks for lost log records may have made the
    /// table too long.
    func footer(cluster: ClusterID, lastBatch: UInt64) -> TableFooter? {
        guard tableStart >= lowestTableStart else { return nil }
        return TableFooter(
            cluster: cluster, segment: number, recordCount: recordCount, lastBatch: lastBatch, end: end,
            flags: tableFlags, tableChecksum: table.withBytes { crc32c($0) })
    }

    /// The summary if there is room for it, the table and the footer, and zeros before them to fill up the first block.
    ///
    /// If the table is too long, returns one block of zeros instead. Then the next start finds no table, and scans the
    /// batches. Returns `nil` if there is no room for this block either.
    func sealedTable(cluster: ClusterID, lastBatch: UInt64) -> (Slab, offset: Int)? {
        guard let footer = footer(cluster: cluster, lastBatch: lastBatch) else {
            precondition(tableFlags != 0, "the table would overwrite a batch")
            let last = size - FileFormat.alignment
            return last >= end ? (Slab([UInt8](repeating: 0, count: FileFormat.alignment)), last) : nil
        }
        let records = table.withBytes { SegmentTable.records(in: $0) } ?? []
        var summary = SegmentSummary(table: records).encoded(for: footer)
        if tableStart - summary.count < lowestTableStart { summary = [] }
        let offset = (tableStart - summary.count) / FileFormat.alignment * FileFormat.alignment
        var writer = WireWriter(reserving: size - offset)
        writer.zeros(tableStart - summary.count - offset)
        for part in [summary, table.bytes] { part.withUnsafeBytes { writer.raw($0) } }
        footer.encode(into: &writer, version: version)
        return (Slab(writer), offset)
    }
}

extension ActiveSegment {
    init(number: UInt64, size: Int, end: Int = FileHeader.bytes) {
        self.number = number
        self.size = size
        self.end = end
    }

    /// Continues the newest segment, as a scan found it.
    init(number: UInt64, size: Int, _ resolution: Resolution, shards: [ShardID]) {
        self.init(number: number, size: size, end: resolution.end)
        if resolution.isDamaged { tableFlags = TableFooter.incompleteFlag }
        for item in resolution.items {
            switch item {
            case .record(let record):
                var header = record.header
                if !record.isIntact { header.detail |= RecordHeader.unreadableBit }
                header.encode(into: &table)
            case .damage(let offset, let damaged, let hardDamaged):
                for shard in shards where damaged.contains(shard) {
                    RecordHeader(
                        kind: .lost, detail: hardDamaged.contains(shard) ? 1 : 0, shard: shard,
                        payloadOffset: UInt32(offset), term: .zero, index: .zero
                    ).encode(into: &table)
                }
            }
        }
    }
}
