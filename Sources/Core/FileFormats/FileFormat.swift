import SuanpanClearingModel
import SuanpanWire

/// Sizes, magic numbers and small helpers for all file formats. docs/reference/log.md describes these formats.
public enum FileFormat {
    @inlinable public static var alignment: Int { Limits.batchAlignment }
    /// A device loses at least this many bytes at a time.
    public static let sector = 512
    /// The largest size of a write batch. It is limited because a reader may hold a whole batch in memory.
    public static let maximumBatchBytes = 8 << 20
    /// The largest number of payloads in a batch. One vectored write can take them together with the slab of headers.
    public static let maximumBatchPayloads = 1_000
    public static let maximumBatchRecords = 8_192

    public static let batchMagic: UInt32 = 0x4752_5053  // "SPRG"
    public static let segmentMagic: UInt64 = 0x4745_534E_4150_5553  // "SUPANSEG"
    public static let tableMagic: UInt64 = 0x4C42_544E_4150_5553  // "SUPANTBL"
    public static let identityMagic: UInt64 = 0x4644_494E_4150_5553  // "SUPANIDF"
    public static let checkpointMagic: UInt64 = 0x504B_434E_4150_5553  // "SUPANCKP"

    @inlinable
    public static func aligned(_ count: Int) -> Int { (count + alignment - 1) / alignment * alignment }

    @inlinable
    public static func load<T: FixedWidthInteger & BitwiseCopyable>(
        _ bytes: UnsafeRawBufferPointer, _ offset: Int, _: T.Type = T.self
    ) -> T {
        T(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: T.self))
    }

    @inlinable
    public static func id<I: Identifier>(_ bytes: UnsafeRawBufferPointer, _ offset: Int) -> I {
        I(rawValue: load(bytes, offset, I.RawValue.self))
    }

    /// The version in a file's header. In every version it follows the magic number.
    package static func version(in header: UnsafeRawBufferPointer) -> ClusterVersion {
        ClusterVersion(field: load(header, 8, UInt32.self))
    }

    /// Whether the last 4 bytes are the checksum of the bytes before them.
    @inlinable
    public static func isIntact(_ bytes: UnsafeRawBufferPointer) -> Bool {
        load(bytes, bytes.count - 4, UInt32.self) == crc32c(slice(bytes, 0, bytes.count - 4))
    }

    @inlinable
    public static func slice(_ bytes: UnsafeRawBufferPointer, _ offset: Int, _ count: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + count])
    }
}

extension ByteSink where Self: ~Copyable {
    @inlinable
    public mutating func cluster(_ cluster: ClusterID) {
        u64(cluster.high)
        u64(cluster.low)
    }
}

extension ClusterID {
    package init(_ bytes: UnsafeRawBufferPointer, _ offset: Int) {
        self.init(high: FileFormat.load(bytes, offset), low: FileFormat.load(bytes, offset + 8))
    }
}
