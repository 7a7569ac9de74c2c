import DequeModule
import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// Writes that the Raft replicas have requested and that are not durable yet, oldest first.
struct PendingPersists {
    private(set) var longest = LongestSync()
    /// Of `age`. `Replicas.measurePaces` adds the samples.
    var lag = Lag()
    /// `at` is when the write was handed to the log.
    private var waiting = Deque<(log: LogSequence, group: Group, raft: PersistSequence, at: MonotonicTime)>()

    mutating func add(_ sequence: PersistSequence, of group: Group, at logSequence: LogSequence, now: MonotonicTime) {
        waiting.append((logSequence, group, sequence, now))
    }

    /// How long the oldest write has waited.
    func age(now: MonotonicTime) -> MonotonicTime.Span {
        waiting.first.map { now - $0.at } ?? MonotonicTime.Span(nanoseconds: 0)
    }

    /// The wait that a write must expect.
    func syncTime(now: MonotonicTime) -> MonotonicTime.Span { max(age(now: now), longest.wait) }

    /// Whether the oldest write makes a follower `slow`, and has waited far longer than the latest ones did.
    func hasStalled(now: MonotonicTime) -> Bool {
        age(now: now) * 2 >= Limits.slowSync && age(now: now) > longest.wait * Lag.factor
    }

    var isEmpty: Bool { waiting.isEmpty }

    /// The log is durable up to `logSequence`. Notes in each group which of its writes are durable.
    mutating func release(through logSequence: LogSequence, now: MonotonicTime) {
        if let first = waiting.first, first.log <= logSequence { longest.add(now - first.at, now: now) }
        while let first = waiting.first, first.log <= logSequence {
            first.group.persisted = first.raft
            waiting.removeFirst()
        }
    }
}

/// The longest wait of the latest writes that have become durable. Only quicker writes make it shorter, because a disk
/// with nothing to write may still be slow.
package struct LongestSync {
    /// For this long after a slow sync, quicker ones change nothing.
    private static let memory = MonotonicTime.Span.seconds(1)

    package private(set) var wait = MonotonicTime.Span.zero
    private var seenAt = MonotonicTime(0)

    package init() {}

    package mutating func add(_ latest: MonotonicTime.Span, now: MonotonicTime) {
        // The waits for one disk vary twofold, so one of about the same length renews the memory of the longest.
        // Otherwise a slow disk would seem quicker now and then, and a leader would give way to it by chance.
        if latest * 2 >= wait {
            (wait, seenAt) = (max(wait, latest), now)
        } else if now - seenAt >= Self.memory {
            (wait, seenAt) = (latest, now)
        }
    }
}
