import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Requests log entries from a peer, to fill a hole or to get entries from before a snapshot.
struct RepairRequest: WireStruct {
    var shard: ShardID
    var range: IndexRange

    static let blank = RepairRequest(shard: .directory, range: IndexRange(from: .zero, through: .zero))
    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&range.from)
        try coder.field(&range.through)
        try coder.check(range.from > .zero && range.from <= range.through, "repair range", range.from.rawValue)
    }
}

/// The requested entries, starting with the first one, each with its checksum. The list is empty if the peer does not
/// have the first entry.
struct RepairReply {
    static let maximumEntries = 2_048

    var shard: ShardID
    /// The start of the requested range.
    var from: LogIndex
    /// If there are no entries: the first entry of the range that the peer can read, or `nil`.
    var next: LogIndex?
    /// If there are no entries: the term of the entry at `from`, if the peer's log starts right after this entry. The
    /// peer then knows the term, but no longer has the entry.
    var startTerm: Term?
    var entries: [RaftEntry]
}

/// This code is written by hand, because each payload must be copied only once and compared with its checksum.
extension RepairReply: WireValue {
    func encode(into writer: inout WireWriter) {
        writer.id(shard)
        writer.id(from)
        writer.id(next ?? .zero)
        writer.id(startTerm ?? .zero)
        writer.u32(UInt32(entries.count))
        for entry in entries {
            writer.id(entry.index)
            writer.id(entry.term)
            writer.u8(entry.kind.rawValue)
            writer.u32(UInt32(entry.payload.count))
            writer.u32(entry.payload.checksum)
            writer.raw(entry.payload.bytes)
        }
    }

    init(decoding reader: inout WireReader) throws(WireError) {
        self.init(shard: try reader.id(), from: try reader.id(), entries: [])
        try reader.field(&next)
        try reader.field(&startTerm)
        for _ in 0..<(try reader.count("repair entries", atMost: Self.maximumEntries)) {
            let index: LogIndex = try reader.id()
            let term: Term = try reader.id()
            var kind = EntryKind.noop
            try reader.field(&kind, "repair entry kind")
            let length = try reader.count("repair entry bytes", atMost: Limits.maximumEntryBytes)
            let checksum = try reader.u32()
            let payload = Slab(copying: try reader.raw(length))
            guard payload.checksum == checksum else {
                throw .invalid(field: "repair entry checksum", value: UInt64(checksum))
            }
            entries.append(RaftEntry(index: index, term: term, kind: kind, payload: payload))
        }
    }
}
