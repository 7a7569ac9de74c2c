import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanRaft
import SuanpanWire

/// What a log record says. The log contains the raw values, so they never change.
enum RecordKind: UInt8 {
    /// The next entry of a shard.
    case entry = 1
    /// The shard's entries from `index` on are removed.
    case truncation = 2
    /// The `HardState` of the shard.
    case hardState = 3
    /// The shard's log starts after `index`. The record also names the last entry of the log.
    case logStart = 4
    /// A new copy of an entry that could not be read, or an entry below the log's start that this node never had. A
    /// repair does not truncate the log.
    case repair = 5
    /// Log records of the shard were lost near this offset. Only segment tables contain this kind.
    case lost = 6
}

/// The 64 bytes that describe one log record. A batch contains them, and so does the table of the segment.
struct RecordHeader {
    static let size = 64

    var kind: RecordKind
    /// Entry, repair: the `EntryKind`. Hard state: 1 if recovering. Lost: 1 if a hard state may be lost.
    var detail: UInt8 = 0
    var shard: ShardID
    var payloadLength: UInt32 = 0
    /// Where the payload begins, counted from the start of the segment.
    var payloadOffset: UInt32 = 0
    var payloadChecksum: UInt32 = 0
    /// Entry, repair: the entry's term. Truncation: the leader's term. Hard state: the current term. Log start: the
    /// term of the entry at `index`.
    var term: Term
    /// Entry, repair: the entry's index. Truncation: the first removed entry. Hard state: the commit hint. Log start:
    /// the last entry before the start.
    var index: LogIndex
    /// The number of the batch that contains the record.
    var batch: UInt64 = 0
    /// Entry, repair: the ordinal of the first payment. Hard state: the vote, with the node in the low 32 bits and the
    /// incarnation in the high 32 bits. Log start: the last entry of the log.
    var extra: UInt64 = 0
    /// Entry, repair: the term of the entry before, or 0 for a repair at or below the log's start. Truncation: the term
    /// of the entry before `index`. Hard state: the term in which the fence was set. Log start: the term of the log's
    /// last entry.
    var previousTerm: UInt64 = 0
    /// Entry, repair: the number of payments in the entry.
    var recordCount: UInt32 = 0

    func encode(into writer: inout some ByteSink & ~Copyable) {
        let start = writer.count
        writer.u8(kind.rawValue)
        writer.u8(detail)
        writer.id(shard)
        writer.u32(payloadLength)
        writer.u32(payloadOffset)
        writer.u32(payloadChecksum)
        writer.id(term)
        writer.id(index)
        writer.u64(batch)
        writer.u64(extra)
        writer.u64(previousTerm)
        writer.u32(recordCount)
        writer.u32(writer.checksum(from: start))
    }

    /// Only in segment tables: this bit of `detail` says that the payload could not be read.
    static let unreadableBit: UInt8 = 0x80

    var isUnreadable: Bool { detail & Self.unreadableBit != 0 }
    /// The kind of the entry, for an entry record or a repair record.
    var entryKind: EntryKind { EntryKind(rawValue: detail & ~Self.unreadableBit) ?? .data }
    var isEntry: Bool { kind == .entry || kind == .repair }
    /// Whether log replay needs the payload. This is true if the payload is a membership.
    var wantsPayload: Bool { kind == .logStart || isEntry && entryKind == .configuration }
}

extension RecordHeader {
    /// Reads a header. Returns `nil` if the checksum is wrong, or if the format does not know a value.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count == Self.size, let kind = RecordKind(rawValue: bytes[0]), FileFormat.isIntact(bytes) else {
            return nil
        }
        self.kind = kind
        detail = bytes[1]
        shard = FileFormat.id(bytes, 2)
        payloadLength = FileFormat.load(bytes, 4)
        payloadOffset = FileFormat.load(bytes, 8)
        payloadChecksum = FileFormat.load(bytes, 12)
        term = FileFormat.id(bytes, 16)
        index = FileFormat.id(bytes, 24)
        batch = FileFormat.load(bytes, 32)
        extra = FileFormat.load(bytes, 40)
        previousTerm = FileFormat.load(bytes, 48)
        recordCount = FileFormat.load(bytes, 56)
        guard Int(shard.rawValue) < ShardSet.capacity else { return nil }
    }

    /// The header of a hard state record, with the term in which the shard's last recovery began.
    init(_ shard: ShardID, _ hard: HardState, _ fenceTerm: Term) {
        let vote = hard.vote.map { UInt64($0.node.rawValue) | UInt64($0.incarnation.rawValue) << 32 }
        self.init(
            kind: .hardState, detail: hard.isRecovering ? 1 : 0, shard: shard, term: hard.term, index: hard.commit,
            extra: vote ?? 0, previousTerm: fenceTerm.rawValue)
    }
}

extension HardState {
    init(_ record: RecordHeader) {
        let vote = record.extra
        let replica = ReplicaID(
            node: NodeID(UInt32(truncatingIfNeeded: vote)), incarnation: Incarnation(UInt32(vote >> 32)))
        self.init(
            term: record.term, vote: vote == 0 ? nil : replica, commit: record.index,
            isRecovering: record.detail & 1 != 0)
    }
}

/// The position of an entry in a segment. It contains the fields of the record header that a read needs.
struct EntryRef {
    var index: LogIndex
    var term: Term
    var firstOrdinal: UInt64
    var offset: UInt32
    var length: UInt32
    var checksum: UInt32
    var recordCount: UInt32
    var kind: EntryKind

    init(_ record: RecordHeader) {
        index = record.index
        term = record.term
        firstOrdinal = record.extra
        offset = record.payloadOffset
        length = record.payloadLength
        checksum = record.payloadChecksum
        recordCount = record.recordCount
        kind = record.entryKind
    }

    var end: Int { Int(offset) + Int(length) }
    var endOrdinal: UInt64 { firstOrdinal + UInt64(recordCount) }
}
