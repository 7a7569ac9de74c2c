import DequeModule
import SuanpanLogStore

/// One disk thread of a node. It performs operations in order, and reports them to the process as a real node's threads
/// do.
///
/// It reports finished operations after every sync, and when it has no more work. If a write or a sync of the log
/// fails, all later operations in this lane fail too. Otherwise later data could become durable after a gap.
struct DiskLane {
    /// The operations that wait; the first one is running.
    var operations = Deque<DiskOperation>()
    var isBusy = false
    /// Finished operations that the process does not know of yet.
    private(set) var ended: [DiskCompletion] = []
    private(set) var broken: DiskError?

    /// The first operation has ended.
    /// - Returns: whether to report all operations in `ended` to the process now.
    mutating func end(_ operation: DiskOperation, _ result: DiskCompletion.Result) -> Bool {
        operations.removeFirst()
        isBusy = false
        ended.append(DiskCompletion(id: operation.id, result: result))
        switch operation.kind {
        case .sync, .write, .syncDirectory:
            if case .failed(let error) = result, operation.lane == .write { broken = error }
            if case .sync = operation.kind { return true }
        default: break
        }
        return operations.isEmpty
    }

    /// The process knows of the operations in `ended`.
    mutating func observed() { ended.removeAll(keepingCapacity: true) }

    /// One for each lane.
    static let all = Array(repeating: DiskLane(), count: 4)

    static func index(of lane: DiskOperation.Lane) -> Int {
        switch lane {
        case .write: 0
        case .read: 1
        case .background: 2
        case .runs: 3
        }
    }
}
