import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// Reads a data directory, one disk operation at a time, and rebuilds the log of every shard.
///
/// ```
/// list of files ──▶ identity ──▶ headers of spare and checkpoints ──▶ segments, oldest first (SegmentReader)
///               ──▶ memberships that are not in memory yet ──▶ temporary files are removed ──▶ `events`
/// ```
/// It changes nothing until it has read every header, because a file may be of a version that it does not know.
final class LogReplay {
    private enum Step {
        case listing
        case identity
        case spareHeader
        case checkpointHeader
        case segment
        case memberships
        case cleaning
    }

    /// The events for the owner: first the damage, then the shards. The log sends them once it takes appends. `nil`
    /// until everything is read.
    private(set) var events: [LogEvent]?
    private(set) var shards: [ShardReplay]
    private(set) var segments: SegmentCatalog
    /// The newest segment. Its number is 0 if the directory never had a log.
    private(set) var active = ActiveSegment()
    private(set) var ending = LogEnding.open
    /// The header of the spare segment, if that file is there and has its full size.
    private(set) var spare: FileHeader?
    private var spareSize: Int?
    /// The number of the last batch, and the highest generation that any file names.
    private(set) var lastBatch: UInt64 = 0
    private(set) var highestGeneration: UInt64 = 0
    /// The version in `identity`.
    private(set) var requiredVersion = ClusterVersion.first
    /// See `FileHeader.isTailZeroed`.
    private(set) var isTailZeroed = false
    /// The part of the newest segment behind the end of the log that is not all zeros; `nil` = there is none.
    private(set) var tornTail: Range<Int>?
    /// Whether `identity` has given the highest generation.
    private var isGenerationKnown = false

    private let owner: NodeIdentity
    private let shardPositions: ShardPositions
    private var step = Step.listing
    /// The files that log replay still has to read, in order. The first of them is being read now.
    private var checkpointFiles: [(shard: ShardID, index: LogIndex, size: UInt64)] = []
    private var segmentFiles: [(number: UInt64, size: Int)] = []
    private var temporaryFiles: [FileName] = []
    private var reader: SegmentReader?
    private var memberships: [(shardPosition: Int, found: FoundMembership)] = []
    private var damages: [LogEvent] = []
    private lazy var newestCheckpoints = Dictionary(
        uniqueKeysWithValues: shards.map { ($0.shard, $0.checkpoints.infos.first?.index ?? .zero) })

    init(
        owner: NodeIdentity, shards: [ShardID], shardPositions: ShardPositions, segments: SegmentCatalog,
        _ disk: inout DiskRequests
    ) {
        self.owner = owner
        self.shardPositions = shardPositions
        self.shards = shards.map { ShardReplay($0, cluster: owner.cluster) }
        self.segments = segments
        disk.emit(.list, .read, .recovery)
    }

    /// Handles the result of the last disk operation. Then starts the next operation, or sets `events` if everything is
    /// read.
    func take(_ result: DiskCompletion.Result, _ disk: inout DiskRequests) throws(RecoveryError) {
        var bytes: Slab? = if case .bytes(let slab) = result { slab } else { .empty }
        if case .failed(let error) = result {
            // Treat a sector that the device cannot read like any other damage.
            guard error.code == DiskError.unreadableCode, step != .listing else {
                throw .disk(error, doing: "opening the log (\(reader.map { "\($0.step)" } ?? "\(step)"))")
            }
            bytes = nil
        }
        switch step {
        case .listing: if case .names(let files) = result { try takeList(files, &disk) }
        case .identity: try takeIdentity(bytes ?? .empty, &disk)
        case .spareHeader: try takeSpare(bytes ?? .empty, &disk)
        case .checkpointHeader: try takeCheckpoint(bytes ?? .empty, &disk)
        case .segment: if let content = try reader?.take(bytes, &disk) { takeSegment(content, &disk) }
        case .cleaning: finish()
        case .memberships:
            let (shardPosition, found) = memberships.removeFirst()
            let isIntact =
                bytes?.count == Int(found.header.payloadLength) && bytes?.checksum == found.header.payloadChecksum
            shards[shardPosition].take(found, isIntact ? bytes : nil)
            readMembership(&disk)
        }
    }

    private func read(_ step: Step, _ file: FileName, offset: Int = 0, count: Int, _ disk: inout DiskRequests) {
        self.step = step
        disk.emit(.read(file, offset: UInt64(offset), count: count), .read, .recovery)
    }

