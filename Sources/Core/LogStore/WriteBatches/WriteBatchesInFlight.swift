import SuanpanClearingModel

/// Numbers the write batches of this generation, and tracks which batches are durable.
struct WriteBatchesInFlight {
    /// A batch whose write and sync are in flight.
    struct Batch {
        var through: LogSequence
        var end: LogAddress
        var bytes: Int
        /// The shards whose last hole this batch fills.
        var filled: [ShardID]
    }

    /// How many batches may be in flight at a time. While the disk syncs one batch, the next batch is already in the
    /// queue.
    private static let maximum = 2

    private var batches: [Batch] = []
    /// The size of the log records in these batches, in bytes.
    private(set) var bytes = 0
    /// The newest log record that is durable.
    private(set) var durableThrough = LogSequence.zero
    /// Everything below this address is durable.
    var synced = LogAddress.zero

    /// The present generation. The high 24 bits of every batch number contain it.
    private(set) var generation: UInt64 = 0
    private var generationStart = LogAddress.zero
    private(set) var lastNumber: UInt64 = 0
    private(set) var isLastClosing = false

    var isEmpty: Bool { batches.isEmpty }
    var hasRoom: Bool { batches.count < Self.maximum }

    /// Makes the header of the next batch.
    mutating func next(flags: UInt16, at address: LogAddress, length: Int, recordCount: Int) -> WriteBatchHeader {
        if flags & WriteBatchHeader.generationOpeningFlag != 0 {
            generationStart = address
            lastNumber = generation << 40
        }
        lastNumber += 1
        isLastClosing = flags & WriteBatchHeader.closingFlag != 0
        return WriteBatchHeader(
            flags: flags, address: address, number: lastNumber, synced: synced, generationStart: generationStart,
            length: length,
            recordCount: recordCount, shards: ShardSet(), hardShards: ShardSet())
    }

    mutating func append(_ batch: Batch) {
        batches.append(batch)
        bytes += batch.bytes
    }

    /// Removes the oldest batch, because it is durable now.
    mutating func completeFirst() -> Batch {
        let batch = batches.removeFirst()
        bytes -= batch.bytes
        synced = batch.end
        durableThrough = max(durableThrough, batch.through)
        return batch
    }
}

extension WriteBatchesInFlight {
    /// Continues after the batches that log replay found.
    init(generation: UInt64, lastNumber: UInt64) {
        precondition(generation < 1 << 24, "the directory was opened 16 million times")
        self.generation = generation
        self.lastNumber = lastNumber
    }
}
