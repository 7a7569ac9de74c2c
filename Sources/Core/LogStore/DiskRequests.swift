import SuanpanClearingModel

/// The operations that the log has emitted, and what the log does next when each of them completes.
///
/// A part of the log that needs the disk gets this value as an `inout` argument, and calls `emit`.
struct DiskRequests {
    /// What the log does when an operation completes.
    enum Waiter {
        case ignore
        case recovery
        case identityNamed
        case versionSaved(ClusterVersion)
        /// The sync of the segment that log replay read.
        case recoveredSynced
        /// A write or another step of the log itself. If it fails, the log stops.
        case logWrite
        case batchSynced
        case sealed
        case segmentNamed
        case spareStep(isLast: Bool)
        case spareFilled(through: Int)
        case freeSpace
        case activeOpened(UInt64)
        case listed(through: UInt64)
        case readPart(job: UInt64, part: Int)
        case table(segment: UInt64)
        case tableWindow(search: UInt64)
        case checkpointStep(ShardID)
        case checkpointWritten(ShardID)
        case checkpointNamed(ShardID)
        case checkpointRead(ShardID)
        case checkpointPiece(token: UInt64, count: Int)
        case snapshotPiece(UInt64, through: UInt64)
        case segmentRemoved(UInt64)
    }

    /// The operations that a public method has emitted so far. Otherwise empty.
    private var operations: [DiskOperation] = []
    /// Ascending by id.
    private var waiting: [(id: UInt64, waiter: Waiter, lane: DiskOperation.Lane)] = []
    /// How many operations of the background lane have not completed.
    private var backgroundCount = 0
    /// The id of the next operation.
    private(set) var nextID: UInt64 = 1

    var isBackgroundIdle: Bool { backgroundCount == 0 }

    /// Gives the operations to the caller at the end of a public method. Usually `ops` is empty, and nothing is copied.
    mutating func drain(to ops: inout [DiskOperation]) {
        if ops.isEmpty { return swap(&ops, &operations) }
        ops += operations
        operations.removeAll(keepingCapacity: true)
    }

    mutating func emit(_ kind: DiskOperation.Kind, _ lane: DiskOperation.Lane, _ waiter: Waiter) {
        waiting.append((nextID, waiter, lane))
        if lane == .background { backgroundCount += 1 }
        operations.append(DiskOperation(id: nextID, lane: lane, kind: kind))
        nextID += 1
    }

    /// Removes a completed operation. Returns what the log does next, and the lane of the operation.
    mutating func completed(_ id: UInt64) -> (waiter: Waiter, lane: DiskOperation.Lane) {
        let position: Int = waiting.partitionPoint { $0.id < id }
        guard position < waiting.count, waiting[position].id == id else {
            preconditionFailure("operation \(id) completed twice, or was never emitted")
        }
        let (_, waiter, lane) = waiting.remove(at: position)
        if lane == .background { backgroundCount -= 1 }
        return (waiter, lane)
    }
}
