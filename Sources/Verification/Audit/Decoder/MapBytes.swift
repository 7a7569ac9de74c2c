import ClearingModel

/// What the audit needs of a cluster map (docs/reference/protocol.md, "The map").
struct MapBytes {
    var number: UInt64
    var founding: UInt64
    var cluster: ClusterID
    /// They give the directory its room for participants.
    var firstPlacements: [Placement] = []

    init(_ body: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(body)
        func list(of size: Int, texts: Int = 0) throws(DecodeError) {
            for _ in 0..<(try reader.take(UInt16.self)) {
                _ = try reader.take(size, "a list of the map")
                for _ in 0..<texts { _ = try reader.text("a name in the map") }
            }
        }
        func placement(_ shard: UInt16) throws(DecodeError) -> Placement {
            let count = try reader.take(UInt8.self)
            guard (1...Limits.maximumReplicas).contains(Int(count)) else { throw DecodeError("\(count) replicas") }
            let nodes = try (0..<count).map { _ throws(DecodeError) in NodeID(try reader.take()) }
            return Placement(shard: ShardID(shard), nodes: nodes)
        }
        (number, founding) = (try reader.take(), try reader.take())
        _ = try reader.take(13, "the settings of the map")
        cluster = try reader.take(16, "a cluster id").cluster(0)
        _ = try reader.calendar()
        try list(of: 8, texts: 3)
        let shards = 0..<(try reader.take(UInt16.self))
        for shard in shards { _ = try placement(shard) }
        try list(of: 4)
        _ = try reader.take(6 * reader.count("pins", atMost: 1 << 20) + 1, "pins and retained days")
        for _ in 0..<(try reader.take(UInt16.self)) {
            _ = try (reader.text("a city"), reader.text("a city"), reader.take(UInt32.self))
        }
        for shard in shards { firstPlacements.append(try placement(shard)) }
        try list(of: 8)
        try list(of: 4)
        try reader.end("a map")
    }

    /// Reads the first undamaged half of the file `map` (docs/reference/log.md, "Map").
    init?(file: UnsafeRawBufferPointer) {
        let size = file.count / 2
        for half in [file.slice(0, size), file.slice(size, size)] where size >= 24 {
            let length = Int(half.little(16, UInt32.self))
            guard half.little(0, UInt64.self) == 0x3150_414D_4E41_5553, half.little(8, UInt32.self) == fileVersion,
                length <= size - 24, half.little(20 + length, UInt32.self) == half.slice(0, 20 + length).crc(),
                let map = try? MapBytes(half.slice(20, length))
            else { continue }
            self = map
            return
        }
        return nil
    }
}
