import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanWire

/// The sorted runs of a node, for all its shards (docs/internals/storage.md#the-index). Like the log, it never
/// touches the disk itself: it emits disk operations and takes their results.
///
/// ```
///  memtable ──▶ SortedRunBuild ───▶ run ──▶ SortedRunBuild merges 8 ──▶ run ──▶ … ──▶ removed with its last day
///                                     │ a look-up, a merge or the scrubber finds damage
///  a peer's name ──▶ SortedRunRepair ◀┘
/// ```
package final class SortedRunStore {
    /// Sizes and limits of sorted runs. Tests use smaller ones. All replicas of a shard need the same values, so
    /// other `Limits` need a new cluster version, and hold only for the runs that have it in their names.
    package struct Options: Hashable, Sendable {
        package var fanIn = Limits.runFanIn
        package var levels = Limits.runLevels
        package var filterBits = Limits.filterBits
        package var memtableWeight = Limits.memtableWeight
        package init() {}
    }

    private static let filterReads = 8
    private static let filterCheckPause = MonotonicTime.Span.milliseconds(20)

    let disk: SortedRunDisk
    private let options: Options
    /// Two sets for each shard: one of ids, and one of refunds.
    let sets: [SortedRunSet]
    private let shardPositions: ShardPositions
    private var nextSet = 0
    private var filterReadCount = 0
    private var filterCheck = (position: 0, due: MonotonicTime(0))
    /// The repair that is in progress.
    @PrivateStorage package private(set) var repair: SortedRunRepair?

    /// - Parameter shards: the clearing shards that may ever have a replica on this node.
    package init(cluster: ClusterID, shards: [ShardID], runRecords: Int, options: Options) {
        precondition(options.fanIn >= 2 && options.levels >= 1 && options.filterBits >= 1, "run options")
        let disk = SortedRunDisk(cluster: cluster)
        self.disk = disk
        self.options = options
        shardPositions = ShardPositions(shards)
        sets = shards.flatMap { shard in
            SortedRunKind.allCases.map { SortedRunSet(shard, $0, runRecords: runRecords, options: options, disk: disk) }
        }
    }

    /// Breaks a reference cycle: the waiting closures refer to `disk`.
    deinit { disk.waiting = [:] }

    package func set(_ kind: SortedRunKind, of shard: ShardID) -> SortedRunSet? {
        shardPositions[shard].map { sets[2 * $0 + (kind == .ids ? 0 : 1)] }
    }

    /// Whether steps are due soon.
    package var isBuilding: Bool { sets.contains(where: \.isBuilding) }

    /// The shard's replica is removed. None of its runs may be being written.
    package func stop(_ shard: ShardID) { for kind in SortedRunKind.allCases { set(kind, of: shard)?.stop() } }

    /// Removes the runs of a shard that has no replica here.
    package func discard(_ shard: ShardID) { for kind in SortedRunKind.allCases { set(kind, of: shard)?.discard() } }

    // MARK: Operations and events

    package func drain(to ops: inout [DiskOperation]) {
        guard !disk.operations.isEmpty else { return }
        ops += disk.operations
        disk.operations.removeAll(keepingCapacity: true)
    }

    package func takeEvents() -> [SortedRunEvent] {
        let events = disk.events
        disk.events = []
        for event in events {
            if case .damaged(let name, _) = event { set(name.kind, of: name.shard)?.noteChange() }
        }
        return events
    }

    /// Whether some shard needs an `update` because its runs have changed since the last call.
    package func takeChanges() -> Bool { exchange(&disk.hasChangedSet, with: false) }

    /// Takes the result of an operation. Returns `false` if the operation is the log's.
    package func complete(_ completion: DiskCompletion) -> Bool {
        guard completion.id >= SortedRunDisk.firstID else { return false }
        guard let then = disk.waiting.removeValue(forKey: completion.id) else {
            preconditionFailure("operation \(completion.id) completed twice, or was never emitted")
        }
        then(completion.result)
        return true
    }

    /// Reads the headers of all runs, and removes half-written ones. Call it after the log has recovered: the directory
    /// is then this node's, and its names are durable. `then` gets an error if the files cannot be listed.
    package func open(then: @escaping (DiskError?) -> Void) {
        disk.perform(.list) { [unowned self] result in
            if case .failed(let error) = result { return then(error) }
            guard case .names(let files) = result else { preconditionFailure("a list has names") }
            for file in files {
                if case .runTemporary = file.name { disk.perform(.remove(file.name)) }
                if case .run(let name) = file.name { open(name, size: file.size) }
            }
            // The operations of a lane complete in order.
            disk.perform(.close(.identity)) { _ in then(nil) }
        }
    }

    private func open(_ name: SortedRunName, size: UInt64) {
        guard let set = set(name.kind, of: name.shard) else { return }
        disk.readUnchecked(0..<1, of: name, .runs) { [unowned self] slab in
            let run = SortedRun(name, cluster: disk.cluster)
            run.header = SortedRunHeader(slab.bytes, of: name, run.format)
            run.isSound = true
            if run.header?.bytes ?? .max > size { disk.distrust(run, "its header is wrong, or it is too short") }
            set.add(run)
        }
    }

    // MARK: Work

    /// Follows a ledger, and lets it forget the memtables that are in durable runs. O(1) if nothing has changed.
    ///
    /// - Parameter logged: the end of the last memtable whose records are durable in the log.
    package func update(_ ledger: ShardLedger, logged: Ordinal, now: MonotonicTime) {
        guard let shardPosition = shardPositions[ledger.shard] else { return }
        sets[2 * shardPosition].update(ledger, logged: logged, now: now)
        sets[2 * shardPosition + 1].update(ledger, logged: logged, now: now)
        let end: Ordinal = min(sets[2 * shardPosition].durableEnd, sets[2 * shardPosition + 1].durableEnd)
        if min(end, ledger.horizon) > ledger.border { ledger.release(below: end) }
    }

    /// Writes and merges runs, until about `items` are handled or all wait for the disk. Returns how many were handled.
    ///
    /// - Parameter room: the free bytes that merges may use.
    package func step(items: Int, now: MonotonicTime, room: UInt64) -> Int {
        var done = 0
        var idle = 0
        while done < items, idle < sets.count {
            nextSet = (nextSet + 1) % sets.count
            let work = sets[nextSet].step(now: now, room: room)
            done += work
            idle = work > 0 ? 0 : idle + 1
        }
        return done
    }

    /// Loads filters, and checks those in memory. Call it in every tick.
    package func tick(now: MonotonicTime) {
        loadFilters()
        disk.filterMemory.giveBack(pieces: 32)
        if now >= filterCheck.due { checkFilter(now: now) }
    }

    private func loadFilters() {
        for set in sets where set.lacksFilters {
            for run in set.sound.reversed() {
                while let filter = run.filter, let piece = filter.unloaded.last {
                    guard filterReadCount < Self.filterReads else { return }
                    filter.unloaded.removeLast()
                    filterReadCount += 1
                    disk.read(filter.blocks(of: piece), of: run, .runs) { [unowned self] bytes in
                        filterReadCount -= 1
                        guard let bytes else { return filter.unloaded.append(piece) }
                        filter.memory(of: piece).copyMemory(from: bytes)
                        loadFilters()
                    }
                }
            }
            set.lacksFilters = false
        }
    }

    /// Replicas trust their leader's "not found", so a filter must not change unnoticed. This checks one piece.
    private func checkFilter(now: MonotonicTime) {
        filterCheck.due = now + Self.filterCheckPause
        var piece = filterCheck.position
        filterCheck.position += 1
        for set in sets {
            for run in set.searched {
                guard let filter = run.filter else { continue }
                if piece < filter.pieceCount {
                    filter.verify(piece, run.format)
                    return set.lacksFilters = set.lacksFilters || !filter.unloaded.isEmpty
                }
                piece -= filter.pieceCount
            }
        }
        filterCheck = (0, now + .seconds(1))
    }

    // MARK: Repairs

    /// Ends a repair that is over, and begins the next one that is due. The one that has waited longest comes first,
    /// or else the newest.
    package func continueRepairs(now: MonotonicTime) {
        if let ended = repair {
            guard ended.isOver else { return }
            // A run that cannot be repaired must not keep the disk busy.
            ended.run.repairAfter = now + .seconds(1) + .milliseconds(UInt64(ended.ownBlocks / 2))
            set(ended.name.kind, of: ended.name.shard)?.noteChange()
            repair = nil
        }
        var due: [SortedRun] = []
        for set in sets where set.runs.count > set.count {
            due += set.runs.filter { !$0.isSound && $0.name.to <= set.end && $0.repairAfter <= now }
        }
        guard !due.isEmpty else { return }
        repair = due.min { $0.repairAfter < $1.repairAfter }.map { SortedRunRepair($0, disk: disk) }
    }

    /// Reads blocks for a peer, which checks them. `then` gets no bytes if this replica does not have the run.
    package func read(_ blocks: Range<Int>, of name: SortedRunName, then: @escaping (Slab) -> Void) {
        guard let run = set(name.kind, of: name.shard)?.runs.first(where: { $0.name == name }), let header = run.header,
            blocks.upperBound <= header.blocks
        else { return then(.empty) }
        disk.readUnchecked(blocks, of: name, .runs) { [unowned self] slab in
            if !run.format.areIntact(blocks, in: slab.bytes) { disk.distrust(run, "blocks for a peer are wrong") }
            then(slab)
        }
    }

    /// Reads a part of a run or a checkpoint for a backup, which checks it. `then` gets no bytes if the file is gone.
    package func read(_ file: FileName, offset: Int, count: Int, then: @escaping (Slab) -> Void) {
        disk.perform(.read(file, offset: UInt64(offset), count: count)) { result in
            if case .bytes(let slab) = result { then(slab) } else { then(.empty) }
        }
        disk.perform(.close(file))
    }
}
