import DequeModule
import SuanpanClearingModel

/// Responses that leave later, in buckets. A bucket stands for 5 ms, so that many responses share a request.
struct BankQueue {
    static let bucketMilliseconds: UInt64 = 5
    /// Far buckets have only a few responses. One that grows beyond this size gets all its memory at once.
    private static let smallBucket = 8
    /// The buckets that are not due yet, in their order.
    private var buckets: Deque<[(response: Instruction, lane: Int)]> = []
    /// The size of the last bucket that was due. The next ones will be about as large.
    private var lastSize = 0
    /// The last bucket that was due, counted from the start.
    private var reached: UInt64 = 0
    private(set) var count = 0

    /// - Parameter milliseconds: when the response is due, from the start.
    mutating func add(_ response: Instruction, lane: Int, due milliseconds: UInt64) {
        let index = Int(max(milliseconds / Self.bucketMilliseconds, reached) - reached)
        while buckets.count <= index { buckets.append([]) }
        if buckets[index].count == Self.smallBucket { buckets[index].reserveCapacity(lastSize + lastSize / 4) }
        buckets[index].append((response, lane))
        count += 1
    }

    /// Moves the responses that are due to the outbox. Call it all the time, also while the queue is empty.
    mutating func release(at milliseconds: UInt64, into outbox: inout BankOutbox) {
        let last = milliseconds / Self.bucketMilliseconds
        while reached < last, let bucket = buckets.popFirst() {
            for (response, lane) in bucket { outbox.add(response, lane: lane) }
            count -= bucket.count
            lastSize = bucket.count
            reached += 1
        }
        reached = max(reached, last)
    }
}
