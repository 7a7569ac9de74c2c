import ClearingModel

/// Numbers the groups of this life, and tells which groups are durable.
struct WriteBatchesInFlight {
    /// A group whose write and sync are under way.
    struct Group {
        var through: LogSequence
        var end: LogAddress
        var bytes: Int
        /// The shards whose last hole this group fills.
        var filled: [ShardID]
    }

    /// How many groups may be under way at a time. While the disk syncs one group, the next group is already in the
    /// queue.
    private static let maximum = 2

    private var groups: [Group] = []
    /// The size of the records in these groups, in bytes.
    private(set) var bytes = 0
    /// The newest record that is durable.
    private(set) var durableThrough = LogSequence.zero
    /// Everything below this address is durable.
    var synced = LogAddress.zero

    /// The number of this life. The high 24 bits of every group number contain it.
    private(set) var life: UInt64 = 0
    private var lifeStart = LogAddress.zero
    private(set) var lastNumber: UInt64 = 0
    private(set) var isLastClosing = false

    var isEmpty: Bool { groups.isEmpty }
    var hasRoom: Bool { groups.count < Self.maximum }

    /// Makes the header of the next group.
    mutating func next(flags: UInt16, at address: LogAddress, length: Int, recordCount: Int) -> WriteBatchHeader {
        if flags & WriteBatchHeader.lifeOpeningFlag != 0 {
            lifeStart = address
            lastNumber = life << 40
        }
        lastNumber += 1
        isLastClosing = flags & WriteBatchHeader.closingFlag != 0
        return WriteBatchHeader(
            flags: flags, address: address, number: lastNumber, synced: synced, lifeStart: lifeStart, length: length,
            recordCount: recordCount, shards: ShardSet(), hardShards: ShardSet())
    }

    mutating func append(_ group: Group) {
        groups.append(group)
        bytes += group.bytes
    }

    /// Removes the oldest group, because it is durable now.
    mutating func completeFirst() -> Group {
        let group = groups.removeFirst()
        bytes -= group.bytes
        synced = group.end
        durableThrough = max(durableThrough, group.through)
        return group
    }
}

extension WriteBatchesInFlight {
    /// Continues after the groups that recovery found.
    init(life: UInt64, lastNumber: UInt64) {
        precondition(life < 1 << 24, "the directory was opened 16 million times")
        self.life = life
        self.lastNumber = lastNumber
    }
}
