import ClearingModel

/// What the log knows about a segment without reading its table.
struct SegmentInfo {
    var number: UInt64
    var size: Int
    /// The highest entry of each shard in the segment, or 0 if the shard has no entries there. Truncated entries count
    /// too.
    var highest: [LogIndex]
    var isSealed: Bool
    /// Whether the segment has no readable table on disk. In this case its table stays in memory.
    var isTableDamaged = false
}

/// The segments of the log, and the tables that reads need.
///
/// The tables of the newest segments stay in memory. For an older segment, a read loads the table from disk. The
/// catalog keeps only a few of these loaded tables.
struct SegmentCatalog {
    /// The oldest segment is the first, and the active segment is the last.
    private(set) var infos: [SegmentInfo] = []
    private var tables: [UInt64: SegmentTable] = [:]
    /// The segments whose tables were loaded from disk. The segment that was used last is at the end.
    private var loaded: [UInt64] = []
    private let cluster: ClusterID
    private let slots: ShardSlots
    private let options: NodeLog.Options

    init(cluster: ClusterID, slots: ShardSlots, options: NodeLog.Options) {
        self.cluster = cluster
        self.slots = slots
        self.options = options
    }

    /// Adds a newer segment, which has no records yet.
    mutating func open(_ number: UInt64, size: Int, isSealed: Bool = false, isTableDamaged: Bool = false) {
        infos.append(
            SegmentInfo(
                number: number, size: size, highest: Array(repeating: .zero, count: slots.count), isSealed: isSealed,
                isTableDamaged: isTableDamaged))
        tables[number] = SegmentTable(shardCount: slots.count)
        dropOldTables()
    }

    /// Adds a record to the newest segment. `isReadable` says whether the payload can be read back.
    mutating func add(_ record: RecordHeader, slot: Int, isReadable: Bool = true) {
        let newest = infos.count - 1
        if isReadable { tables[infos[newest].number]?.add(record, slot: slot) }
        if record.isEntry { infos[newest].highest[slot] = max(infos[newest].highest[slot], record.index) }
    }

    /// Marks the newest segment as sealed. `hasTable` says whether its table is on disk.
    mutating func seal(hasTable: Bool) {
        infos[infos.count - 1].isSealed = true
        infos[infos.count - 1].isTableDamaged = !hasTable
    }

    func size(of segment: UInt64) -> Int? { infos.first { $0.number == segment }?.size }

    /// Forgets the oldest segments, up to `segment`.
    mutating func expire(through segment: UInt64) {
        for info in infos where info.number <= segment { tables[info.number] = nil }
        loaded.removeAll { $0 <= segment }
        infos.removeAll { $0.number <= segment }
    }

    // MARK: - Tables

    /// The table of a segment, if the table is in memory. A loaded table stays in memory longer when it is used.
    mutating func use(_ segment: UInt64) -> SegmentTable? {
        if let at = loaded.firstIndex(of: segment) {
            loaded.remove(at: at)
            loaded.append(segment)
        }
        return tables[segment]
    }

    /// Starts to load the table of a sealed segment. Reads the footer first, because the footer says where the table
    /// is.
    func readFooter(of segment: UInt64, _ disk: inout DiskRequests) {
        guard let info = infos.first(where: { $0.number == segment }), info.isSealed else {
            preconditionFailure("an extent in a segment without a table")
        }
        disk.emit(
            .read(.segment(segment), offset: UInt64(info.size - TableFooter.size), count: TableFooter.size), .read,
            .tableFooter(segment: segment))
    }

    /// - Returns: whether the footer is undamaged. If so, the table is being read now.
    func readTable(of segment: UInt64, _ footer: DiskCompletion.Result, _ disk: inout DiskRequests) -> Bool {
        guard let size = size(of: segment), case .bytes(let slab) = footer,
            let footer = TableFooter(slab.bytes, cluster: cluster, segment: segment, size: size)
        else { return false }
        disk.emit(
            .read(
                .segment(segment), offset: UInt64(footer.tableOffset(size: size)),
                count: footer.recordCount * RecordHeader.size), .read,
            .tableBody(segment: segment, checksum: footer.tableChecksum))
        return true
    }

    /// - Returns: whether the table is undamaged. If so, the table is in memory now.
    mutating func keepTable(of segment: UInt64, _ body: DiskCompletion.Result, checksum: UInt32) -> Bool {
        guard case .bytes(let slab) = body, slab.checksum == checksum,
            let records = SegmentTable.records(in: slab.bytes)
        else { return false }
        let table = SegmentTable(shardCount: slots.count)
        for record in records {
            if !record.isUnreadable, let slot = slots[record.shard] { table.add(record, slot: slot) }
        }
        tables[segment] = table
        loaded.append(segment)
        dropOldTables()
        return true
    }

    private mutating func dropOldTables() {
        let recent = options.recentTables + 1
        for info in infos.dropLast(recent) where info.isSealed && !info.isTableDamaged {
            if !loaded.contains(info.number) { tables[info.number] = nil }
        }
        while loaded.count > options.loadedTables {
            let segment = loaded.removeFirst()
            if !infos.suffix(recent).contains(where: { $0.number == segment }) { tables[segment] = nil }
        }
    }
}
