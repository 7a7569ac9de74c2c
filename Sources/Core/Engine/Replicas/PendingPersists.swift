import DequeModule
import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// Writes that the Raft replicas have requested and that are not durable yet, oldest first.
struct PendingPersists {
    /// How long a slow sync is remembered.
    private static let memory = MonotonicTime.Span.seconds(3)

    /// The longest wait of a write that has become durable, and when that was.
    private var longest = (wait: MonotonicTime.Span.zero, at: MonotonicTime(0))
    /// `at` is when the write was handed to the log.
    private var waiting = Deque<(log: LogSequence, group: Group, raft: PersistSequence, at: MonotonicTime)>()

    mutating func add(_ sequence: PersistSequence, of group: Group, at logSequence: LogSequence, now: MonotonicTime) {
        waiting.append((logSequence, group, sequence, now))
    }

    /// How long the oldest write has waited.
    func age(now: MonotonicTime) -> MonotonicTime.Span {
        waiting.first.map { now - $0.at } ?? MonotonicTime.Span(nanoseconds: 0)
    }

    /// The longest wait of the writes that have lately become durable. It is not forgotten during the next sync.
    func longestWait(now: MonotonicTime) -> MonotonicTime.Span {
        (waiting.first?.at ?? now) - longest.at < Self.memory ? longest.wait : .zero
    }

    /// The log is durable up to `logSequence`. Notes in each group which of its writes are durable.
    mutating func release(through logSequence: LogSequence, now: MonotonicTime) {
        // A wait of about the same length renews the memory. Otherwise a slow disk would seem quick now and then.
        if let first = waiting.first, first.log <= logSequence, (now - first.at) * 2 >= longestWait(now: now) {
            longest = (now - first.at, now)
        }
        while let first = waiting.first, first.log <= logSequence {
            first.group.persisted = first.raft
            waiting.removeFirst()
        }
    }
}
