import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger

/// The checkpoints of one shard: those on disk, the one that is being written, and the one that is being read.
///
/// ```
/// temporary file: header, sections ──▶ sync ──▶ rename ──▶ sync of the directory ──▶ .checkpointDurable
/// ```
struct ShardCheckpoints {
    /// A checkpoint that is being written.
    private struct Write {
        var info: CheckpointInfo
        /// The file that contains the checkpoint until the checkpoint is complete.
        var file: FileName
        var failure: DiskError?
    }

    let shard: ShardID
    private let cluster: ClusterID
    /// The known checkpoints, newest first. Each of them had an undamaged header at the start, or was written later.
    private(set) var infos: [CheckpointInfo] = []
    /// Beside the two newest checkpoints, the last one before each of these entries stays.
    var keptBefore: [LogIndex] = []
    private var write: Write?
    private var reader: CheckpointReader?
    /// Whether a checkpoint is being read for a peer. During this time no checkpoint file may be removed.
    private var isOpen = false

    init(_ shard: ShardID, cluster: ClusterID) {
        self.shard = shard
        self.cluster = cluster
    }

    /// Adds a checkpoint that log replay found. It must be older than all checkpoints that were added before.
    mutating func found(_ info: CheckpointInfo) { infos.append(info) }

    func last(before entry: LogIndex) -> CheckpointInfo? { infos.first { $0.index < entry } }

    /// Removes nothing while a checkpoint is being read.
    private mutating func removeUnneeded(_ disk: inout DiskRequests) {
        guard reader == nil, !isOpen else { return }
        let needed = infos.prefix(2) + keptBefore.compactMap(last(before:))
        let dropped = infos.filter { !needed.contains($0) }
        infos.removeAll { dropped.contains($0) }
        for info in dropped { disk.emit(.remove(info.file), .background, .ignore) }
    }

    mutating func removeAll(_ disk: inout DiskRequests) {
        precondition(reader == nil && !isOpen && write == nil, "a checkpoint of shard \(shard) is in use")
        for info in infos { disk.emit(.remove(info.file), .background, .ignore) }
        infos = []
        keptBefore = []
    }

    // MARK: - Writing

    private mutating func begin(_ header: CheckpointHeader, in file: FileName, _ disk: inout DiskRequests) {
        precondition(write == nil, "two checkpoints of shard \(shard) at a time")
        precondition(infos.allSatisfy { $0.index < header.info.index }, "checkpoint below the newest one")
        write = Write(info: header.info, file: file)
        disk.emit(.write(file, offset: 0, [header.encoded(cluster: cluster)]), .background, .checkpointStep(shard))
    }

    private func info(at head: SnapshotHead, isSnapshot: Bool) -> CheckpointInfo {
        CheckpointInfo(
            shard: shard, index: head.index, term: head.term, membership: head.membership, isSnapshot: isSnapshot,
            chain: head.chain)
    }

    mutating func write(_ content: CheckpointContent, at head: SnapshotHead, _ disk: inout DiskRequests) {
        let info = info(at: head, isSnapshot: false)
        let file = FileName.checkpointTemporary(shard)
        let header = CheckpointHeader(info: info, content: content.sections, version: content.version)
        disk.emit(.open(file, create: true), .background, .checkpointStep(shard))
        begin(header, in: file, &disk)
        for (section, slabs) in zip(header.sections, content.sections) where section.length > 0 {
            var offset = section.offset
            for start in stride(from: 0, to: slabs.count, by: FileFormat.maximumBatchPayloads) {
                let some = Array(slabs[start...].prefix(FileFormat.maximumBatchPayloads))
                disk.emit(.write(file, offset: offset, some), .background, .checkpointStep(shard))
                offset = some.reduce(offset) { $0 + UInt64($1.count) }
            }
        }
        disk.emit(.sync(file), .background, .checkpointWritten(shard))
    }

    /// Turns a completely received snapshot into a checkpoint.
    mutating func complete(
        _ snapshot: IncomingSnapshot, at head: SnapshotHead, version: ClusterVersion, _ disk: inout DiskRequests
    ) {
        let info = info(at: head, isSnapshot: true)
        begin(CheckpointHeader(info: info, sections: snapshot.sections, version: version), in: snapshot.file, &disk)
        disk.emit(.sync(snapshot.file), .background, .checkpointWritten(shard))
    }

