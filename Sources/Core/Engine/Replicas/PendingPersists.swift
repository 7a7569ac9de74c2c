import DequeModule
import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// Writes that the Raft replicas have requested and that are not durable yet, oldest first.
struct PendingPersists {
    /// `at` is when the write was handed to the log.
    private var waiting = Deque<(log: LogSequence, group: Group, raft: PersistSequence, at: MonotonicTime)>()

    mutating func add(_ sequence: PersistSequence, of group: Group, at logSequence: LogSequence, now: MonotonicTime) {
        waiting.append((logSequence, group, sequence, now))
    }

    /// How long the oldest write has waited.
    func age(now: MonotonicTime) -> MonotonicTime.Span {
        waiting.first.map { now - $0.at } ?? MonotonicTime.Span(nanoseconds: 0)
    }

    /// The log is durable up to `logSequence`. Notes in each group which of its writes are durable.
    mutating func release(through logSequence: LogSequence) {
        while let first = waiting.first, first.log <= logSequence {
            first.group.persisted = first.raft
            waiting.removeFirst()
        }
    }
}
