import CSuanpanPlatform
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanService

package struct DiskTiming: Hashable, Sendable {
    package enum Work: Hashable, Sendable {
        case write(bytes: Int)
        case sync
        case other
    }
    package var work: Work
    package var lane: DiskOperation.Lane
    package var span: MonotonicTime.Span
}

/// Completed operations in the order in which they were performed, and how long each took.
package struct DiskBatch: Sendable {
    package var completions: [DiskCompletion] = []
    package var timings: [DiskTiming] = []
}

/// One thread for each lane. It performs the disk operations of its lane in order, and returns the results in batches.
///
/// ```
///  event loop ── submit([operations]) ──▶ one lock, one wake-up per lane and batch ──▶ the thread of each lane
///  event loop ◀── deliver(DiskBatch) ◀── after every sync, and when the lane has nothing more to do
/// ```
/// If a write or sync of the log fails, all later operations of that lane fail with the same error. Otherwise entries
/// after a gap could become durable. The process has to end.
package final class DiskThreads: Sendable {
    private enum Job: Sendable {
        case operation(DiskOperation)
        /// Another thread has removed or renamed these files.
        case forget([FileName])
    }

    private let lanes: [(name: String, lane: DiskOperation.Lane, jobs: Mailbox<Job>)] = [
        ("log", .write, Mailbox()), ("read", .read, Mailbox()), ("background", .background, Mailbox()),
        ("runs", .runs, Mailbox()),
    ]
    private let gate: DiskGate?
    private let threads: [PosixThread]

    /// - Parameters:
    ///   - gate: injects faults. Each gate belongs to one `DiskThreads`.
    ///   - deliver: called on the disk threads. It has to pass the batch to the event loop.
    package init(directory: DataDirectory, gate: DiskGate? = nil, deliver: @escaping @Sendable (DiskBatch) -> Void) {
        self.gate = gate
        let lanes = lanes
        threads = lanes.map { name, lane, jobs in
            let others = lanes.map(\.jobs).filter { $0 !== jobs }
            return PosixThread.start(name: name) {
                // No payment waits for this lane. On a busy machine, the other threads come first.
                if lane == .background { suanpan_lower_thread_priority() }
                Self.serve(
                    jobs, telling: others, DiskPerformer(directory: directory, lane: lane, gate: gate), lane, deliver)
            }
        }
    }

    /// Passes operations to the threads. Each lane performs its operations in this order.
    package func submit(_ operations: [DiskOperation]) {
        for (_, lane, jobs) in lanes where operations.contains(where: { $0.lane == lane }) {
            var batch: [Job] = []
            batch.reserveCapacity(operations.count)
            for operation in operations where operation.lane == lane { batch.append(.operation(operation)) }
            jobs.post(batch)
        }
    }

    /// Performs the waiting operations, delivers their results, and ends the threads. Call once, not from `deliver`.
    ///
    /// The gate releases all operations. So a node can stop during an injected disk stall.
    package func stop() {
        for (_, _, jobs) in lanes { jobs.close() }
        gate?.stopHolding()
        for thread in threads { thread.join() }
    }

    /// A batch is delivered when it has read this many bytes, so that its first results need not wait for all reads.
    private static let deliveredBytes = 4 << 20

    private static func serve(
        _ jobs: Mailbox<Job>, telling others: [Mailbox<Job>], _ performer: consuming DiskPerformer,
        _ lane: DiskOperation.Lane, _ deliver: @Sendable (DiskBatch) -> Void
    ) {
        let clock = ProcessClock()
        while let batch = jobs.take() {
            var done = DiskBatch()
            done.completions.reserveCapacity(batch.count)
            done.timings.reserveCapacity(batch.count)
            var readBytes = 0
            var start = clock.monotonic
            for job in batch {
                guard case .operation(let operation) = job else {
                    if case .forget(let names) = job { performer.forget(names) }
                    continue
                }
                let result = performer.perform(operation)
                let end = clock.monotonic
                done.completions.append(DiskCompletion(id: operation.id, result: result))
                done.timings.append(DiskTiming(work: operation.kind.work, lane: lane, span: end - start))
                start = end
                let changed = performer.takeChangedNames()
                // Notify the others before the completion is delivered. Otherwise they could use an old descriptor
                // next.
                if !changed.isEmpty { for other in others { other.post([.forget(changed)]) } }
                if case .bytes(let slab) = result { readBytes += slab.count }
                if operation.kind.isAwaited || readBytes >= Self.deliveredBytes {
                    deliver(done)
                    done = DiskBatch()
                    readBytes = 0
                }
            }
            if !done.completions.isEmpty { deliver(done) }
        }
    }
}

extension DiskOperation.Kind {
    /// Confirmations of payments wait for syncs, so the result of a sync does not wait for the rest of its batch.
    fileprivate var isAwaited: Bool { if case .sync = self { true } else { false } }

    var work: DiskTiming.Work {
        switch self {
        case .write(_, _, let slabs): .write(bytes: slabs.reduce(0) { $0 + $1.count })
        case .sync, .syncDirectory: .sync
        default: .other
        }
    }
}
