import DequeModule
import SuanpanClearingModel

/// How long the authorisations of a shard take, as its leader sees them. Every reply tells the sender.
///
/// It is the lower quartile. So dead or slow banks do not raise it, and queues in the feeds and before the responses
/// do, because nearly all banks wait in them.
struct ResponseDelay {
    private static let interval = MonotonicTime.Span.milliseconds(100)
    /// Longer delays count as this one, and a delay is forgotten after this time without a response.
    private static let longest = MonotonicTime.Span.seconds(2)

    /// When the leader had applied the records below each ordinal, oldest first.
    private var entries = Deque<(end: Ordinal, at: MonotonicTime)>()
    private var delays: [MonotonicTime.Span] = []
    private var intervalBegan = MonotonicTime(0)
    private(set) var milliseconds: UInt16 = 0

    /// - Parameter responded: see `ShardLedger.respondedSample`.
    mutating func applied(through end: Ordinal, responded: [Ordinal], now: MonotonicTime) {
        while entries.count > 1, now - entries[1].at > Self.longest { entries.removeFirst() }
        if end != entries.last?.end { entries.append((end, now)) }
        for ordinal in responded { delays.append(now - entries[entries.partitionPoint { $0.end <= ordinal }].at) }
        if now - intervalBegan > Self.longest { milliseconds = 0 }
        guard now - intervalBegan >= Self.interval, !delays.isEmpty else { return }
        delays.sort()
        milliseconds = UInt16(min(delays[delays.count / 4], Self.longest).milliseconds)
        delays.removeAll(keepingCapacity: true)
        intervalBegan = now
    }
}
