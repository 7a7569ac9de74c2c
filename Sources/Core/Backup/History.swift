import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// Consecutive entries of one shard and one term.
package struct Piece: WireStruct {
    var before: LogEnd
    var end: LogEnd
    var length: UInt32 = 0
    var checksum: UInt32 = 0
    /// The file and the offset of the piece's bytes. These two fields are not encoded.
    var file = ""
    var offset = 0

    var isEmpty: Bool { before.index == end.index }

    package static let blank = Piece(before: .blank, end: .blank)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&before)
        try coder.field(&end)
        try coder.field(&length)
        try coder.field(&checksum)
        try coder.check(
            before.shard == end.shard && before.index <= end.index && length < Limits.maximumFrameBytes, "piece", length
        )
    }

    package static func bytes(of entries: some Collection<RaftEntry>) -> Slab {
        var builder = SlabBuilder(capacity: entries.reduce(0) { $0 + 8 + $1.payload.count })
        for entry in entries {
            builder.u32(UInt32(entry.kind.rawValue))
            builder.u32(UInt32(entry.payload.count))
            builder.append(entry.payload.bytes)
        }
        return builder.seal()
    }

    package static func entries(in bytes: Slab, after index: LogIndex, term: Term) throws(WireError) -> [RaftEntry] {
        var entries: [RaftEntry] = []
        try scan(bytes, after: LogEnd(.directory, index: index, term: term, ledgerTime: .zero), term: term) {
            entries.append(RaftEntry(index: $0.index, term: term, kind: $1, payload: Slab(copying: $2)))
        }
        return entries
    }

    /// Calls `body` with the log position, the kind and the payload of each entry, and returns the last position.
    @discardableResult
    static func scan(
        _ bytes: Slab, after before: LogEnd, term: Term,
        _ body: (LogEnd, EntryKind, UnsafeRawBufferPointer) -> Void = { _, _, _ in }
    ) throws(WireError) -> LogEnd {
        defer { withExtendedLifetime(bytes) {} }
        var reader = WireReader(bytes.bytes)
        var mark = before
        var kind = EntryKind.noop
        while reader.left > 0 {
            try reader.field(&kind, "entry kind")
            try reader.zeros(3, "entry kind")
            let payload = try reader.raw(try reader.count("entry bytes", atMost: Limits.maximumEntryBytes))
            mark.index = mark.index.next
            mark.term = term
            if kind == .data {
                guard let header = EntryHeader.peek(payload) else { throw .invalid(field: "entry", value: 0) }
                mark.ledgerTime = header.ledgerTime
            }
            body(mark, kind, payload)
        }
        return mark
    }
}

/// The head of a log file.
struct Pieces: WireStruct {
    var all: [Piece]

    static let blank = Pieces(all: [])
    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.list(&all, "pieces", atMost: 1 << 16)
    }
}

extension LogEnd {
    /// Whether two log positions with the same index can name the same entry. A cluster that was started from old disk
    /// images uses terms twice, but not ledger times.
    func agrees(with other: LogEnd) -> Bool {
        (term == other.term || min(term, other.term) == .zero)
            && (ledgerTime == other.ledgerTime || min(ledgerTime, other.ledgerTime) == .zero)
    }
}

/// A base, and the name of its file. The beginning of a log has none.
typealias StoredBase = (name: String, base: BackupBase)

/// The pieces of a shard that follow each other without a gap.
struct History {
    var start: LogEnd
    var pieces: [Piece] = []

    var shard: ShardID { start.shard }
    var end: LogEnd { pieces.last?.end ?? start }

    /// The position of the piece that has this entry.
    func position(of index: LogIndex) -> Int { pieces.partitionPoint { $0.end.index < index } }

    func term(at index: LogIndex) -> Term? {
        guard start.index <= index, index <= end.index else { return nil }
        return index == start.index ? start.term : pieces[position(of: index)].end.term
    }

    /// The bases from which this history can be restored, the highest checkpoint first.
    ///
    /// - Parameter isHopeful: includes those that may become usable when the history has grown.
    func bases(among all: [StoredBase], isHopeful: Bool = false) -> [StoredBase] {
        let counting = all.filter { _, base in
            guard base.through.shard == shard, start.index < base.first else { return false }
            guard let term = term(at: base.through.index) else { return isHopeful && base.through.term >= end.term }
            return term == base.through.term
        }
        return counting.sorted { ($0.base.checkpoint, $0.name) > ($1.base.checkpoint, $1.name) }
            + (start.index == .zero ? [("", BackupBase(through: start))] : [])
    }
}

extension History {
    /// An empty history whose first entry will follow `index`.
    init(of shard: ShardID, after index: LogIndex = .zero) {
        start = LogEnd(shard, index: index, term: .zero, ledgerTime: .zero)
    }
}
