import ClearingModel

/// Responses that leave later, in a ring of buckets. A bucket stands for 5 ms, so that many responses share a request.
struct BankQueue {
    private struct Entry {
        var response: Instruction
        var lane: Int32
        /// The next entry in the same slot of the ring, or the next free entry; −1 = there is none.
        var next: Int32
        /// The number of its bucket, counted from the start.
        var bucket: UInt64
    }

    private static let bucketMilliseconds: UInt64 = 5
    /// For each slot, its first entry. Buckets that are a whole round apart share a slot.
    private var ring = [Int32](repeating: -1, count: 1_024)
    private var entries: [Entry] = []
    private var free: Int32 = -1
    /// The last bucket that is due.
    private var reached: UInt64 = 0
    private(set) var count = 0

    /// - Parameter milliseconds: when the response is due, from the start.
    mutating func add(_ response: Instruction, lane: Int, due milliseconds: UInt64) {
        let bucket = max(milliseconds / Self.bucketMilliseconds, reached) + 1
        let slot = Int(bucket % UInt64(ring.count))
        let entry = Entry(response: response, lane: Int32(lane), next: ring[slot], bucket: bucket)
        if free < 0 {
            ring[slot] = Int32(entries.count)
            entries.append(entry)
        } else {
            ring[slot] = free
            free = entries[Int(free)].next
            entries[Int(ring[slot])] = entry
        }
        count += 1
    }

    /// Moves the responses that are due to the outbox.
    mutating func release(at milliseconds: UInt64, into outbox: inout BankOutbox) {
        let last = milliseconds / Self.bucketMilliseconds
        // After a long pause, one round finds everything.
        reached = max(reached, last - min(last, UInt64(ring.count)))
        while reached < last {
            reached += 1
            release(Int(reached % UInt64(ring.count)), through: last, into: &outbox)
        }
    }

    private mutating func release(_ slot: Int, through last: UInt64, into outbox: inout BankOutbox) {
        var at = ring[slot]
        ring[slot] = -1
        while at >= 0 {
            let index = Int(at)
            let next = entries[index].next
            if entries[index].bucket <= last {
                outbox.add(entries[index].response, lane: Int(entries[index].lane))
                entries[index].next = free
                free = at
                count -= 1
            } else {
                // It waits for another round.
                entries[index].next = ring[slot]
                ring[slot] = at
            }
            at = next
        }
    }
}
