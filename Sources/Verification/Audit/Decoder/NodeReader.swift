import Glibc
import SuanpanClearingModel

/// Reads the data directory of one node and builds one `ReplicaLog` for each shard. When called again, it continues
/// where it stopped.
final class NodeReader: NumberedFiles {
    let node: NodeID
    let directory: String
    private let cluster: ClusterID
    private let findings: Findings
    private let buffer = ScratchBuffer(1 << 20)
    /// The files, if they are not in a directory of this machine.
    private let memory: (any DataFiles)?

    private(set) var replica: ReplicaID?
    /// One log for each shard. A shard without log records has an empty log.
    private(set) var logs: [ReplicaLog]
    private(set) var bytesRead = 0

    private var walk: SegmentWalk?
    private var generations: [UInt64: LogPosition] = [:]
    private var highestSynced = LogPosition(0)
    /// The damaged regions of the log. If only the payload of a log record is damaged, also the record.
    private var damage: [(text: String, record: WrittenRecord?)] = []
    /// The log was truncated while it was being read, so the data that was read is outdated.
    private(set) var isStale = false

    init(
        node: NodeID, directory: String, files memory: (any DataFiles)? = nil, cluster: ClusterID, shardCount: Int,
        findings: Findings
    ) {
        self.node = node
        self.memory = memory
        self.directory = directory
        self.cluster = cluster
        self.findings = findings
        logs = Array(repeating: ReplicaLog(), count: shardCount + 1)
    }

    func path(ofSegment number: UInt64) -> String { "\(directory)/\(Self.name(ofSegment: number))" }

    private func note(_ text: String) { findings.note("node \(node): \(text)") }

    /// A file of the directory; `nil` if it cannot be opened.
    func file(_ name: String) -> DataFile? {
        if let memory { return DataFile(name, in: memory) }
        return DataFile("\(directory)/\(name)")
    }

    func names() -> [String]? { memory.map { $0.names.sorted() } ?? DataFile.names(in: directory) }

    /// Opens a segment file; `nil` if it was deleted.
    func segment(_ number: UInt64) -> DataFile? { file(Self.name(ofSegment: number)) }

    static func name(ofSegment number: UInt64) -> String { "segment-\(number.zeroPadded(10)).log" }

    /// The numbers of all segments, ascending.
    var segments: [UInt64] {
        (names() ?? []).compactMap { name in
            guard name.hasPrefix("segment-"), name.hasSuffix(".log"),
                let number = UInt64(name.dropFirst(8).dropLast(4)), name == Self.name(ofSegment: number),
                number > 0, number < 1 << 32
            else { return nil }
            return number
        }.sorted()
    }

    // MARK: - Opening

    /// Finds out to which node the directory belongs. Returns `false` and adds a finding if it cannot be used.
    func open() -> Bool {
        guard names() != nil else {
            note("\(directory) cannot be read (\(String(cString: strerror(errno))))")
            return false
        }
        guard let found = owner() else {
            note("\(directory) contains no log")
            return false
        }
        let versions = [found, segments.last.flatMap(header(ofSegment:))].compactMap { $0?.version }
        if let error = versions.max()?.error(in: directory) {
            findings.unchecked("node \(node): \(error)")
            return false
        }
        guard found.cluster == cluster, found.replica.node == node else {
            note("\(directory) belongs to node \(found.replica.node) of cluster \(found.cluster); it is ignored")
            return false
        }
        replica = found.replica
        return true
    }

    /// The header that says whose directory this is.
    func owner() -> FileHeader? {
        var found = identity()
        if found == nil {
            note("\(directory)/identity is missing or damaged; its segments are used instead")
            for number in segments where found == nil { found = header(ofSegment: number) }
        }
        return found
    }

    private func identity() -> FileHeader? {
        file("identity")?.bytes(0, 2 * FileHeader.size)?.withUnsafeBytes { FileHeader(identity: $0) }
    }

    private func header(ofSegment number: UInt64) -> FileHeader? {
        segment(number)?.bytes(0, 64)?.withUnsafeBytes { FileHeader(segment: $0) }
    }

    /// The node's cluster map; `nil` if it is missing, damaged or of another cluster.
    func map() -> MapBytes? {
        guard let file = file("map"), let bytes = file.bytes(0, min(file.size, 1 << 20)) else { return nil }
        let map = bytes.withUnsafeBytes { MapBytes(file: $0) }
        if map == nil { note("\(file.path) is damaged: at its next start, the node gets the map from a peer") }
        return map?.cluster == cluster ? map : nil
    }

