import DequeModule
import SuanpanClearingModel

/// How long the fastest authorisations of a shard take, as its leader sees them. Every reply tells the sender.
///
/// A slow or dead bank does not raise a minimum. Queues in the feeds and before the responses do, because all banks
/// wait in them. CoDel uses a minimum for the same reason (Nichols and Jacobson, 2012).
struct ResponseDelay {
    /// The minimum is that of the last one or two intervals.
    private static let interval = MonotonicTime.Span.milliseconds(100)
    /// Longer delays count as this one, and a delay is forgotten after this time without a response.
    private static let longest = MonotonicTime.Span.seconds(1)

    /// When the leader had applied the records below each ordinal, oldest first.
    private var entries = Deque<(end: Ordinal, at: MonotonicTime)>()
    private var (least, leastBefore) = (MonotonicTime.Span.zero, MonotonicTime.Span.zero)
    private var intervalBegan = MonotonicTime(0)
    private(set) var milliseconds: UInt16 = 0

    /// - Parameter responded: see `ShardLedger.newestResponded`.
    mutating func applied(through end: Ordinal, responded: Ordinal, now: MonotonicTime) {
        while entries.count > 1, now - entries[1].at > Self.longest { entries.removeFirst() }
        if end != entries.last?.end { entries.append((end, now)) }
        if now - intervalBegan > Self.longest { (least, leastBefore, milliseconds) = (Self.longest, Self.longest, 0) }
        guard responded > .zero else { return }
        if now - intervalBegan >= Self.interval { (least, leastBefore, intervalBegan) = (Self.longest, least, now) }
        least = min(least, now - entries[entries.partitionPoint { $0.end <= responded }].at)
        milliseconds = UInt16(min(least, leastBefore).milliseconds)
    }
}
