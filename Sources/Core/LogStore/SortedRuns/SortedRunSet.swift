import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger

/// The sorted runs of one shard and one kind. It decides which of them count, and which to write, merge and remove.
///
/// Runs are aligned, so two of them either lie apart, or one contains the other.
package final class SortedRunSet {
    /// The values of the ledger that decide which sorted runs are needed.
    private struct Position: Equatable {
        /// Runs that end here or earlier have expired. Those that end at `firstFiltered` or earlier need no filter.
        var firstKept = Ordinal.zero
        var firstFiltered = Ordinal.zero
        /// The end of the last full memtable.
        var end = Ordinal.zero
        /// The end of the last memtable whose records are durable in this replica's log.
        var logged = Ordinal.zero
    }

    /// The ordinals for which look-ups use one run.
    struct Span {
        var from: UInt64
        var to: UInt64
        /// A position in `searched`; −1 = this replica has no run there.
        var run: Int
        var filter: SortedRunFilter.Reader?
        var isEmpty: Bool
    }

    let shard: ShardID
    let kind: SortedRunKind
    let disk: SortedRunDisk
    private let options: SortedRunStore.Options
    private let runRecords: Int
    /// All runs, also those beyond the ledger: they count when the replay has reached their end.
    private(set) var runs: [SortedRun] = []
    private var position = Position()
    private var isChanged = true { didSet { if isChanged { disk.hasChangedSet = true } } }
    /// The sorted runs that are sound and belong to the ledger's history, and the kept ordinals that they do not cover.
    /// Both ascend.
    private(set) var sound: [SortedRun] = []
    private var gaps: [Range<Ordinal>] = []
    /// The sorted runs of the ledger's history that are not sound. Their intact blocks are used in the gaps.
    private var damaged: [SortedRun] = []
    /// These spans cover the kept ordinals up to `end`, the newest first.
    private(set) var spans: [Span] = []
    private(set) var searched: [SortedRun] = []
    /// For each level, the run that is being written, its size, and when the next may begin after a failure.
    private var builds: [(build: SortedRunBuild?, bytes: UInt64, after: MonotonicTime)]
    /// Groups of runs that can be merged, by the level of the result.
    private var groups: [[[SortedRun]]]
    private var unwritten: [(memtable: Memtable, name: SortedRunName)] = []
    /// Whether a filter may have pieces that are not loaded.
    var lacksFilters = false

    init(_ shard: ShardID, _ kind: SortedRunKind, runRecords: Int, options: SortedRunStore.Options, disk: SortedRunDisk)
    {
        self.shard = shard
        self.kind = kind
        self.runRecords = runRecords
        self.options = options
        self.disk = disk
        groups = Array(repeating: [], count: options.levels)
        builds = Array(repeating: (nil, 0, MonotonicTime(0)), count: options.levels)
    }

    var end: Ordinal { position.end }
    /// Whether a run is being written.
    @PrivateStorage package private(set) var isBuilding = false
    /// The most runs of one level that wait to be merged, or `memtableBacklog` if that is more.
    @PrivateStorage package private(set) var backlog = 0
    /// The weight of the memtables that wait to be written.
    package var memtableBacklog: Int { unwritten.count * options.memtableWeight }
    package var count: Int { sound.count }
    package var diskBytes: UInt64 { runs.reduce(0) { $0 + ($1.header?.bytes ?? 0) } }
    package var filterBytes: Int { runs.reduce(0) { $0 + ($1.filter?.byteCount ?? 0) } }
    package var soundNames: [SortedRunName] { sound.map(\.name) }
    /// Whether a run waits for the end of its first repair.
    package var hasUntriedRuns: Bool { runs.contains { !$0.isSound && $0.name.to <= end && $0.repairAfter == .zero } }
    /// The runs of which a peer can get blocks.
    package var offeredNames: [SortedRunName] { runs.filter { $0.header != nil && $0.name.to <= end }.map(\.name) }

    /// Every memtable below this ordinal is in a durable run, or has expired.
    package var durableEnd: Ordinal { unwritten.first?.name.from ?? end }

    /// Number of kept ordinals below the border that no sound run covers.
    package func missing(below border: Ordinal) -> UInt64 {
        gaps.reduce(0) { $0 + min($1.upperBound, border).rawValue - min($1.lowerBound, border).rawValue }
    }

    /// The kept ordinals below the border that no sound run covers, ascending.
    package func gaps(below border: Ordinal) -> [Range<Ordinal>] {
        gaps.map { $0.clamped(to: .zero..<border) }.filter { !$0.isEmpty }
    }

    /// The level of a run; `nil` if no level has such a run.
    private func level(of name: SortedRunName) -> Int? {
        (0..<options.levels).first { name.span == span(ofLevel: $0) && name.from.rawValue % UInt64(name.span) == 0 }
    }

    private func span(ofLevel level: Int) -> Int { (0..<level).reduce(runRecords) { span, _ in span * options.fanIn } }

    /// Adds a run, in place of one with the same name.
    func add(_ run: SortedRun) {
        guard level(of: run.name) != nil else { return }
        for old in runs where old.name == run.name { old.isRetired = true }
        runs = runs.filter { !$0.isRetired } + [run]
        isChanged = true
    }

    /// Notes the runs of a peer that would fill a gap. They are repaired like runs of which every block is damaged.
    package func adopt(_ names: [SortedRunName]) {
        let known = Set(runs.map(\.name))
        for name in names where name.shard == shard && name.kind == kind && name.to <= end && !known.contains(name) {
            if gaps.contains(where: { $0.overlaps(name.ordinals) }) { add(SortedRun(name, cluster: disk.cluster)) }
        }
    }

    package func awaitsRepair(_ name: SortedRunName) -> Bool { runs.contains { $0.name == name && !$0.isSound } }

    /// A run has become sound, or is not sound any more.
    func noteChange() { isChanged = true }

    /// Begins no further run.
    func stop() {
        precondition(!isBuilding, "a run is being written")
        groups = groups.map { _ in [] }
        unwritten = []
        backlog = 0
    }

    /// Removes all runs, and forgets the ledger.
    func discard() {
        for run in runs { retire(run) }
        runs = []
        sound = []
        damaged = []
        gaps = []
        spans = []
        searched = []
        position = Position()
        isChanged = true
    }

    // MARK: Which runs count

    /// Follows the ledger, and takes over the runs that have become durable. O(1) if nothing has changed.
    func update(_ ledger: ShardLedger, logged: Ordinal, now: MonotonicTime) {
        if isBuilding { takeFinishedBuilds(now: now) }
        let current = Position(
            firstKept: ledger.firstKept(kind), firstFiltered: kind == .ids ? ledger.firstOfOpenDays : .zero,
            end: ledger.openMemtableStart, logged: logged)
        if isChanged || current != position { follow(ledger.memtables, at: current) }
    }

    private func takeFinishedBuilds(now: MonotonicTime) {
        for level in builds.indices {
            guard let build = builds[level].build else { continue }
            switch build.state {
            case .writing, .finishing: continue
            case .failed: builds[level].after = now + .seconds(1)
            case .durable(let run):
                add(run)
                if level > 0 { RareEvent.runsMerged.happened() }
                if build.encoder.repeatedKeys > 0 {
                    disk.events.append(.decidedTwice(run.name, ids: build.encoder.repeatedKeys))
                }
            }
            builds[level].build = nil
            if level > 0 { disk.mergedBytes -= builds[level].bytes }
        }
    }

    private func follow(_ memtables: [Memtable], at current: Position) {
        position = current
        isChanged = false
        select(digests: Dictionary(uniqueKeysWithValues: memtables.map { ($0.from, $0.startDigest) }))
        unwritten = memtables.dropLast().map {
            ($0, SortedRunName(kind, shard, $0.from..<$0.from + runRecords, digest: $0.digest, version: $0.version))
        }
        .filter { _, name in gaps.contains { $0.overlaps(name.ordinals) } }
        findGroups()
        backlog = groups.reduce(memtableBacklog) { max($0, $1.count * options.fanIn) }
        findSpans()
    }

    /// Removes the runs that have expired, belong to another history, or add nothing to the others.
    ///
    /// A run counts only if a chain of digests leads to it from the ledger. So the runs below a gap wait until it is
    /// filled: they may be from before an unsafe recovery.
    ///
    /// - Parameter digests: the digests of the index that the ledger knows.
    private func select(digests: [Ordinal: UInt64]) {
        var digests = digests
        runs = runs.sorted { ($1.name.to, $0.name.from, $0.name.digest) < ($0.name.to, $1.name.from, $1.name.digest) }
        var sound: [SortedRun] = []
        var gaps: [Range<Ordinal>] = []
        damaged = []
        var covered = end
        for run in runs where run.name.to <= end {
            let name = run.name
            let digest = digests[run.name.to]
            if name.to <= position.firstKept || digest ?? name.digest != name.digest || name.to > covered {
                retire(run)
                continue
            }
            guard digest != nil, let header = run.header else { continue }
            digests[name.from] = header.startDigest
            guard run.isSound else {
                damaged.append(run)
                continue
            }
            if name.to < covered { gaps.append(name.to..<covered) }
            sound.append(run)
            covered = name.from
        }
        if position.firstKept < covered { gaps.append(position.firstKept..<covered) }
        self.sound = sound.reversed()
        self.gaps = gaps.reversed()
        for run in runs where !run.isSound && !run.isRetired && run.name.to <= end {
            if !gaps.contains(where: { $0.overlaps(run.name.ordinals) }) { retire(run) }
        }
        runs = runs.filter { !$0.isRetired }
    }

    private func retire(_ run: SortedRun) {
        run.isRetired = true
        disk.perform(.remove(.run(run.name)))
    }

    private func findSpans() {
        spans = []
        searched = []
        func add(_ run: SortedRun?, _ ordinals: Range<Ordinal>) {
            if let run, let header = run.header {
                if run.name.to <= position.firstFiltered { run.filter = nil }
                if run.name.to > position.firstFiltered, run.filter == nil {
                    run.filter = SortedRunFilter(header, disk.filterMemory)
                    run.filter!.unloaded = Array(0..<run.filter!.pieceCount)
                }
                searched.append(run)
            }
            spans.append(
                Span(
                    from: ordinals.lowerBound.rawValue, to: ordinals.upperBound.rawValue,
                    run: run == nil ? -1 : searched.count - 1, filter: run?.filter?.reader,
                    isEmpty: run?.header?.count == 0))
        }
        for run in sound { add(run, run.name.ordinals) }
        for gap in gaps {
            var to = gap.upperBound
            while to > gap.lowerBound {
                let below = damaged.filter { !$0.isRetired && $0.name.from < to }
                let run = below.first { $0.name.to >= to }
                let from = max(gap.lowerBound, run?.name.from ?? below.map(\.name.to).max() ?? .zero)
                add(run, from..<to)
                to = from
            }
        }
        spans.sort { $0.from > $1.from }
        lacksFilters = true
    }

    // MARK: Writing and merging

    private func findGroups() {
        groups = Array(repeating: [], count: options.levels)
        for first in sound.indices.dropLast(options.fanIn - 1) {
            let name = sound[first].name
            let group = sound[first..<first + options.fanIn]
            // After a crash, a run counts only if the log reaches its end. Its inputs are gone by then.
            guard name.from.rawValue % UInt64(name.span * options.fanIn) == 0,
                name.from + name.span * options.fanIn <= position.logged,
                zip(group, 0...).allSatisfy({ $0.name.from == name.from + $1 * name.span && $0.name.span == name.span }
                ),
                let level = level(of: name), level + 1 < options.levels
            else { continue }
            groups[level + 1].append(Array(group))
        }
    }

    /// Begins what is due, and takes one step for each level. Returns about how many items were handled.
    ///
    /// - Parameter room: the free bytes that merges may use. Memtables are written in any case.
    func step(now: MonotonicTime, room: UInt64) -> Int {
        guard backlog > 0 || isBuilding else { return 0 }
        defer { isBuilding = builds.contains { $0.build != nil } }
        var work = 0
        for level in builds.indices {
            if builds[level].build == nil, now >= builds[level].after {
                builds[level].build = level == 0 ? writeMemtable() : merge(into: level, room: room)
            }
            if level > 0, room == 0 { builds[level].build?.abandon() }
            work += builds[level].build?.step() ?? 0
        }
        return work
    }

    private func writeMemtable() -> SortedRunBuild? {
        guard let (memtable, name) = unwritten.first else { return nil }
        let source = MemtableSource(memtable, name)
        return build(name, startDigest: memtable.startDigest, capacity: source.count, from: source)
    }

    private func merge(into level: Int, room: UInt64) -> SortedRunBuild? {
        guard let group = groups[level].first, let last = group.last?.name else { return nil }
        let headers = group.compactMap(\.header)
        let bytes = headers.reduce(0) { $0 + $1.bytes }
        guard disk.mergedBytes + bytes < room else { return nil }
        builds[level].bytes = bytes
        disk.mergedBytes += bytes
        let name = SortedRunName(kind, shard, group[0].name.from..<last.to, digest: last.digest, version: last.version)
        return build(
            name, startDigest: headers[0].startDigest, capacity: headers.reduce(0) { $0 + $1.count },
            from: MergeSource(group, disk: disk))
    }

    private func build(_ name: SortedRunName, startDigest: UInt64, capacity: Int, from source: any SortedRunSource)
        -> SortedRunBuild
    {
        let encoder = SortedRunEncoder(
            name, startDigest: startDigest, capacity: capacity, filterBits: options.filterBits, disk: disk)
        return SortedRunBuild(encoder, from: source, disk: disk)
    }
}
