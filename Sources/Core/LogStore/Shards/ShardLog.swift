import SuanpanClearingModel
import SuanpanRaft

/// The log of one shard.
///
/// ```
/// append ──▶ `tail` changes, and a record is staged ──▶ a batch takes the record ──▶ `written` and `index` change
/// ```
struct ShardLog {
    let shard: ShardID
    var checkpoints: ShardCheckpoints
    /// The state of the log after all appends, including staged log records.
    private(set) var tail: ShardTail
    /// The state of the log according to the log records in batches. Staged records are not included.
    private(set) var written: ShardWritten
    /// Where each entry is that can be read back.
    var index: ShardIndex
    private var hasHoles = false

    /// Continues the log that the replay rebuilt.
    init(_ replay: ShardReplay) {
        shard = replay.shard
        checkpoints = replay.checkpoints
        tail = replay.tail
        written = replay.written
        index = replay.index
        hasHoles = !holes.isEmpty
    }

    /// The entries above the start of the written log that cannot be read, in ascending order.
    var holes: [IndexRange] { index.gaps(after: written.start.index, through: written.last) }

    // MARK: - Staging

    /// Appends an entry, which must follow the last entry.
    mutating func append(_ entry: RaftEntry) -> StagedRecord {
        precondition(entry.index == tail.last.next, "entry \(entry.index) after \(tail.last)")
        precondition(entry.term >= tail.lastTerm, "the term of the log fell")
        let record = StagedRecord(entry, .entry, shard, after: tail.lastTerm)
        tail.extend(to: entry.index, entry.term)
        if entry.kind == .configuration, let membership = try? Membership(decoding: entry.payload) {
            tail.setConfiguration(entry.index, membership)
        }
        return record
    }

    /// Replaces an entry with a peer's copy. The entry must not be above the last entry.
    mutating func repair(_ entry: RaftEntry) -> StagedRecord {
        precondition(entry.index <= tail.last, "a repair of entry \(entry.index) past the log's end")
        tail.setTerm(entry.index, entry.term)
        // The peer's entry may differ from the unreadable entry. So the old membership may be wrong.
        tail.configurations.removeAll { $0.index == entry.index }
        if entry.kind == .configuration, entry.index > tail.start.index,
            let membership = try? Membership(decoding: entry.payload)
        {
            tail.setConfiguration(entry.index, membership)
        }
        return StagedRecord(entry, .repair, shard, after: tail.term(at: entry.index.previous) ?? .zero)
    }

    /// Truncates the entries from `entry` on.
    mutating func truncate(from entry: LogIndex, term: Term) -> StagedRecord {
        precondition(entry > tail.start.index, "truncation at or below the log's start")
        tail.truncate(from: entry)
        var header = RecordHeader(kind: .truncation, shard: shard, term: term, index: entry)
        header.previousTerm = tail.lastTerm.rawValue
        return StagedRecord(header: header)
    }

    mutating func set(_ state: HardState) -> StagedRecord {
        if state.isRecovering, !tail.hard.isRecovering { tail.fenceTerm = state.term }
        tail.hard = state
        return StagedRecord(header: RecordHeader(shard, tail.hard, tail.fenceTerm))
    }

    /// Moves the log's start. The entries above the new start stay if the log has the start's entry with the same term.
    mutating func move(to start: LogStart) -> StagedRecord {
        let keep = tail.last >= start.index && tail.term(at: start.index) == start.term
        tail.move(to: start, keepingSuffix: keep)
        return StagedRecord(start, shard, last: tail.last, lastTerm: tail.lastTerm, keepsSuffix: keep)
    }

    // MARK: - Writing

    /// The hard state and the log start of the shard, according to the batches. Every segment and every generation
    /// opens with these log records.
    var openingRecords: [StagedRecord] {
        [
            StagedRecord(header: RecordHeader(shard, written.hard, written.fenceTerm)),
            StagedRecord(written.start, shard, last: written.last, lastTerm: written.lastTerm, keepsSuffix: true),
        ]
    }

    /// Updates the log when a staged log record gets its position in a write batch. `header` contains this position.
    /// - Returns: whether the record removed the shard's last hole.
    mutating func place(_ header: RecordHeader, _ start: (LogStart, keepsSuffix: Bool)?, in segment: UInt64) -> Bool {
        switch header.kind {
        case .entry:
            index.cut(from: header.index)
            index.place(EntryRef(header), segment: segment)
            written.last = header.index
            written.lastTerm = header.term
        case .repair:
            index.place(EntryRef(header), segment: segment)
            if header.index == written.last { written.lastTerm = header.term }
        case .truncation:
            index.cut(from: header.index)
            written.last = min(written.last, header.index.previous)
            written.lastTerm = Term(header.previousTerm)
        case .hardState:
            written.hard = HardState(header)
            written.fenceTerm = Term(header.previousTerm)
        case .lost: preconditionFailure("a mark of lost records outside of a table")
        case .logStart:
            guard let (start, keepsSuffix) = start else { preconditionFailure("a log start without its membership") }
            // Committed entries stay readable. Other entries may differ from the entries that the snapshot covers.
            if !keepsSuffix { index.cut(from: written.hard.commit.next) }
            written.start = start
            written.last = LogIndex(header.extra)
            written.lastTerm = Term(header.previousTerm)
        }
        // A repair fills a hole. A truncation or a higher log start can remove a hole.
        guard hasHoles, header.kind != .hardState, holes.isEmpty else { return false }
        hasHoles = false
        return true
    }

    /// Makes a hole of these entries, because they cannot be read back.
    mutating func lose(_ range: IndexRange) {
        index.remove(range)
        hasHoles = !holes.isEmpty
    }
}
