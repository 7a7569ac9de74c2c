import DequeModule
import SuanpanClearingModel

/// Responses that leave later, in buckets. A bucket stands for 5 ms, so that many responses share a request.
struct BankQueue {
    private typealias Bucket = [(response: Instruction, lane: Int)]

    static let bucketMilliseconds: UInt64 = 5
    /// Far buckets have only a few responses. One that grows beyond this size gets the memory of an earlier bucket.
    private static let smallBucket = 8
    /// A bucket with room for more responses than this is not reused. Otherwise bursts would enlarge every spare one.
    private static let largestSpare = 2_048
    /// The buckets that are not due yet, in their order.
    private var buckets: Deque<Bucket> = []
    /// Large buckets that were due, and are empty now.
    private var spare: [Bucket] = []
    /// The last bucket that was due, counted from the start.
    private var reached: UInt64 = 0
    private(set) var count = 0

    /// - Parameter milliseconds: when the response is due, from the start.
    mutating func add(_ response: Instruction, lane: Int, due milliseconds: UInt64) {
        let index = Int(max(milliseconds / Self.bucketMilliseconds, reached) - reached)
        while buckets.count <= index { buckets.append([]) }
        if buckets[index].count == Self.smallBucket, var larger = spare.popLast() {
            larger += buckets[index]
            buckets[index] = larger
        }
        buckets[index].append((response, lane))
        count += 1
    }

    /// Moves the responses that are due to the outbox. Call it all the time, also while the queue is empty.
    mutating func release(at milliseconds: UInt64, into outbox: inout BankOutbox) {
        let last = milliseconds / Self.bucketMilliseconds
        while reached < last, var bucket = buckets.popFirst() {
            for (response, lane) in bucket { outbox.add(response, lane: lane) }
            count -= bucket.count
            reached += 1
            guard bucket.count > Self.smallBucket, bucket.capacity <= Self.largestSpare else { continue }
            bucket.removeAll(keepingCapacity: true)
            spare.append(bucket)
        }
        reached = max(reached, last)
    }
}
