import Glibc
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanService
import SuanpanWire
import Synchronization

/// Injects the disk faults of `NodeFaults.Disk`. One gate serves all disk threads of a node.
///
/// ```
///  operation ──▶ check: full disk, n-th write or sync ──▶ performed ──▶ hold: stall, slow sync ──▶ result
/// ```
/// An operation is performed first, and held afterwards. So no operation ends during a stall, not even one that began
/// before the stall. Nobody knows what a held operation has already written, as on a real disk that stalls.
package final class DiskGate: Sendable {
    /// Finds the n-th operation.
    private struct Countdown {
        private var number: Int?
        private var left = 0

        /// Starts to count, unless the number is the same as before.
        mutating func set(_ number: Int?) {
            guard number != self.number else { return }
            self.number = number
            left = number ?? 0
        }

        /// Counts one operation. Returns whether this is the n-th.
        mutating func counts() -> Bool {
            guard left > 0 else { return false }
            left -= 1
            return left == 0
        }
    }

    private struct State {
        var faults = NodeFaults.Disk()
        var writes = Countdown()
        var syncs = Countdown()

        /// Counts an operation of the log thread. Returns whether this operation has to fail.
        mutating func breaks(_ operation: DiskOperation) -> Bool {
            guard operation.lane == .write else { return false }
            return switch operation.kind.work {
            case .write: writes.counts()
            case .sync: syncs.counts()
            case .other: false
            }
        }
    }

    private let state = Mutex(State())
    /// While there is no fault, an operation only reads this value, and takes no lock.
    private let hasFaults = Atomic<Bool>(false)
    /// Each disk thread sleeps at its own mailbox. Every change of the faults wakes all of them.
    private let changes: [DiskOperation.Lane: Mailbox<Void>] = [
        .write: Mailbox(), .read: Mailbox(), .background: Mailbox(), .runs: Mailbox(),
    ]
    private let delayed = Atomic<UInt64>(0)
    private let failed = Atomic<UInt64>(0)
    /// Direct writes fail, as on a device that accepts only larger blocks. Only tests need this.
    let refusesDirect: Bool

    package init(refusesDirect: Bool = false) { self.refusesDirect = refusesDirect }

    /// Operations that had to wait, including those that still wait.
    package var delayedOperations: UInt64 { delayed.load(ordering: .relaxed) }
    /// Operations that failed, or found no free space.
    package var failedOperations: UInt64 { failed.load(ordering: .relaxed) }

    /// Changes the faults. A waiting operation resumes at once if the new faults allow it. Only the event loop
    /// may call this.
    package func set(_ faults: NodeFaults.Disk) {
        state.withLock { state in
            state.faults = faults
            state.writes.set(faults.failingWrite)
            state.syncs.set(faults.failingSync)
        }
        hasFaults.store(!faults.isClear, ordering: .relaxed)
        for mailbox in changes.values { mailbox.post([()]) }
    }

    /// Releases all operations, and holds no further ones. The disk threads are about to end.
    func stopHolding() {
        for mailbox in changes.values { mailbox.close() }
    }

    // MARK: Called on the disk threads

    /// Throws the error with which the operation has to fail. Call this before the operation is performed.
    func check(_ operation: DiskOperation, in directory: DataDirectory) throws(DiskError) {
        guard hasFaults.load(ordering: .relaxed) else { return }
        let (breaks, isFull) = state.withLock { state in (state.breaks(operation), state.faults.isFull) }
        guard breaks || isFull && operation.kind.needsSpace(in: directory) else { return }
        failed.add(1, ordering: .relaxed)
        throw directory.error(breaks ? EIO : ENOSPC, "injected fault in")
    }

    /// The free space that the node sees, on a disk that has so many free bytes.
    func freeSpace(of bytes: UInt64) -> UInt64 {
        guard state.withLock({ state in state.faults.isFull }) else { return bytes }
        failed.add(1, ordering: .relaxed)
        return 0
    }

    /// Waits until an operation that was performed may end.
    func hold(_ operation: DiskOperation) {
        guard hasFaults.load(ordering: .relaxed), let mailbox = changes[operation.lane] else { return }
        let isSync = operation.kind.work == .sync
        let clock = ProcessClock()
        let start = clock.monotonic
        var isCounted = false
        while true {
            let faults = state.withLock { state in state.faults }
            let waited = Int((clock.monotonic - start).nanoseconds / 1_000_000)
            let rest = isSync ? Int(faults.syncDelayMilliseconds) - waited : 0
            guard faults.stalls || rest > 0 else { return }
            if !isCounted { delayed.add(1, ordering: .relaxed) }
            isCounted = true
            // The mailbox is closed when the threads are about to end.
            if mailbox.take(milliseconds: faults.stalls ? nil : rest) == nil { return }
        }
    }
}

extension DiskOperation.Kind {
    /// Whether a full disk refuses the operation, because the operation creates a file or makes a file longer. Writes
    /// into space that a file already has succeed. So the log can still fill its segment and the spare segment.
    fileprivate func needsSpace(in directory: DataDirectory) -> Bool {
        let needed: (FileName, UInt64)? =
            switch self {
            case .open(let name, let create): create ? (name, 0) : nil
            case .preallocate(let name, let bytes): (name, bytes)
            case .fill(let name, let offset, let count): (name, offset + UInt64(count))
            case .write(let name, let offset, let slabs): (name, slabs.reduce(offset) { $0 + UInt64($1.count) })
            default: nil
            }
        guard let (name, length) = needed else { return false }
        var state = stat()
        let exists = fstatat(directory.descriptor, name.description, &state, 0) == 0
        return !exists || UInt64(state.st_size) < length
    }
}
