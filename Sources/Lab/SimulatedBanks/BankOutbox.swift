import SuanpanClearingModel

/// Responses on their way to the cluster. Each lane has an open batch, which leaves with the next loop iteration. A
/// batch stays here until all its responses have results.
struct BankOutbox {
    private struct Batch {
        var responses: [Instruction] = []
        /// The act and kind of each response. When its result comes, the response has left the CPU cache.
        var kindCodes: [UInt8] = []
        var lane = 0
        /// The number of responses without a result.
        var left = 0

        @inline(__always)
        mutating func add(_ response: Instruction) {
            responses.append(response)
            kindCodes.append(response.kindCode)
            left += 1
        }
    }

    private var batches: [Batch] = []
    private var free: [Int] = []
    /// For each lane, its open batch; −1 = there is none.
    private var open: [Int]
    /// The lanes with an open batch.
    private var waiting: [Int] = []
    /// The number of responses without a result, over all batches.
    private(set) var count = 0

    init(lanes: Int) { open = [Int](repeating: -1, count: lanes) }

    @inline(__always)
    mutating func add(_ response: Instruction, lane: Int) {
        if open[lane] < 0 { begin(lane) }
        let batch = open[lane]
        batches[batch].add(response)
        count += 1
    }

    private mutating func begin(_ lane: Int) {
        open[lane] = free.popLast() ?? batches.count
        if open[lane] == batches.count { batches.append(Batch()) }
        batches[open[lane]].lane = lane
        waiting.append(lane)
    }

    /// Closes an open batch, which has to leave now. `nil` = there is none.
    mutating func next() -> Int? {
        guard let lane = waiting.popLast() else { return nil }
        defer { open[lane] = -1 }
        return open[lane]
    }

    func responses(of batch: Int) -> [Instruction] { batches[batch].responses }
    func lane(of batch: Int) -> Int { batches[batch].lane }
    func isApproval(_ batch: Int, _ position: Int) -> Bool {
        batches[batch].kindCodes[position] >> 5 == Act.accept.rawValue
    }
    func isOfSigning(_ batch: Int, _ position: Int) -> Bool {
        batches[batch].kindCodes[position] & 31 == InstructionKind.sign.rawValue
    }

    /// Marks `number` responses of a batch as finished: they have a result, or will never get one.
    @inline(__always)
    mutating func end(_ number: Int, of batch: Int) {
        batches[batch].left -= number
        count -= number
        guard batches[batch].left == 0 else { return }
        batches[batch].responses.removeAll(keepingCapacity: true)
        batches[batch].kindCodes.removeAll(keepingCapacity: true)
        free.append(batch)
    }
}
