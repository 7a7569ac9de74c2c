import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// A log record that is not in a batch yet.
struct StagedRecord {
    /// The record's header. The batch adds its own number, and the offset, length and checksum of the payload.
    var header: RecordHeader
    var payload: Slab?
    /// The new start of the log, if this is a log start record.
    var start: LogStart?
    var keepsSuffix = false

    var entry: RaftEntry? {
        guard header.isEntry, let payload else { return nil }
        return RaftEntry(index: header.index, term: header.term, kind: header.entryKind, payload: payload)
    }

    var bytes: Int { RecordHeader.size + (payload?.count ?? 0) }
}

extension StagedRecord {
    /// An entry record or a repair record. `previous` is the term of the entry before it.
    init(_ entry: RaftEntry, _ kind: RecordKind, _ shard: ShardID, after previous: Term) {
        header = RecordHeader(kind: kind, shard: shard, term: entry.term, index: entry.index)
        header.detail = entry.kind.rawValue
        header.previousTerm = previous.rawValue
        if entry.kind == .data, let ledger = EntryHeader.peek(entry.payload.bytes) {
            header.extra = ledger.firstOrdinal.rawValue
            header.recordCount = UInt32(ledger.recordCount)
        }
        payload = entry.payload
    }

    /// A log start record. `last` is the last entry of the shard's log.
    init(_ start: LogStart, _ shard: ShardID, last: LogIndex, lastTerm: Term, keepsSuffix: Bool) {
        header = RecordHeader(kind: .logStart, shard: shard, term: start.term, index: start.index)
        header.extra = last.rawValue
        header.previousTerm = lastTerm.rawValue
        payload = start.membership.encoded()
        self.start = start
        self.keepsSuffix = keepsSuffix
    }
}