    /// Whether the node has no replica of a shard: it never had one, or it was removed. Its log then ends at its start,
    /// where it is no member. Older entries may still be in its segments, but nobody keeps or repairs them.
    func sleeps(in shard: Int) -> Bool {
        let log = logs[shard]
        return log.last == log.startIndex && log.voters(at: log.last)?.contains(replica) == false
    }

    // MARK: - Reading

    /// Whether the segment that was read last has expired. Its unread part may have replaced entries.
    var hasLostItsPlace: Bool { walk.map { !segments.contains($0.number) } ?? false }

    /// Reads everything that is new since the last call.
    func advance() {
        guard let replica, !isStale else { return }
        for _ in 0..<3 {
            let numbers = segments
            guard let newest = numbers.last else { return }
            let current = walk?.number ?? 0
            if let lastRead = walk, lastRead.number > newest { return cutBelow() }
            for (at, number) in numbers.enumerated() where number >= current {
                if findings.isCancelled() { return }
                if number != walk?.number {
                    if let before = walk, number != before.number + 1 {
                        note("segments \(before.number + 1) to \(number - 1) are missing in \(directory)")
                        noteLoss()
                    }
                    guard let file = segment(number) else { break }
                    check(header: number, replica)
                    walk = SegmentWalk(
                        file: file, number: number, cluster: cluster, replica: replica,
                        lastBatch: walk?.lastBatch ?? 0)
                }
                read(isActive: number == newest, next: at + 1 < numbers.count ? numbers[at + 1] : nil)
                if isStale { return }
            }
            // Meanwhile a live node may have started a new segment.
            guard let again = segments.last, again > newest else { return }
        }
    }

    /// Adds a note for each damaged region of the log, and says what the node has repaired since. Call this after all
    /// reading: a repair stands further on in the log.
    func noteDamage() {
        let hasAllEntries = damage.contains { $0.record == nil } && logs.allSatisfy(\.hasAllEntries)
        for (text, record) in damage {
            if let record {
                note(text + (hasGoodCopy(of: record) ? "; repaired since" : ""))
            } else {
                note(text + (hasAllEntries ? "; no entry is missing" : ""))
            }
        }
    }

    private func hasGoodCopy(of record: WrittenRecord) -> Bool {
        let shard = Int(record.shard.rawValue)
        return shard < logs.count && logs[shard].ref(record.index.rawValue)?.isReadable ?? false
    }

    private func cutBelow() {
        isStale = true
        note("its log was cut while it was being read; the earlier data is used")
    }

    private func check(header number: UInt64, _ replica: ReplicaID) {
        guard let header = header(ofSegment: number) else {
            return note("the header of \(path(ofSegment: number)) is damaged; its write batches are read anyway")
        }
        if header.cluster != cluster || header.replica != replica || header.number != number {
            note(
                "\(path(ofSegment: number)) says it is segment \(header.number) of replica "
                    + "\(header.replica), cluster \(header.cluster): a misplaced file")
        }
    }

    private func read(isActive: Bool, next: UInt64?) {
        guard var walk else { return }
        let start = walk.position
        let resumedAfter = walk.lastBatch
        var bounds = SegmentWalk.Bounds(
            limit: walk.file.size, synced: LogPosition(UInt64.max), generations: generations)
        let footer = footer(of: walk)
        if isActive {
            bounds.judgesTail = footer == nil && isTailZeroed && !isRunning
            sweep(walk, &bounds)
            // If a process started below the end of what was read, the node has restarted and has removed a part of it.
            let read = LogPosition(segment: walk.number, offset: walk.position)
            let generation = resumedAfter >> 40
            if start > FileHeader.size, bounds.generations.contains(where: { $0.key > generation && $0.value < read }) {
                return cutBelow()
            }
        } else if let footer {
            bounds.limit = footer.end
        } else if let next, let synced = firstSynced(of: next), synced.segment == walk.number {
            bounds.limit = synced.offset
        }
        var records: [WrittenRecord] = []
        let path = path(ofSegment: walk.number)
        bytesRead += walk.advance(bounds, buffer: buffer, records: &records, generations: &generations) {
            damage.append(("\(path), offset \($0): \($1)", $2))
        }
        var losses = walk.losses
        if !isActive { compare(footer, walk, after: resumedAfter, &records, &losses) }
        for (at, record) in records.enumerated() {
            if losses.contains(at) { noteLoss() }
            apply(record, walk)
        }
        // A sealed segment without a footer may have lost its end.
        if losses.contains(records.count) || (!isActive && footer == nil) { noteLoss() }
        self.walk = walk
    }

    /// Each start may change it, so it is read anew.
    private var isTailZeroed: Bool { identity()?.isTailZeroed ?? false }

