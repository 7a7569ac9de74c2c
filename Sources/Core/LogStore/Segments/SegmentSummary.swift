import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// A short form of a segment's table. Its replay gives the same log as the table's replay.
///
/// ```
/// rows of a shard in the table     entry 7   entry 8   hard state   entry 9   hard state   truncation   entry 9
/// its rows in the summary          entry 7, and 2 followers                   hard state   truncation   entry 9
/// ```
/// A row stands for a *stretch* of consecutive entries, or repairs, of one term. The replay of a row's followers
/// neither reads nor changes the hard state. So of the hard states in a stretch, only the last one matters.
struct SegmentSummary {
    /// The summary ends right before the table, with the number of its rows and a checksum.
    static let trailerBytes = 8

    /// The rows in log order. `batch` is the number of further entries in a row's stretch.
    private(set) var rows: [RecordHeader] = []

    /// The room that a segment keeps for its summary. A segment whose summary needs more may have to do without.
    static func reserve(segmentBytes: Int) -> Int { min(segmentBytes / 128, 512 << 10) }

    init(table: [RecordHeader]) {
        // For each shard: the position of its last row that is no hard state, and of the hard state behind that row.
        var stretches = [Int?](repeating: nil, count: ShardSet.capacity)
        var hardStates = stretches
        for var row in table {
            let shard = Int(row.shard.rawValue)
            row.batch = 0
            if row.kind == .hardState {
                if let at = hardStates[shard] { rows[at] = row } else { hardStates[shard] = append(row) }
            } else if let at = stretches[shard], Self.follows(row, rows[at]) {
                rows[at].batch += 1
            } else {
                stretches[shard] = append(row)
                hardStates[shard] = nil
            }
        }
    }

    private mutating func append(_ row: RecordHeader) -> Int {
        rows.append(row)
        return rows.count - 1
    }

    private static func follows(_ row: RecordHeader, _ first: RecordHeader) -> Bool {
        func isPlain(_ row: RecordHeader) -> Bool { row.isEntry && !row.isUnreadable && !row.wantsPayload }
        let hasSameTerm =
            row.term == first.term
            && (row.previousTerm == row.term.rawValue || row.kind == .repair && row.previousTerm == 0)
        // An extent gets its first ordinal from the first entry with payments, so that entry needs a row.
        return isPlain(row) && isPlain(first) && hasSameTerm && row.kind == first.kind
            && row.index == first.lastOfStretch.next
            && (first.recordCount > 0 || row.recordCount == 0)
    }

    /// The checksum continues that of the table. So the summary of an earlier, interrupted seal never fits.
    func encoded(for footer: TableFooter) -> [UInt8] {
        var writer = WireWriter(reserving: rows.count * RecordHeader.size + Self.trailerBytes)
        for row in rows { row.encode(into: &writer) }
        writer.u32(UInt32(rows.count))
        writer.u32(writer.withBytes { crc32c($0, from: footer.tableChecksum) })
        return writer.bytes
    }

    /// The size of the summary with which `bytes` end, if its trailer is right.
    static func size(endOf bytes: UnsafeRawBufferPointer) -> Int? {
        guard bytes.count >= trailerBytes else { return nil }
        let count = Int(FileFormat.load(bytes, bytes.count - trailerBytes, UInt32.self))
        return count > 0 ? count * RecordHeader.size + trailerBytes : nil
    }

    /// Reads the summary with which `bytes` end. Returns `nil` if there is none, or if it is damaged.
    init?(endOf bytes: UnsafeRawBufferPointer, footer: TableFooter) {
        guard let size = Self.size(endOf: bytes), size <= bytes.count else { return nil }
        let start = bytes.count - size
        let checksum = crc32c(FileFormat.slice(bytes, start, size - 4), from: footer.tableChecksum)
        guard checksum == FileFormat.load(bytes, bytes.count - 4, UInt32.self),
            let rows = SegmentTable.records(in: FileFormat.slice(bytes, start, size - Self.trailerBytes))
        else { return nil }
        self.rows = rows
    }
}

extension RecordHeader {
    /// Only for a row of a summary: the last entry that it stands for.
    var lastOfStretch: LogIndex { LogIndex(index.rawValue + batch) }
}
