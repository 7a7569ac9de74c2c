import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The 192 bytes at the start of every write batch.
struct WriteBatchHeader {
    static let size = 192

    /// The values that `flags` can contain.
    static let closingFlag: UInt16 = 1
    static let segmentOpeningFlag: UInt16 = 2
    static let generationOpeningFlag: UInt16 = 4

    var flags: UInt16
    var address: LogAddress
    /// The generation in the high 24 bits, and a count within this generation in the low 40 bits.
    var number: UInt64
    /// Everything below this address was durable when the batch was closed.
    var synced: LogAddress
    /// The address of the first batch of this generation. All batches of older generations at or above this address are
    /// obsolete.
    var generationStart: LogAddress
    /// The length of the whole batch in bytes, including the zeros that fill it up.
    var length: Int
    var recordCount: Int
    /// The shards that have log records in the batch, and the shards that have hard states in the batch.
    var shards: ShardSet
    var hardShards: ShardSet
    /// The version of its segment.
    var version = ClusterVersion.first

    var generation: UInt64 { number >> 40 }
    var end: Int { address.offset + length }

    func encode(into writer: inout some ByteSink & ~Copyable, owner: NodeIdentity) {
        let start = writer.count
        writer.u32(FileFormat.batchMagic)
        writer.u16(UInt16(version.rawValue))
        writer.u16(flags)
        owner.encode(into: &writer)
        writer.id(address)
        writer.u64(number)
        writer.id(synced)
        writer.id(generationStart)
        writer.u32(UInt32(length))
        writer.u32(UInt32(recordCount))
        shards.encode(into: &writer)
        hardShards.encode(into: &writer)
        writer.zeros(Self.size - 4 - (writer.count - start))
        writer.u32(writer.checksum(from: start))
    }
}

extension WriteBatchHeader {
    /// Reads the header of the batch at `address`. Returns `nil` if the bytes are damaged, or were written for another
    /// address or by another node.
    init?(_ bytes: UnsafeRawBufferPointer, at address: LogAddress, segmentBytes: Int, owner: NodeIdentity) {
        guard bytes.count >= Self.size, FileFormat.load(bytes, 0, UInt32.self) == FileFormat.batchMagic,
            FileFormat.isIntact(FileFormat.slice(bytes, 0, Self.size)),
            NodeIdentity(bytes, 8) == owner, FileFormat.load(bytes, 32, UInt64.self) == address.rawValue
        else { return nil }
        version = ClusterVersion(field: FileFormat.load(bytes, 4, UInt16.self))
        // A scan may find a header that a client has forged in a payment. So an unknown version must not stop the node.
        guard version.isKnown else { return nil }
        flags = FileFormat.load(bytes, 6)
        self.address = address
        number = FileFormat.load(bytes, 40)
        synced = FileFormat.id(bytes, 48)
        generationStart = FileFormat.id(bytes, 56)
        length = Int(FileFormat.load(bytes, 64, UInt32.self))
        recordCount = Int(FileFormat.load(bytes, 68, UInt32.self))
        shards = ShardSet(bytes, 72)
        hardShards = ShardSet(bytes, 112)
        guard length % FileFormat.alignment == 0, length > 0, length <= FileFormat.maximumBatchBytes,
            address.offset + length <= segmentBytes, Self.size + recordCount * RecordHeader.size <= length
        else { return nil }
    }
}