    /// Whether a node has locked the directory. A reader may then see a part of a sector that is being written.
    private var isRunning: Bool {
        let lock = memory == nil ? Glibc.open("\(directory)/lock", O_RDONLY | O_CLOEXEC) : -1
        guard lock >= 0 else { return false }
        defer { close(lock) }
        return flock(lock, LOCK_SH | LOCK_NB) != 0
    }

    /// Records of any shard may be missing before the next one.
    private func noteLoss() { for shard in logs.indices { logs[shard].noteLoss() } }

    /// Reads all write batch headers of the active segment. Finds the highest synced address in them, and where each
    /// process started.
    private func sweep(_ walk: SegmentWalk, _ bounds: inout SegmentWalk.Bounds) {
        let window = FileWindow(walk.file, buffer)
        var headers: [WriteBatchHeader] = []
        var offset = FileHeader.size
        while offset < window.fileSize {
            // Not inside a write batch: clients choose many bytes of their payments, and some may look like a write
            // batch header.
            let header = walk.header(window, offset)
            if let header { headers.append(header) }
            offset += header?.length ?? WriteBatchHeader.alignment
        }
        for header in headers { bounds.generations[header.generation] = header.generationStart }
        for header in headers where !bounds.isVoid(header) { highestSynced = max(highestSynced, header.synced) }
        bounds.synced = highestSynced
    }

    private func footer(of walk: SegmentWalk) -> SegmentFooter? {
        let size = walk.file.size
        let footer = walk.file.bytes(size - SegmentFooter.size, SegmentFooter.size)?.withUnsafeBytes {
            SegmentFooter($0, cluster: cluster, number: walk.number)
        }
        return footer.flatMap { $0.end <= size && $0.records <= size / WrittenRecord.size ? $0 : nil }
    }

    private func firstSynced(of number: UInt64) -> LogPosition? {
        guard let file = segment(number), let replica else { return nil }
        let walk = SegmentWalk(file: file, number: number, cluster: cluster, replica: replica)
        return walk.header(FileWindow(file, buffer), FileHeader.size)?.synced
    }

    /// Compares the table of a sealed segment with its write batches. If the write batches are damaged, the log records
    /// come from the table.
    private func compare(
        _ footer: SegmentFooter?, _ walk: SegmentWalk, after batch: UInt64, _ records: inout [WrittenRecord],
        _ losses: inout Set<Int>
    ) {
        let length = (footer?.records ?? 0) * WrittenRecord.size
        guard let footer, let table = walk.file.bytes(walk.file.size - SegmentFooter.size - length, length),
            table.withUnsafeBytes({ $0.crc() }) == footer.tableCRC
        else { return note("the table of \(path(ofSegment: walk.number)) is damaged; its write batches were scanned") }
        guard walk.isDamaged else {
            if !footer.isIncomplete, footer.records != walk.recordCount || footer.tableCRC != walk.tableCRC {
                findings.problem(
                    "node \(node): the table of \(path(ofSegment: walk.number)) does not match its write batches "
                        + "(\(footer.records) records, write batches have \(walk.recordCount)): wipe the node")
            }
            return
        }
        guard !footer.isIncomplete else { return }
        losses = []
        records = table.withUnsafeBytes { table in
            (0..<footer.records).compactMap { slot in
                guard var record = WrittenRecord(table.slice(slot * WrittenRecord.size, WrittenRecord.size)),
                    record.batch > batch
                else { return nil }
                walk.verify(&record)
                return record
            }
        }
    }

    private func apply(_ record: WrittenRecord, _ walk: SegmentWalk) {
        let shard = Int(record.shard.rawValue)
        guard shard < logs.count else { return }
        var membership: Voters?
        if record.hasVoters, record.isGood {
            membership = walk.file.bytes(record.offset, record.length)?.withUnsafeBytes { Voters($0) }
        }
        if !logs[shard].apply(record, segment: walk.number, membership: membership) {
            findings.problem(
                "node \(node): \(path(ofSegment: walk.number)): a record of shard \(shard), kind \(record.kind), index "
                    + "\(record.index) contradicts the log before it")
        }
    }

    // MARK: - Checkpoints

    /// All checkpoints with a valid header. A live node may delete one while this runs.
    func checkpoints(noting: Bool) -> [CheckpointFile] {
        (names() ?? []).compactMap { name in
            name.hasPrefix("checkpoint-") && name.hasSuffix(".state") ? checkpoint(name, noting: noting) : nil
        }
    }

    func checkpoint(_ name: String, noting: Bool = false) -> CheckpointFile? {
        guard let file = file(name) else { return nil }
        let found = file.bytes(0, 4_096)?.withUnsafeBytes { CheckpointFile($0, of: node, file.path, cluster) }
        if found == nil, noting { note("the header of \(file.path) is damaged") }
        return found
    }
}