    /// Handles a finished step of the write, and keeps the first error.
    mutating func stepped(_ result: DiskCompletion.Result) {
        guard case .failed(let error) = result, write?.failure == nil else { return }
        write?.failure = error
    }

    mutating func written(_ result: DiskCompletion.Result, _ disk: inout DiskRequests, _ events: inout [LogEvent]) {
        stepped(result)
        guard let write else { return }
        if let failure = write.failure {
            self.write = nil
            disk.emit(.remove(write.file), .background, .ignore)
            return events.append(.checkpointFailed(shard, write.info.index, failure))
        }
        disk.emit(.close(write.file), .background, .ignore)
        disk.emit(.rename(from: write.file, to: write.info.file), .background, .checkpointStep(shard))
        disk.emit(.syncDirectory, .background, .checkpointNamed(shard))
    }

    /// - Returns: the error, if the new name may not be durable. In this case nothing may rely on the checkpoint.
    mutating func named(
        _ result: DiskCompletion.Result, _ disk: inout DiskRequests, _ events: inout [LogEvent]
    ) -> DiskError? {
        stepped(result)
        guard let write else { return nil }
        self.write = nil
        if let failure = write.failure { return failure }
        infos.insert(write.info, at: 0)
        removeUnneeded(&disk)
        events.append(.checkpointDurable(shard, write.info.index))
        return nil
    }

    // MARK: - Reading

    /// Starts to read the newest checkpoint, or the one at `index`. If that is damaged, the newest one follows.
    mutating func read(
        at index: LogIndex? = nil, isOutline: Bool, _ disk: inout DiskRequests, _ events: inout [LogEvent]
    ) {
        precondition(reader == nil && !(isOutline && isOpen), "two readers of shard \(shard) at a time")
        guard let info = infos.first(where: { $0.index == index }) else {
            return readNewest(isOutline: isOutline, &disk, &events)
        }
        reader = CheckpointReader(info, isOutline: isOutline, &disk)
    }

    private mutating func readNewest(isOutline: Bool, _ disk: inout DiskRequests, _ events: inout [LogEvent]) {
        if let info = infos.first {
            reader = CheckpointReader(info, isOutline: isOutline, &disk)
        } else {
            reader = nil
            events.append(isOutline ? .checkpointOpened(shard, nil) : .checkpointLoaded(shard, nil))
        }
    }

    mutating func wasRead(_ result: DiskCompletion.Result, _ disk: inout DiskRequests, _ events: inout [LogEvent]) {
        guard let info = reader?.info, let outcome = reader?.take(result, cluster: cluster, &disk) else { return }
        switch outcome {
        case .reading: break
        case .damaged:
            let isOutline = reader?.isOutline ?? false
            events.append(.checkpointDamaged(shard, info.index))
            infos.removeAll { $0 == info }
            disk.emit(.close(info.file), .read, .ignore)
            readNewest(isOutline: isOutline, &disk, &events)
            if reader != nil { RareEvent.olderCheckpointUsed.happened() }
        case .loaded(let checkpoint):
            reader = nil
            events.append(.checkpointLoaded(shard, checkpoint))
        case .opened(let checkpoint):
            reader = nil
            isOpen = true
            events.append(.checkpointOpened(shard, checkpoint))
        }
    }

    func readPiece(
        _ section: CheckpointSection, offset: UInt64, count: Int, token: UInt64, _ disk: inout DiskRequests
    ) {
        precondition(isOpen && offset + UInt64(count) <= section.length)
        disk.emit(
            .read(.checkpoint(shard, section.index), offset: section.offset + offset, count: count), .read,
            .checkpointPiece(token: token, count: count))
    }

    mutating func close(_ disk: inout DiskRequests) {
        guard isOpen else { return }
        isOpen = false
        for info in infos { disk.emit(.close(info.file), .read, .ignore) }
        removeUnneeded(&disk)
    }

    mutating func distrust(_ index: LogIndex, _ disk: inout DiskRequests, _ events: inout [LogEvent]) {
        infos.removeAll { $0.index == index }
        // A later checkpoint may get the same file name. Close the old file, so that nobody continues to read it.
        disk.emit(.close(.checkpoint(shard, index)), .read, .ignore)
        events.append(.checkpointDamaged(shard, index))
    }
}
