import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// Reads the entries, tables, checkpoints and sorted runs of a node again and again. So damage is found, and repaired,
/// while other nodes still have a copy.
///
/// A *pass* reads the files that exist at its beginning. It is paced to take `period`, or less if the files are small.
package final class Scrubber {
    private static let readBytes = 1 << 20
    /// The scrubber reads at least this often.
    private static let longestPause = MonotonicTime.Span.seconds(10)

    /// What the next read of a file checks.
    private enum Part {
        case table(of: UInt64, Range<Int>)
        /// Entries of a segment, in the order of their offsets. After an unreadable sector, each is read alone.
        case entries(of: UInt64, ArraySlice<(shard: ShardID, ref: EntryRef)>, areSingle: Bool)
        case header(CheckpointInfo)
        /// Sections of a checkpoint. `checksum` covers the `done` bytes that were read of the first section.
        case sections(CheckpointInfo, ArraySlice<CheckpointHeader.Section>, done: Int, checksum: UInt32)
        case blocks(SortedRun, Range<Int>)
    }

    package private(set) var progress = NodeStatus.Scrub()
    /// When the last complete pass ended. Before that, when the node started.
    package private(set) var finishedAt: MonotonicTime
    /// Whether an operator waits for this pass, so that it makes no pauses.
    package private(set) var isHurried = false
    private let runs: SortedRunStore
    private let period: MonotonicTime.Span
    /// The files that are left in this pass. `part` belongs to the first one.
    private var files: ArraySlice<(name: FileName, bytes: Int)> = []
    private var part: Part?
    private var read: (range: Range<Int>, result: DiskCompletion.Result?)?
    private var due: MonotonicTime

    package init(_ runs: SortedRunStore, period: MonotonicTime.Span, now: MonotonicTime) {
        self.runs = runs
        self.period = period
        finishedAt = now
        due = now + min(period, Self.longestPause)
    }

    /// Begins a new pass without pauses, and returns its number.
    package func hurry() -> Int {
        isHurried = true
        due = MonotonicTime(0)
        files = []
        part = nil
        return progress.begun + 1
    }

    /// Whether `step` has something to do.
    package func isDue(_ now: MonotonicTime) -> Bool { read.map { $0.result != nil } ?? (now >= due) }

    /// Checks what was read, or begins the next read.
    package func step(
        _ log: inout NodeLog, now: MonotonicTime, random: inout SeededRandom, ops: inout [DiskOperation],
        events: inout [LogEvent]
    ) {
        defer { log.disk.drain(to: &ops) }
        if case (let range, let result?)? = read {
            read = nil
            // Another error than an unreadable sector or a missing file may pass, such as a lack of descriptors.
            if case .failed(let error) = result, ![DiskError.unreadableCode, DiskError.noFileCode].contains(error.code)
            {
                return due = now + .seconds(1)
            }
            guard let checked = part else { return }
            let slab = if case .bytes(let slab) = result { slab } else { Slab.empty }
            part = withExtendedLifetime(slab) { check(checked, slab, at: range, &log, &events) }
            if part == nil { endFile(now) }
            return
        }
        if files.isEmpty { beginPass(log, &random) }
        while part == nil, let file = files.first?.name {
            part = firstPart(of: file, &log)
            // An open file can be read after its removal, and only a new descriptor reads past the page cache.
            if part == nil { endFile(now) } else { runs.disk.perform(.close(file)) }
        }
        guard let part, let file = files.first?.name else { return }
        let range = range(of: part)
        let share = min(1, Double(range.count) / Double(progress.totalBytes))
        let pause = MonotonicTime.Span(nanoseconds: UInt64(Double(period.nanoseconds) * share))
        read = (range, nil)
        due = isHurried ? now : now + min(pause, Self.longestPause)
        runs.disk.perform(.read(file, offset: UInt64(range.lowerBound), count: range.count)) { [unowned self] in
            read?.result = $0
        }
    }

    /// The order is random, so that restarts do not keep any file from being read. The log does not know the sizes of
    /// its checkpoints, so each counts as one read.
    private func beginPass(_ log: NodeLog, _ random: inout SeededRandom) {
        var all = log.segments.infos.map { (name: FileName.segment($0.number), bytes: $0.size) }
        all += log.logs.flatMap(\.checkpoints.infos).map { ($0.file, min(Self.readBytes, log.options.segmentBytes)) }
        all += runs.sets.flatMap(\.sound).map { (.run($0.name), Int($0.header?.bytes ?? 0)) }
        files = all.shuffled(using: &random)[...]
        progress.begun += 1
        progress.doneBytes = 0
        progress.totalBytes = all.reduce(0) { $0 + $1.bytes }
    }

    private func endFile(_ now: MonotonicTime) {
        progress.doneBytes += files.removeFirst().bytes
        guard files.isEmpty else { return }
        progress.finished = progress.begun
        finishedAt = now
        isHurried = false
        due = now + min(period, Self.longestPause)
    }

    /// `nil` = the file has nothing any more that the node needs.
    private func firstPart(of file: FileName, _ log: inout NodeLog) -> Part? {
        switch file {
        case .segment(let number):
            guard let info = log.segments.info(of: number), log.hasEntries(in: number) else { return nil }
            guard let footer = info.footer, number < log.syncedAddress.segment else {
                return log.segments.use(number).flatMap { entries(of: number, in: $0, log) }
            }
            return .table(of: number, footer.tableOffset(size: info.size)..<info.size - TableFooter.size)
        case .checkpoint(let shard, let index):
            return log.checkpoints(of: shard).first { $0.index == index }.map(Part.header)
        case .run(let name):
            let run = runs.set(name.kind, of: name.shard)?.sound.first { $0.name == name }
            return run.map { .blocks($0, 0..<($0.header?.blocks ?? 0)) }
        default: return nil
        }
    }

    /// The durable entries of a segment.
    private func entries(of segment: UInt64, in table: SegmentTable, _ log: NodeLog) -> Part? {
        let synced = log.syncedAddress
        let all = zip(log.shards, table.refs).flatMap { shard, refs in refs.map { (shard: shard, ref: $0) } }
            .filter { $0.ref.length > 0 && LogAddress(segment: segment, offset: $0.ref.end) <= synced }
        return all.isEmpty
            ? nil : .entries(of: segment, all.sorted { $0.ref.offset < $1.ref.offset }[...], areSingle: false)
    }

    private func range(of part: Part) -> Range<Int> {
        switch part {
        case .table(_, let range): return range
        case .entries(_, let entries, let areSingle):
            let first = entries[entries.startIndex].ref
            let near = entries.prefix { !areSingle && $0.ref.end <= Int(first.offset) + Self.readBytes }
            return Int(first.offset)..<(near.last?.ref ?? first).end
        case .header: return 0..<CheckpointHeader.bytes
        case .sections(_, let sections, let done, _):
            let section = sections[sections.startIndex]
            return (Int(section.offset) + done..<Int(section.offset + section.length)).prefix(Self.readBytes)
        case .blocks(_, let blocks):
            return (blocks.lowerBound * SortedRunBlocks.size..<blocks.upperBound * SortedRunBlocks.size).prefix(
                Self.readBytes)
        }
    }

    /// Reports damage to the log or the sorted runs, which repair it. Returns the next part of the file.
    private func check(
        _ part: Part, _ slab: Slab, at range: Range<Int>, _ log: inout NodeLog, _ events: inout [LogEvent]
    ) -> Part? {
        switch part {
        case .table(let segment, _):
            if let table = log.segments.table(of: segment, in: slab) { return entries(of: segment, in: table, log) }
            guard log.hasEntries(in: segment) else { return nil }
            progress.damaged += 1
            log.loseTable(of: segment, &events)
            return nil
        case .entries(let segment, var entries, let areSingle):
            guard log.segments.info(of: segment) != nil else { return nil }
            if slab.count < range.count, !areSingle { return .entries(of: segment, entries, areSingle: true) }
            var areAllIntact = true
            while let (shard, ref) = entries.first, ref.end <= range.upperBound {
                entries.removeFirst()
                let bytes = slab.bytes.dropFirst(Int(ref.offset) - range.lowerBound).prefix(Int(ref.length))
                guard crc32c(UnsafeRawBufferPointer(rebasing: bytes)) != ref.checksum else { continue }
                areAllIntact = false
                guard log.uses(ref, of: shard, in: segment) else { continue }
                progress.damaged += 1
                log.found(damaged: ref, of: shard, in: segment, &events)
            }
            return entries.isEmpty ? nil : .entries(of: segment, entries, areSingle: areSingle && areAllIntact)
        case .header(let info):
            let header = CheckpointHeader(slab.bytes, cluster: log.cluster, shard: info.shard, index: info.index)
            guard let header, !header.sections.isEmpty else { return discard(info, &log, &events) }
            return .sections(info, header.sections[...], done: 0, checksum: 0)
        case .sections(let info, let sections, let done, let before):
            let section = sections[sections.startIndex]
            let checksum = crc32c(slab.bytes, from: before)
            if done + range.count < section.length {
                return .sections(info, sections, done: done + range.count, checksum: checksum)
            }
            guard checksum == section.checksum else { return discard(info, &log, &events) }
            return sections.count > 1 ? .sections(info, sections.dropFirst(), done: 0, checksum: 0) : nil
        case .blocks(let run, let blocks):
            guard run.isSound, !run.isRetired else { return nil }
            let done = blocks.prefix(range.count / SortedRunBlocks.size)
            if run.format.areIntact(done, in: slab.bytes) {
                return done == blocks ? nil : .blocks(run, blocks.dropFirst(done.count))
            }
            progress.damaged += 1
            runs.disk.distrust(run, "a block from \(done.lowerBound) on is wrong or cannot be read")
            return nil
        }
    }

    /// Removes a damaged checkpoint. Otherwise the next start would count on it again.
    private func discard(_ info: CheckpointInfo, _ log: inout NodeLog, _ events: inout [LogEvent]) -> Part? {
        guard log.checkpoints(of: info.shard).contains(info) else { return nil }
        progress.damaged += 1
        log.logs[log.shardPosition(info.shard)].checkpoints.distrust(info.index, &log.disk, &events)
        log.disk.emit(.remove(info.file), .background, .ignore)
        return nil
    }
}

extension NodeLog {
    fileprivate func hasEntries(in segment: UInt64) -> Bool {
        logs.contains { $0.index.extents.contains { $0.segment == segment } }
    }

    /// Whether a read of the entry would still use this log record. A truncation or a repair may have replaced it.
    fileprivate mutating func uses(_ ref: EntryRef, of shard: ShardID, in segment: UInt64) -> Bool {
        let shardPosition = shardPosition(shard)
        guard logs[shardPosition].index.find(ref.index)?.segment == segment,
            ref.index <= logs[shardPosition].tail.start.index || term(of: shard, at: ref.index) == ref.term
        else { return false }
        return segments.use(segment).map {
            $0.find(shardPosition: shardPosition, index: ref.index)?.offset == ref.offset
        } ?? true
    }
}
