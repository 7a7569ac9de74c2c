import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// A set of shards in 40 bytes.
struct ShardSet: Sendable {
    static let capacity = 320
    static var all: ShardSet { ShardSet(words: .init(repeating: .max)) }

    private var words: InlineArray<5, UInt64> = .init(repeating: 0)

    func contains(_ shard: ShardID) -> Bool { words[Int(shard.rawValue) >> 6] >> UInt64(shard.rawValue & 63) & 1 == 1 }

    mutating func insert(_ shard: ShardID) { words[Int(shard.rawValue) >> 6] |= 1 << UInt64(shard.rawValue & 63) }

    func encode(into writer: inout some ByteSink & ~Copyable) { for i in 0..<5 { writer.u64(words[i]) } }
}

extension ShardSet {
    init(_ bytes: UnsafeRawBufferPointer, _ offset: Int) {
        for i in 0..<5 { words[i] = FileFormat.load(bytes, offset + 8 * i) }
    }
}

/// The position of each shard in the log's list of shards. It is an array because every log record needs this look-up.
struct ShardPositions {
    let count: Int
    private var shardPositions: [Int?]

    init(_ shards: [ShardID]) {
        count = shards.count
        shardPositions = Array(repeating: nil, count: ShardSet.capacity)
        for (shardPosition, shard) in shards.enumerated() { shardPositions[Int(shard.rawValue)] = shardPosition }
    }

    subscript(_ shard: ShardID) -> Int? {
        Int(shard.rawValue) < shardPositions.count ? shardPositions[Int(shard.rawValue)] : nil
    }
}
