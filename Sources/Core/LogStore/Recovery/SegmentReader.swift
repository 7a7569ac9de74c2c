import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// Reads one segment: first its header, then its summary or its table. The newest segment has no table yet, and a table
/// may be damaged. In both cases the reader scans the batches instead.
///
/// ```
/// header ─┬─▶ summary ─┬─────────────────────────────────────────────────────────────────▶ .summary
///         │            └─▶ table ─┬──────────────────────────────────────────────────────▶ .table
///         └───────────────────────┴─▶ windows of batches ──▶ regions without a header ──▶ .batches
/// ```
struct SegmentReader {
    enum Step {
        case segmentHeader
        case tableFooter
        case summary
        case tableBody
        case nextBatch
        case scanning
        case salvaging
    }

    /// The content of the segment in log order.
    enum Content {
        case summary(SegmentSummary, TableFooter)
        case table([RecordHeader], TableFooter)
        case batches(Resolution, highestGeneration: UInt64)
    }

    /// Most summaries are smaller, so one read is enough.
    private static let summaryGuess = 16 << 10

    private(set) var step = Step.segmentHeader
    /// Whether the table is damaged. The reader then scans the batches. If the footer is damaged too, the first batch
    /// of the next segment shows where the batches of this segment end.
    private(set) var isTableDamaged = false
    private var isHeaderDamaged = true
    private var headerVersion: ClusterVersion?
    var version: ClusterVersion { headerVersion ?? scan.batches.first?.header.version ?? .first }

    var number: UInt64 { scan.number }
    /// The size that the file should have, and the one that it really has.
    var size: Int { scan.size }
    let fileSize: Int
    /// Where the batches end, according to the footer; `nil` = it has none.
    var sealedAt: Int? { footer?.end }
    var isNewest: Bool { following == nil }
    /// The file has only zeros from this offset on. Known after a scan.
    var zerosFrom: Int { scan.zerosFrom }

    private var owner: NodeIdentity { scan.owner }
    private let following: UInt64?
    /// The number of the last batch in the previous segment.
    private let lastBatch: UInt64
    private let checkpoints: [ShardID: LogIndex]
    /// See `FileHeader.isTailZeroed`.
    private let isTailZeroed: Bool
    private var footer: TableFooter?
    /// How many bytes before the table the reader has requested.
    private var summaryBytes = 0
    /// Where the batches end, if this is known.
    private var limit: Int?
    private var scan: SegmentScan
    private var windowStart = FileHeader.bytes
    /// Whether the reader reads the window block by block, because the device could not read the whole window.
    /// `patchwork` contains the blocks that were read so far.
    private var isPatching = false
    private var patchwork: [UInt8] = []
    /// Regions without a valid batch header in which the reader still has to look for log records.
    private var regions: [Resolution.Region] = []

    /// - Parameters:
    ///   - usualSize: what the file should have at least, if its header is damaged.
    ///   - following: the number of the next segment, or `nil` if this is the newest segment.
    ///   - checkpoints: the index of each shard's newest checkpoint, or 0.
    init(
        _ number: UInt64, fileSize: Int, usualSize: Int, following: UInt64?, lastBatch: UInt64, owner: NodeIdentity,
        checkpoints: [ShardID: LogIndex], isTailZeroed: Bool, _ disk: inout DiskRequests
    ) {
        self.isTailZeroed = isTailZeroed
        self.following = following
        self.fileSize = fileSize
        self.lastBatch = lastBatch
        self.checkpoints = checkpoints
        scan = SegmentScan(number: number, size: max(fileSize, usualSize), owner: owner)
        read(.segmentHeader, offset: 0, count: FileHeader.bytes, &disk)
    }

    /// Whether the file has neither its header nor a batch, for example because it reads as zeros.
    func isErased(_ resolution: Resolution) -> Bool { isHeaderDamaged && resolution.end == FileHeader.bytes }

    private mutating func read(
        _ step: Step, of segment: UInt64? = nil, offset: Int, count: Int, _ disk: inout DiskRequests
    ) {
        self.step = step
        disk.emit(.read(.segment(segment ?? number), offset: UInt64(offset), count: count), .read, .recovery)
    }

    /// Handles the bytes of the last read, and starts the next read. `bytes` is `nil` if the device could not read
    /// them.
    /// - Returns: the content of the segment, or `nil` if the reader is not finished.
    mutating func take(_ bytes: Slab?, _ disk: inout DiskRequests) throws(RecoveryError) -> Content? {
        switch step {
        case .segmentHeader: try takeHeader(bytes ?? .empty, &disk)
        case .tableFooter: takeFooter(bytes ?? .empty, &disk)
        case .summary: return takeSummary(bytes ?? .empty, &disk)
        case .tableBody: return takeTable(bytes ?? .empty, &disk)
        case .nextBatch: takeNextBatch(bytes ?? .empty, &disk)
        case .scanning:
            if let bytes, !isPatching { return takeWindow(bytes, &disk) }
            return takeBlock(bytes, &disk)
        case .salvaging:
            scan.salvage((bytes ?? .empty).bytes, at: regions.removeFirst().offset)
            return readRegion(&disk)
        }
        return nil
    }

