import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// What the header of an entry's log record says.
package enum EntryLookUp: Equatable, Sendable {
    case found(Term, checksum: UInt32)
    /// The log is reading the table with the header. Ask again later.
    case loading
    case notFound

    init(_ ref: EntryRef?) { self = ref.map { .found($0.term, checksum: $0.checksum) } ?? .notFound }
}

/// Reads that wait for the table of an older segment, or for a search in it.
extension NodeLog {
    /// Looks an entry up without reading its payload.
    package mutating func lookUp(_ index: LogIndex, of shard: ShardID, ops: inout [DiskOperation]) -> EntryLookUp {
        if let entry = staged.entries(of: shard, from: index, maxBytes: 0)?.first {
            return .found(entry.term, checksum: entry.payload.checksum)
        }
        let shardPosition = shardPosition(shard)
        guard let extent = logs[shardPosition].index.find(index) else { return .notFound }
        let result = segments.lookUp(.init(segment: extent.segment, shardPosition: shardPosition, index: index))
        if result == .loading {
            loadTable(of: extent.segment)
            disk.drain(to: &ops)
        }
        // A staged log record may have replaced the entry.
        if case .found(let term, _) = result, logs[shardPosition].tail.term(at: index) ?? term != term {
            return .notFound
        }
        return result
    }

    private mutating func loadTable(of segment: UInt64) {
        guard reads.beginsLoading(LogAddress(segment: segment, offset: 0)) else { return }
        readRows(of: segment, .table(segment: segment))
    }

    /// The table of an extent's segment, if the cache or the read has it.
    mutating func table(of extent: Extent, for read: ReadRequest) -> SegmentTable? {
        segments.use(extent.segment) ?? read.tables[extent.segment]
    }

    /// Keeps a read until the segment's table is in memory. The first waiting read starts the loading of the table.
    mutating func wait(_ read: ReadRequest, for segment: UInt64) {
        loadTable(of: segment)
        _ = reads.wait(read, for: LogAddress(segment: segment, offset: 0))
    }

    private mutating func readRows(_ rows: Range<Int>? = nil, of segment: UInt64, _ waiter: DiskRequests.Waiter) {
        guard let info = segments.info(of: segment), let footer = info.footer else {
            preconditionFailure("an extent in a segment without a table")
        }
        let rows = rows ?? 0..<footer.recordCount
        let offset = footer.tableOffset(size: info.size) + rows.lowerBound * RecordHeader.size
        disk.emit(
            .read(.segment(segment), offset: UInt64(offset), count: rows.count * RecordHeader.size), .read, waiter)
    }

    mutating func tableRead(_ segment: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        // If the segment has expired meanwhile, the reads look again for what is left.
        guard segments.keepTable(of: segment, result) || segments.info(of: segment) == nil else {
            return tableLost(segment, result, &events)
        }
        for var read in reads.stopWaiting(for: LogAddress(segment: segment, offset: 0)) {
            read.tables[segment] = segments.use(segment)
            start(read, &events)
        }
    }

    /// Looks for a payment in a table that is not in memory. Then starts the read again.
    mutating func search(_ ordinal: Ordinal, in extent: Extent, for read: ReadRequest) {
        guard read.searched == nil, let info = segments.info(of: extent.segment), info.isPlain,
            let rows = info.footer?.recordCount, rows > options.searchedRows
        else { return wait(read, for: extent.segment) }
        let ordinals = (extent.firstOrdinal, logs[shardPosition(read.shard)].index.floor(after: extent.last))
        let search = TableSearch(
            segment: extent.segment, ordinal: ordinal.rawValue, rows: 0..<rows, ordinals: ordinals,
            windowRows: options.searchedRows)
        readWindow(of: search, for: read)
    }

    private mutating func readWindow(of search: TableSearch, for read: ReadRequest) {
        reads.searches[disk.nextID] = (read, search)
        readRows(search.window, of: search.segment, .tableWindow(search: disk.nextID))
    }

    mutating func windowRead(_ id: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        guard var (read, search) = reads.searches.removeValue(forKey: id) else { return }
        read.searched = (search.segment, nil)
        if case .bytes(let slab) = result, let records = SegmentTable.records(in: slab.bytes),
            segments.info(of: search.segment) != nil
        {
            switch search.take(records, of: read.shard) {
            case .found(let ref): read.searched?.ref = ref
            case .continues: return readWindow(of: search, for: read)
            case .failed: break
            }
        }
        start(read, &events)
    }

    /// Handles a table that cannot be read.
    ///
    /// If the table is damaged or the device cannot read a sector, all entries of the segment become holes. The replica
    /// fetches them from a peer, and the next start scans the segment instead. If the disk refuses the read for another
    /// reason, nothing is lost, and only the waiting reads fail.
    private mutating func tableLost(_ segment: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        var failure = ReadFailure.damaged
        if case .failed(let error) = result, error.code != DiskError.unreadableCode { failure = .disk(error) }
        for read in reads.stopWaiting(for: LogAddress(segment: segment, offset: 0)) {
            events.append(.readFailed(token: read.token, failure))
        }
        if failure == .damaged { loseTable(of: segment, &events) }
    }

    mutating func loseTable(of segment: UInt64, _ events: inout [LogEvent]) {
        guard let info = segments.info(of: segment) else { return }
        dropSummary(of: info)
        loseEntries(of: segment, at: info.size - TableFooter.size, &events)
    }

    /// Makes holes of all entries of a segment, because of damage at this offset.
    mutating func loseEntries(of segment: UInt64, at offset: Int, _ events: inout [LogEvent]) {
        for shardPosition in shards.indices {
            for extent in logs[shardPosition].index.extents where extent.segment == segment {
                logs[shardPosition].lose(IndexRange(from: extent.first, through: extent.last))
                events.append(
                    .damaged(
                        shards[shardPosition], from: extent.first, through: extent.last, file: .segment(segment),
                        offset: offset)
                )
            }
        }
    }

    /// A start that finds a summary does not look at the table. Without the summary it notices the damage.
    private mutating func dropSummary(of info: SegmentInfo) {
        guard let footer = info.footer else { return }
        let offset = footer.tableOffset(size: info.size) - SegmentSummary.trailerBytes
        guard offset >= footer.end else { return }
        let zeros = Slab([UInt8](repeating: 0, count: SegmentSummary.trailerBytes))
        disk.emit(.write(.segment(info.number), offset: UInt64(offset), [zeros]), .background, .ignore)
        disk.emit(.sync(.segment(info.number)), .background, .ignore)
    }
}
