import SuanpanClearingModel

/// Collects payments into larger requests. Each pair of identity and shard is a lane, with one open batch.
struct LoadLanes {
    struct Batch {
        var instructions: [Instruction] = []
        /// The intended time of each payment, in nanoseconds from the start.
        var intended: [UInt64] = []
        /// The number of payments that have no result yet.
        var left = 0
    }

    private let shards: Int
    private let size: Int
    /// For each lane, the batch that is being filled, and when it was opened; `.max` = there is none.
    private var open: [Int]
    private var openedAt: [UInt64]
    private(set) var batches: [Batch] = []
    private var free: [Int] = []
    /// The number of payments in open batches.
    private(set) var waiting = 0

    init(identities: Int, shards: Int, size: Int) {
        precondition(size >= 1 && size <= Limits.maximumRecords, "records in a request")
        self.shards = shards
        self.size = size
        open = [Int](repeating: 0, count: identities * shards)
        openedAt = [UInt64](repeating: .max, count: identities * shards)
    }

    func identity(_ lane: Int) -> Int { lane / shards }
    func shard(_ lane: Int) -> Int { lane % shards }

    /// Appends a payment to the open batch of its lane. Returns the lane if that batch is full now.
    @inline(__always)
    mutating func add(
        _ instruction: Instruction, identity: Int, shard: ShardID, _ intended: UInt64, opened now: UInt64
    ) -> Int? {
        let lane = identity * shards + Int(shard.rawValue)
        if openedAt[lane] == .max {
            open[lane] = newBatch()
            openedAt[lane] = now
        }
        let batch = open[lane]
        batches[batch].instructions.append(instruction)
        batches[batch].intended.append(intended)
        waiting += 1
        return batches[batch].intended.count >= size ? lane : nil
    }

    /// The lane with the oldest open batch, if that batch was opened before `time`.
    func oldest(openedBefore time: UInt64) -> Int? {
        let lane = openedAt.indices.min { openedAt[$0] < openedAt[$1] }!
        return openedAt[lane] < time ? lane : nil
    }

    /// Closes the open batch of a lane, and returns the batch.
    mutating func take(_ lane: Int) -> Int {
        precondition(openedAt[lane] < .max, "a lane with an open batch")
        openedAt[lane] = .max
        waiting -= batches[open[lane]].instructions.count
        return open[lane]
    }

    /// Sets the intended time of all payments in a batch. Used without a rate, when payments have no intended time.
    mutating func restamp(_ batch: Int, _ now: UInt64) {
        for position in batches[batch].intended.indices { batches[batch].intended[position] = now }
    }

    /// The client has accepted the first `taken` payments of the batch. The others are dropped.
    mutating func sent(_ batch: Int, taken: Int) {
        batches[batch].left = taken
        batches[batch].instructions.removeAll(keepingCapacity: true)
        if taken == 0 { release(batch) }
    }

    /// A payment has a result. Returns the intended time of the payment.
    @inline(__always)
    mutating func ended(batch: Int, position: Int) -> UInt64 {
        let intended = batches[batch].intended[position]
        batches[batch].left -= 1
        if batches[batch].left == 0 { release(batch) }
        return intended
    }

    private mutating func newBatch() -> Int {
        if let batch = free.popLast() { return batch }
        batches.append(Batch())
        return batches.count - 1
    }

    private mutating func release(_ batch: Int) {
        batches[batch].intended.removeAll(keepingCapacity: true)
        free.append(batch)
    }
}