    private func takeList(_ files: [FileEntry], _ disk: inout DiskRequests) throws(RecoveryError) {
        for file in files {
            switch file.name {
            case .segment(let number): segmentFiles.append((number, Int(file.size)))
            case .checkpoint(let shard, let index):
                if shardPositions[shard] != nil { checkpointFiles.append((shard, index, file.size)) }
            case .spareSegment: spareSize = Int(file.size)
            case .checkpointTemporary, .snapshotIncoming, .identityTemporary: temporaryFiles.append(file.name)
            case .run(let name): try RecoveryError.check(name.version, of: file.name)
            case .identity, .map, .mapTemporary, .epoch, .runTemporary: break
            }
        }
        segmentFiles.sort { $0.number < $1.number }
        // Sort by shard, and within a shard the newest first.
        checkpointFiles.sort { ($0.shard, $1.index) < ($1.shard, $0.index) }
        if files.contains(where: { $0.name == .identity }) {
            read(.identity, .identity, count: 2 * FileHeader.bytes, &disk)
        } else {
            readSpare(&disk)
        }
    }

    private func takeIdentity(_ bytes: Slab, _ disk: inout DiskRequests) throws(RecoveryError) {
        if let header = FileHeader(identityFile: bytes.bytes) {
            try owner.check(header, of: .identity)
            if header.number > 0, segmentFiles.isEmpty { throw .segmentsMissing(owner.replica.incarnation) }
            highestGeneration = header.number
            isGenerationKnown = true
            requiredVersion = header.version
            isTailZeroed = header.isTailZeroed
        }
        readSpare(&disk)
    }

    private func readSpare(_ disk: inout DiskRequests) {
        guard spareSize != nil else { return readCheckpoint(&disk) }
        read(.spareHeader, .spareSegment, count: FileHeader.bytes, &disk)
    }

    private func takeSpare(_ bytes: Slab, _ disk: inout DiskRequests) throws(RecoveryError) {
        let header = FileHeader(bytes.bytes, magic: FileFormat.segmentMagic)
        try RecoveryError.check(header?.version, of: .spareSegment)
        if let header, header.owner == owner, header.size <= spareSize ?? 0 { spare = header }
        readCheckpoint(&disk)
    }

    // MARK: - Checkpoints

    private func readCheckpoint(_ disk: inout DiskRequests) {
        guard let (shard, index, _) = checkpointFiles.first else { return readSegment(&disk) }
        read(.checkpointHeader, .checkpoint(shard, index), count: CheckpointHeader.bytes, &disk)
    }

    private func takeCheckpoint(_ bytes: Slab, _ disk: inout DiskRequests) throws(RecoveryError) {
        let (shard, index, size) = checkpointFiles.removeFirst()
        try RecoveryError.check(CheckpointHeader.version(in: bytes.bytes), of: .checkpoint(shard, index))
        if let header = CheckpointHeader(bytes.bytes, cluster: owner.cluster, shard: shard, index: index),
            header.sections.allSatisfy({ $0.offset + $0.length <= size }), let shardPosition = shardPositions[shard]
        {
            shards[shardPosition].checkpoints.found(header.info)
        } else {
            damages.append(.checkpointDamaged(shard, index))
        }
        readCheckpoint(&disk)
    }

    // MARK: - Segments

    private func readSegment(_ disk: inout DiskRequests) {
        guard let (number, size) = segmentFiles.first else { return readMemberships(&disk) }
        step = .segment
        reader = SegmentReader(
            number, fileSize: size, usualSize: segments.options.segmentBytes,
            following: segmentFiles.dropFirst().first?.number, lastBatch: lastBatch,
            owner: owner, checkpoints: newestCheckpoints, isTailZeroed: isTailZeroed, &disk)
    }

