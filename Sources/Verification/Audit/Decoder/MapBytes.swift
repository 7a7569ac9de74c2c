import SuanpanClearingModel

/// What the audit needs of a cluster map (docs/reference/protocol.md, "The map").
struct MapBytes {
    var number: UInt64
    var bootstrapID: UInt64
    var requiredVersion: ClusterVersion
    /// The topology without its nodes. It has the first placements, because they give the directory its room for
    /// participants.
    var topology: ClusterTopology
    /// For each loss of a quorum: the ledger time up to which the kept log was known to be committed.
    var losses: [(shard: Int, epoch: Epoch, certainAt: UInt64)] = []
    /// The shards of which their last recovery has found nothing.
    var down: Set<Int> = []

    var cluster: ClusterID { topology.cluster }
    var firstPlacements: [ShardPlacement] { topology.placements }

    init(_ body: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(body)
        func list(of size: Int, texts: Int = 0) throws(DecodeError) {
            for _ in 0..<(try reader.take(UInt16.self)) {
                _ = try reader.take(size, "a list of the map")
                for _ in 0..<texts { _ = try reader.text("a name in the map") }
            }
        }
        func placement(_ shard: UInt16) throws(DecodeError) -> ShardPlacement {
            let count = try reader.take(UInt8.self)
            guard (1...Limits.maximumReplicas).contains(Int(count)) else { throw DecodeError("\(count) replicas") }
            let nodes = try (0..<count).map { _ throws(DecodeError) in NodeID(try reader.take()) }
            return ShardPlacement(shard: ShardID(shard), nodes: nodes)
        }
        number = try reader.take()
        bootstrapID = try reader.take()
        requiredVersion = ClusterVersion(try reader.take())
        _ = try reader.take(14, "the settings of the map")
        let cluster = try reader.take(16, "a cluster id").cluster(0)
        let calendar = try reader.calendar()
        try list(of: 8, texts: 4)
        let shards = 0..<(try reader.take(UInt16.self))
        for shard in shards { _ = try placement(shard) }
        var slots: [ShardID] = []
        for _ in 0..<(try reader.take(UInt16.self)) {
            let length = try Int(reader.take(UInt16.self))
            let shard = try ShardID(reader.take())
            if slots.count <= SlotMap.slotCount { slots += repeatElement(shard, count: length) }
        }
        let pins = try (0..<reader.count("pins", atMost: 1 << 20)).map { _ throws(DecodeError) in
            try SlotMap.Pin(participant: ParticipantID(reader.take()), shard: ShardID(reader.take()))
        }
        guard shards.count <= Limits.maximumShards + 1,
            let routes = SlotMap(shards: slots, pins: pins, shardCount: shards.count - 1)
        else { throw DecodeError("the slots do not fit \(shards.count) groups") }
        _ = try reader.take(1, "the retained days")
        for _ in 0..<(try reader.take(UInt16.self)) {
            _ = try (reader.text("a city"), reader.text("a city"), reader.take(UInt32.self))
        }
        topology = ClusterTopology(
            cluster: cluster, nodes: [], placements: try shards.map(placement), slots: routes, calendar: calendar)
        try list(of: 8)
        try list(of: 4)
        try list(of: 34)
        _ = try reader.text("the place of the backup")
        if Term(number).epoch > .zero {
            try list(of: 10)
            _ = try reader.take(2, "the epoch of the last restore")
            try list(of: 10)
            for _ in 0..<(try reader.take(UInt16.self)) {
                let shard = try Int(reader.take(UInt16.self))
                let epoch = try Epoch(reader.take())
                _ = try reader.take(8, "the last kept index")
                let ordinal = try reader.take(UInt64.self)
                let time = try reader.take(UInt64.self)
                if try reader.take(UInt8.self) == 1 { down.insert(shard) } else { down.remove(shard) }
                _ = try reader.take(1, "what a loss has given up")
                if ordinal < .max { losses.append((shard, epoch, time)) }
            }
            try list(of: 2)
        }
        try reader.end("a map")
    }

    /// Reads the first undamaged half of the file `map` (docs/reference/log.md, "Map").
    init?(file: UnsafeRawBufferPointer) {
        let size = file.count / 2
        for half in [file.slice(0, size), file.slice(size, size)] where size >= 24 {
            let length = Int(half.little(16, UInt32.self))
            guard half.little(0, UInt64.self) == 0x3150_414D_4E41_5553, half.fileVersion.isKnown,
                length <= size - 24, half.little(20 + length, UInt32.self) == half.slice(0, 20 + length).crc(),
                let map = try? MapBytes(half.slice(20, length))
            else { continue }
            self = map
            return
        }
        return nil
    }
}
