import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// A sorted run that this replica has, or wants to have.
final class SortedRun {
    let name: SortedRunName
    let format: SortedRunBlocks
    /// `nil` while block 0 is not known.
    var header: SortedRunHeader?
    /// Whether the file is believed to be complete and undamaged. The intact blocks of other runs are still used.
    var isSound = false
    var filter: SortedRunFilter?
    /// Whether it was merged or has expired. A read may then find no file.
    var isRetired = false
    /// The earliest time at which the next repair may begin.
    var repairAfter = MonotonicTime(0)

    init(_ name: SortedRunName, cluster: ClusterID) {
        self.name = name
        format = SortedRunBlocks(name, cluster: cluster)
    }
}

/// What the sorted runs report to their owner.
package enum SortedRunEvent: Sendable {
    case damaged(SortedRunName, reason: String)
    /// The run is sound, after this many bytes came from peers.
    case repaired(SortedRunName, bytes: Int)
    case notWritten(SortedRunName, DiskError)
    /// A merge has found ids with two slots.
    case decidedTwice(SortedRunName, ids: Int)
}

/// The disk operations of all sorted runs of a node, and what happens when each completes.
final class SortedRunDisk {
    /// The ids of the log's operations stay below this one.
    static let firstID: UInt64 = 1 << 63

    let cluster: ClusterID
    let filterMemory = FilterMemory()
    /// The room that the merges in progress need.
    var mergedBytes: UInt64 = 0
    var operations: [DiskOperation] = []
    /// Whether a set has got, lost or distrusted a run since `SortedRunStore.takeChanges`.
    var hasChangedSet: Bool = false
    var events: [SortedRunEvent] = []
    var waiting: [UInt64: (DiskCompletion.Result) -> Void] = [:]
    private var nextID = firstID

    init(cluster: ClusterID) { self.cluster = cluster }

    func perform(
        _ kind: DiskOperation.Kind, _ lane: DiskOperation.Lane = .runs,
        then: @escaping (DiskCompletion.Result) -> Void = { _ in }
    ) {
        waiting[nextID] = then
        operations.append(DiskOperation(id: nextID, lane: lane, kind: kind))
        nextID += 1
    }

    /// Reads blocks without checking them. What cannot be read is left out.
    func readUnchecked(
        _ blocks: Range<Int>, of name: SortedRunName, _ lane: DiskOperation.Lane, then: @escaping (Slab) -> Void
    ) {
        let offset = UInt64(blocks.lowerBound * SortedRunBlocks.size)
        perform(.read(.run(name), offset: offset, count: blocks.count * SortedRunBlocks.size), lane) { result in
            if case .bytes(let slab) = result { then(slab) } else { then(.empty) }
        }
    }

    /// Reads and checks blocks. `then` gets `nil` if one of them is wrong. The run is then not sound any more, unless
    /// it was retired.
    func read(
        _ blocks: Range<Int>, of run: SortedRun, _ lane: DiskOperation.Lane,
        then: @escaping (UnsafeRawBufferPointer?) -> Void
    ) {
        readUnchecked(blocks, of: run.name, lane) { [unowned self] slab in
            let isIntact = run.format.areIntact(blocks, in: slab.bytes)
            if !isIntact { distrust(run, "a block from \(blocks.lowerBound) on is wrong or cannot be read") }
            withExtendedLifetime(slab) { then(isIntact ? slab.bytes : nil) }
        }
    }

    func distrust(_ run: SortedRun, _ reason: String) {
        guard run.isSound, !run.isRetired else { return }
        run.isSound = false
        events.append(.damaged(run.name, reason: reason))
    }
}
