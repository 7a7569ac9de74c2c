import SuanpanClearingModel

// The fixed structures in a node's data directory. They are decoded from the description in docs/reference/log.md
// alone.

/// An address in a node's log: segment number × 2³² + offset.
struct LogPosition: Comparable, CustomStringConvertible {
    var raw: UInt64
    init(_ raw: UInt64) { self.raw = raw }
    init(segment: UInt64, offset: Int) { raw = segment << 32 | UInt64(offset) }
    var segment: UInt64 { raw >> 32 }
    var offset: Int { Int(raw & 0xFFFF_FFFF) }
    static func < (a: LogPosition, b: LogPosition) -> Bool { a.raw < b.raw }
    var description: String { "segment \(segment), offset \(offset)" }
}

extension UnsafeRawBufferPointer {
    /// The version in a file's header.
    var fileVersion: ClusterVersion { ClusterVersion(field: little(8, UInt32.self)) }

    /// Whether these bytes begin with an undamaged header of 64 bytes of this kind.
    fileprivate func hasHeader(_ magic: UInt64) -> Bool {
        count >= 64 && little(0, UInt64.self) == magic && little(60, UInt32.self) == slice(0, 60).crc()
    }
}

/// The header of a segment, or of the file `identity`. It says to which cluster and replica the file belongs.
struct FileHeader {
    /// The header has a block of its own.
    static let size = 4_096
    var cluster: ClusterID
    var replica: ReplicaID
    /// The number of the segment.
    var number: UInt64
    var version: ClusterVersion
    /// In `identity`: whether the last write batches were written over zeros.
    var isTailZeroed: Bool

    private init?(_ bytes: UnsafeRawBufferPointer, _ magic: UInt64) {
        guard bytes.hasHeader(magic) else { return nil }
        version = bytes.fileVersion
        cluster = bytes.cluster(16)
        replica = bytes.replica(32)
        number = bytes.little(40)
        isTailZeroed = bytes.little(56, UInt32.self) & 1 != 0
    }

    init?(segment bytes: UnsafeRawBufferPointer) {
        self.init(bytes, 0x4745_534E_4150_5553)
        guard bytes.little(12, UInt32.self) == 4_096 else { return nil }
    }

    /// Reads the first of the two blocks that is undamaged, whatever its version is.
    init?(identity bytes: UnsafeRawBufferPointer) {
        let magic: UInt64 = 0x4644_494E_4150_5553
        self.init(bytes.slice(bytes.hasHeader(magic) ? 0 : Self.size, 64), magic)
    }
}

/// The last 64 bytes of a sealed segment.
struct SegmentFooter {
    static let size = 64
    var records: Int
    var end: Int
    var isIncomplete: Bool
    var tableCRC: UInt32

    init?(_ bytes: UnsafeRawBufferPointer, cluster: ClusterID, number: UInt64) {
        guard bytes.hasHeader(0x4C42_544E_4150_5553), bytes.fileVersion.isKnown,
            bytes.cluster(16) == cluster, bytes.little(32, UInt64.self) == number
        else { return nil }
        records = Int(bytes.little(12, UInt32.self))
        end = Int(bytes.little(48, UInt32.self))
        isIncomplete = bytes.little(52, UInt32.self) & 1 != 0
        tableCRC = bytes.little(56)
    }
}

/// The first 192 bytes of every write batch.
struct WriteBatchHeader {
    static let size = 192
    static let alignment = 4_096
    static let maximumBytes = 8 << 20
    static let maximumRecords = 8_192

    var place: LogPosition
    var number: UInt64
    var synced: LogPosition
    var generationStart: LogPosition
    var length: Int
    var records: Int

    var generation: UInt64 { number >> 40 }

    /// `nil` unless the header is valid at this address in every respect.
    init?(_ bytes: UnsafeRawBufferPointer, at place: LogPosition, cluster: ClusterID, replica: ReplicaID, fileSize: Int)
    {
        guard bytes.count >= Self.size, bytes.little(0, UInt32.self) == 0x4752_5053,
            ClusterVersion(field: bytes.little(4, UInt16.self)).isKnown,
            bytes.little(32, UInt64.self) == place.raw, bytes.cluster(8) == cluster, bytes.replica(24) == replica,
            bytes.little(188, UInt32.self) == bytes.slice(0, 188).crc()
        else { return nil }
        self.place = place
        number = bytes.little(40)
        synced = LogPosition(bytes.little(48))
        generationStart = LogPosition(bytes.little(56))
        length = Int(bytes.little(64, UInt32.self))
        records = Int(bytes.little(68, UInt32.self))
        guard length > 0, length % Self.alignment == 0, length <= Self.maximumBytes,
            place.offset + length <= fileSize, records <= Self.maximumRecords,
            Self.size + records * WrittenRecord.size <= length
        else { return nil }
    }
}

/// One log record, without its payload. docs/reference/log.md describes the fields.
package struct WrittenRecord: Sendable {
    static let size = 64

    package enum Kind: UInt8, Sendable {
        case entry = 1
        case truncation, hardState, logStart, repair
    }

    /// The detail byte of an entry tells what kind of entry it is.
    static let data: UInt8 = 1
    static let membership: UInt8 = 2

    package var kind: Kind
    package var detail: UInt8
    package var shard: ShardID
    package var length: Int
    var offset: Int
    package var checksum: UInt32
    package var term: Term
    package var index: LogIndex
    var batch: UInt64
    var extra: UInt64
    package var previousTerm: Term
    /// Whether the payload was read and has the correct checksum.
    var isGood = false

    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count >= Self.size, let kind = Kind(rawValue: bytes[0]),
            bytes.little(60, UInt32.self) == bytes.slice(0, 60).crc()
        else { return nil }
        self.kind = kind
        detail = bytes[1]
        shard = ShardID(bytes.little(2))
        length = Int(bytes.little(4, UInt32.self))
        offset = Int(bytes.little(8, UInt32.self))
        checksum = bytes.little(12)
        term = Term(bytes.little(16))
        index = LogIndex(bytes.little(24))
        batch = bytes.little(32)
        extra = bytes.little(40)
        previousTerm = Term(bytes.little(48))
        guard shard.rawValue < 320 else { return nil }
    }

    /// Whether the payload is a membership.
    var hasVoters: Bool { kind == .logStart || ((kind == .entry || kind == .repair) && detail == Self.membership) }
}

/// The members of a Raft group.
struct Voters: Equatable {
    var voters: [ReplicaID]
    var learners: [ReplicaID]

    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count >= 4 else { return nil }
        let voterCount = Int(bytes.little(0, UInt16.self))
        let learnerCount = Int(bytes.little(2, UInt16.self))
        guard bytes.count == 4 + 8 * (voterCount + learnerCount) else { return nil }
        voters = (0..<voterCount).map { bytes.replica(4 + 8 * $0) }
        learners = (voterCount..<voterCount + learnerCount).map { bytes.replica(4 + 8 * $0) }
    }

    var quorum: Int { voters.count / 2 + 1 }

    func contains(_ replica: ReplicaID?) -> Bool { (voters + learners).contains { $0 == replica } }
}
