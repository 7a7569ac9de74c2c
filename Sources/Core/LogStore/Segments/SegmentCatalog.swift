import SuanpanClearingModel
import SuanpanWire

/// What the log knows about a segment without reading its table.
struct SegmentInfo {
    var number: UInt64
    var size: Int
    /// Less than `size` if the file is known to be cut short. 0 if it is known to be missing.
    var fileSize: Int
    /// The highest entry of each shard in the segment, or 0 if the shard has no entries there. Truncated entries count
    /// too.
    var highest: [LogIndex]
    var isSealed: Bool
    /// `nil` if the segment has no readable table on disk. In this case its table stays in memory.
    var footer: TableFooter?
    /// Whether the entries of each shard ascend in the segment, without a truncation, a repair or damage. Then a row
    /// of the table needs no other row to be understood.
    var isPlain = true
}

/// The segments of the log, and the tables that reads need.
///
/// The tables of the newest segments stay in memory. For an older segment, a read loads the table from disk. The
/// catalog keeps only a few of these loaded tables.
struct SegmentCatalog {
    /// An entry in the table of a segment.
    struct Row: Equatable {
        var segment: UInt64
        var shardPosition: Int
        var index: LogIndex
    }

    /// How many results of `lookUp` are kept for each shard: more than a replica needs at one time to compare itself
    /// with all its peers.
    private static let foundRowsPerShard = 64

    /// The oldest segment is the first, and the active segment is the last.
    private(set) var infos: [SegmentInfo] = []
    private var tables: [UInt64: SegmentTable] = [:]
    /// The table that `add` fills.
    private var newestTable: SegmentTable?
    /// The segments whose tables were loaded from disk. The segment that was used last is at the end.
    private var loaded: [UInt64] = []
    /// What `lookUp` waits for, and its latest results. They outlast the table, which another read may push out before
    /// the caller asks again.
    private var wantedRows: [Row] = []
    private var foundRows: [(row: Row, ref: EntryRef?)] = []
    private let shardPositions: ShardPositions
    let options: NodeLog.Options

    init(shardPositions: ShardPositions, options: NodeLog.Options) {
        self.shardPositions = shardPositions
        self.options = options
    }

    /// Adds a newer segment, which has no records yet. `keepsTable` is false if `add` will not get all of them.
    mutating func open(_ number: UInt64, size: Int, keepsTable: Bool = true) {
        let highest = Array(repeating: LogIndex.zero, count: shardPositions.count)
        infos.append(SegmentInfo(number: number, size: size, fileSize: size, highest: highest, isSealed: false))
        newestTable = keepsTable ? SegmentTable(shardCount: shardPositions.count) : nil
        tables[number] = newestTable
        if let old = infos.dropLast(recent).last, old.footer != nil, !loaded.contains(old.number) {
            tables[old.number] = nil
        }
    }

    /// Adds a log record to the newest segment. `isReadable` says whether the payload can be read back. `last` is the
    /// last entry that a row of a summary stands for.
    mutating func add(_ record: RecordHeader, shardPosition: Int, isReadable: Bool = true, last: LogIndex? = nil) {
        let newest = infos.count - 1
        let highest = infos[newest].highest[shardPosition]
        if isReadable { newestTable?.add(record, shardPosition: shardPosition) }
        if record.isEntry { infos[newest].highest[shardPosition] = max(highest, last ?? record.index) }
        let isPlain =
            record.kind == .hardState || record.kind == .logStart || record.kind == .entry && record.index > highest
        if !isPlain || !isReadable { infos[newest].isPlain = false }
    }

    /// Marks the newest segment as sealed. `footer` is `nil` if its table is not on disk.
    mutating func seal(_ footer: TableFooter?) {
        infos[infos.count - 1].isSealed = true
        infos[infos.count - 1].footer = footer
    }

    mutating func note(fileSize: Int, of segment: UInt64) {
        infos[infos.partitionPoint { $0.number < segment }].fileSize = fileSize
    }

    /// O(log segments).
    func info(of segment: UInt64) -> SegmentInfo? {
        let at = infos.partitionPoint { $0.number < segment }
        return at < infos.count && infos[at].number == segment ? infos[at] : nil
    }

    /// Forgets the oldest segments, up to `segment`.
    mutating func expire(through segment: UInt64) {
        for info in infos.prefix(while: { $0.number <= segment }) { tables[info.number] = nil }
        loaded.removeAll { $0 <= segment }
        wantedRows.removeAll { $0.segment <= segment }
        infos.removeAll { $0.number <= segment }
    }

    // MARK: - Tables

    /// The number of the newest segments whose tables stay in memory, with the active one.
    private var recent: Int { options.recentTables + 1 }

    /// The table of a segment, if the table is in memory. A loaded table stays in memory longer when it is used.
    mutating func use(_ segment: UInt64) -> SegmentTable? {
        if let at = loaded.firstIndex(of: segment) {
            loaded.remove(at: at)
            loaded.append(segment)
        }
        return tables[segment]
    }

    /// After `.loading`, the caller must load the segment's table.
    mutating func lookUp(_ row: Row) -> EntryLookUp {
        if let table = use(row.segment) {
            return EntryLookUp(table.find(shardPosition: row.shardPosition, index: row.index))
        }
        if let found = foundRows.last(where: { $0.row == row }) { return EntryLookUp(found.ref) }
        if !wantedRows.contains(row) { wantedRows.append(row) }
        return .loading
    }

    /// Decodes the table of a sealed segment; `nil` = it is damaged.
    func table(of segment: UInt64, in slab: Slab) -> SegmentTable? {
        guard slab.checksum == info(of: segment)?.footer?.tableChecksum,
            let records = SegmentTable.records(in: slab.bytes)
        else { return nil }
        let table = SegmentTable(shardCount: shardPositions.count)
        for record in records {
            if !record.isUnreadable, let shardPosition = shardPositions[record.shard] {
                table.add(record, shardPosition: shardPosition)
            }
        }
        return table
    }

    /// - Returns: whether the table is undamaged. If so, the table is in memory now.
    mutating func keepTable(of segment: UInt64, _ body: DiskCompletion.Result) -> Bool {
        guard case .bytes(let slab) = body, let table = table(of: segment, in: slab) else { return false }
        foundRows += wantedRows.filter { $0.segment == segment }.map {
            ($0, table.find(shardPosition: $0.shardPosition, index: $0.index))
        }
        foundRows = foundRows.suffix(Self.foundRowsPerShard * shardPositions.count)
        wantedRows.removeAll { $0.segment == segment }
        tables[segment] = table
        loaded.append(segment)
        if loaded.count > options.loadedTables {
            let oldest = loaded.removeFirst()
            if !infos.suffix(recent).contains(where: { $0.number == oldest }) { tables[oldest] = nil }
        }
        return true
    }
}