    private mutating func takeHeader(_ bytes: Slab, _ disk: inout DiskRequests) throws(RecoveryError) {
        if let header = FileHeader(bytes.bytes, magic: FileFormat.segmentMagic) {
            try owner.check(header, of: .segment(number))
            // A header with another segment number was written to the wrong file, so its size may be wrong too. The
            // segment can still be used, because each batch contains its own address.
            isHeaderDamaged = header.number != number
            if !isHeaderDamaged { scan.size = header.size }
            headerVersion = isHeaderDamaged ? nil : header.version
        }
        read(.tableFooter, offset: size - TableFooter.size, count: TableFooter.size, &disk)
    }

    // MARK: - The table

    private mutating func takeFooter(_ bytes: Slab, _ disk: inout DiskRequests) {
        footer = TableFooter(bytes.bytes, cluster: owner.cluster, segment: number, size: size)
        // The table of the newest segment may be half written.
        if isNewest { return readWindow(&disk) }
        guard let footer else { return scanInstead(&disk) }
        limit = footer.end
        readSummary(Self.summaryGuess, footer, &disk)
    }

    private mutating func readSummary(_ count: Int, _ footer: TableFooter, _ disk: inout DiskRequests) {
        let end = footer.tableOffset(size: size)
        summaryBytes = min(count, end - footer.end)
        read(.summary, offset: end - summaryBytes, count: summaryBytes, &disk)
    }

    private mutating func takeSummary(_ bytes: Slab, _ disk: inout DiskRequests) -> Content? {
        guard let footer else { return nil }
        let end = footer.tableOffset(size: size)
        // The replica soon reads the entries above its checkpoint. So check their table while a scan can replace it.
        if let summary = SegmentSummary(endOf: bytes.bytes, footer: footer),
            summary.rows.allSatisfy({ !$0.isEntry || $0.lastOfStretch <= checkpoints[$0.shard] ?? $0.lastOfStretch })
        {
            return .summary(summary, footer)
        }
        if let count = SegmentSummary.size(endOf: bytes.bytes), count > summaryBytes, count <= end - footer.end {
            readSummary(count, footer, &disk)
        } else {
            read(.tableBody, offset: end, count: footer.recordCount * RecordHeader.size, &disk)
        }
        return nil
    }

    private mutating func takeTable(_ bytes: Slab, _ disk: inout DiskRequests) -> Content? {
        guard let footer, bytes.checksum == footer.tableChecksum,
            bytes.count == footer.recordCount * RecordHeader.size, let records = SegmentTable.records(in: bytes.bytes)
        else {
            scanInstead(&disk)
            return nil
        }
        return .table(records, footer)
    }

    private mutating func scanInstead(_ disk: inout DiskRequests) {
        isTableDamaged = true
        RareEvent.tableRebuilt.happened()
        if limit == nil, let following {
            read(.nextBatch, of: following, offset: FileHeader.bytes, count: FileFormat.alignment, &disk)
        } else {
            readWindow(&disk)
        }
    }

    private mutating func takeNextBatch(_ bytes: Slab, _ disk: inout DiskRequests) {
        if let following,
            let header = WriteBatchHeader(
                bytes.bytes, at: LogAddress(segment: following, offset: FileHeader.bytes),
                segmentBytes: Int(Int32.max), owner: owner),
            header.synced.segment == number, header.synced.offset <= size
        {
            limit = header.synced.offset
        }
        readWindow(&disk)
    }

    // MARK: - The batches

    private mutating func readWindow(_ disk: inout DiskRequests) {
        read(.scanning, offset: windowStart, count: max(0, min(SegmentScan.window, size - windowStart)), &disk)
    }

    private mutating func takeWindow(_ bytes: Slab, _ disk: inout DiskRequests) -> Content? {
        if let next = scan.feed(bytes.bytes, at: windowStart) {
            windowStart = next
            readWindow(&disk)
            return nil
        }
        regions = resolve().regions
        return readRegion(&disk)
    }

    /// Reads a window block by block. A block that the device cannot read becomes ones, because zeros would look like a
    /// torn write. The first call comes after the read of the whole window has failed.
    private mutating func takeBlock(_ block: Slab?, _ disk: inout DiskRequests) -> Content? {
        if isPatching {
            let bytes = block.map { Array($0.bytes) } ?? []
            patchwork += bytes
            patchwork += repeatElement(block == nil ? 0xFF : 0, count: FileFormat.alignment - bytes.count)
        }
        isPatching = patchwork.count < min(SegmentScan.window, size - windowStart)
        if isPatching {
            read(.scanning, offset: windowStart + patchwork.count, count: FileFormat.alignment, &disk)
            return nil
        }
        let window = Slab(patchwork)
        patchwork = []
        return takeWindow(window, &disk)
    }

    private mutating func readRegion(_ disk: inout DiskRequests) -> Content? {
        guard let region = regions.first else { return .batches(resolve(), highestGeneration: scan.highestGeneration) }
        read(.salvaging, offset: region.offset, count: region.count, &disk)
        return nil
    }

    private func resolve() -> Resolution {
        // A footer names the end itself, and a file without header and batches `isErased`.
        let judgesTail = isTailZeroed && isNewest && sealedAt == nil && !(isHeaderDamaged && scan.batches.isEmpty)
        let resolution = scan.resolve(lastBatch: lastBatch, isSealed: !isNewest, limit: limit, judgesTail: judgesTail)
        guard isNewest, let sealedAt, resolution.end < sealedAt else { return resolution }
        // All batches were durable when the footer was written, so this is no torn tail.
        return scan.resolve(lastBatch: lastBatch, isSealed: true, limit: sealedAt)
    }
}