    private func takeSegment(_ content: SegmentReader.Content, _ disk: inout DiskRequests) {
        guard let reader else { return }
        let number = reader.number
        self.reader = nil
        segmentFiles.removeFirst()
        // Segments expire only after a later one has a batch. So no log begins with an empty segment but the first.
        let isEmpty =
            if case .batches(let resolution, _) = content { resolution.end == FileHeader.bytes } else { false }
        if let before = segments.infos.last?.number ?? (isEmpty ? 0 : nil), before + 1 != number {
            replay(.damage(offset: 0, shards: .all, hardShards: .all), segment: number)
        }
        let keepsTable = if case .summary = content { false } else { true }
        segments.open(number, size: reader.size, keepsTable: keepsTable)
        segments.note(fileSize: reader.fileSize, of: number)
        if reader.isTableDamaged {
            damages.append(
                .damaged(
                    shards.first?.shard ?? .directory, from: LogIndex(1), through: .zero, file: .segment(number),
                    offset: reader.size - TableFooter.size))
        }
        switch content {
        case .summary(let summary, let footer):
            for row in summary.rows {
                guard let shardPosition = shardPositions[row.shard] else { continue }
                segments.add(row, shardPosition: shardPosition, isReadable: !row.isUnreadable, last: row.lastOfStretch)
                shards[shardPosition].take(stretch: row, segment: number)
            }
            seal(footer)
        case .table(let records, let footer):
            for record in records {
                replay(.record(ScannedRecord(header: record, isIntact: !record.isUnreadable)), segment: number)
            }
            seal(footer)
        case .batches(let resolution, let generation):
            if reader.isNewest {
                active = ActiveSegment(number: number, size: reader.size, resolution, shards: shards.map(\.shard))
                active.version = reader.version
                ending = LogEnding(reader, resolution, spare: spare)
                if ending == .open, reader.zerosFrom > resolution.end {
                    tornTail = resolution.end..<reader.zerosFrom
                    damages.append(.tailCut(.segment(number), resolution.end..<reader.zerosFrom))
                }
            }
            for item in resolution.items { replay(item, segment: number) }
            // The next segment may name the end of a short or erased one, although its first batch, with the fences,
            // is torn.
            let lacksEnd = reader.fileSize < reader.size || reader.isErased(resolution)
            let isEndLost = if case .lost = ending { true } else { !reader.isNewest && lacksEnd }
            if isEndLost {
                replay(.damage(offset: resolution.end, shards: .all, hardShards: .all), segment: number)
            }
            if !reader.isNewest { segments.seal(nil) }
            lastBatch = resolution.lastBatch
            // In a payment that was not written completely, a client may have forged a batch header of any generation.
            if !isGenerationKnown { highestGeneration = max(highestGeneration, generation) }
        }
        readSegment(&disk)
    }

    private func seal(_ footer: TableFooter) {
        segments.seal(footer)
        lastBatch = footer.lastBatch
        highestGeneration = max(highestGeneration, footer.lastBatch >> 40)
    }

    private func replay(_ item: LogItem, segment: UInt64) {
        switch item {
        case .record(let record):
            guard let shardPosition = shardPositions[record.header.shard] else { return }
            segments.add(record.header, shardPosition: shardPosition, isReadable: record.isIntact)
            shards[shardPosition].take(record, segment: segment)
        case .damage(let offset, let damaged, let hardDamaged):
            for shardPosition in shards.indices where damaged.contains(shards[shardPosition].shard) {
                shards[shardPosition].lost(
                    at: LogAddress(segment: segment, offset: offset),
                    withHardState: hardDamaged.contains(shards[shardPosition].shard))
            }
        }
    }

    // MARK: - Memberships and the result

    private func readMemberships(_ disk: inout DiskRequests) {
        for shardPosition in shards.indices {
            memberships += shards[shardPosition].takeMemberships().map { (shardPosition, $0) }
        }
        readMembership(&disk)
    }

    private func readMembership(_ disk: inout DiskRequests) {
        guard let (_, found) = memberships.first else { return removeTemporaryFiles(&disk) }
        read(
            .memberships, .segment(found.segment), offset: Int(found.header.payloadOffset),
            count: Int(found.header.payloadLength), &disk)
    }

    private func removeTemporaryFiles(_ disk: inout DiskRequests) {
        guard !temporaryFiles.isEmpty else { return finish() }
        step = .cleaning
        for file in temporaryFiles { disk.emit(.remove(file), .read, .ignore) }
        // Other lanes may use these names only afterwards. The operations of a lane complete in order.
        disk.emit(.close(.identity), .read, .recovery)
    }

    private func finish() {
        for shardPosition in shards.indices { shards[shardPosition].finishReplay() }
        let recovered = shards.map(\.recovered)
        events = damages + zip(shards, recovered).flatMap { $0.damages($1.holes) }
        events?.append(.recovered(recovered))
    }
}
