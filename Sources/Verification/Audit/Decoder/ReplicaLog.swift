import SuanpanClearingModel

/// The address of one entry in a node's files. It has 24 bytes, because there may be tens of millions of entries.
package struct EntryRef: Equatable {
    /// 0 means a hole: the entry cannot be read, and nothing is known about it.
    var segment: UInt32 = 0
    var offset: UInt32 = 0
    /// The low 24 bits are the length. Then comes the kind (noop, data, membership). Bit 31 means that the payload is
    /// damaged.
    private var lengthAndKind: UInt32 = 0
    package var checksum: UInt32 = 0
    package private(set) var term = Term.zero

    static let hole = EntryRef()
    private init() {}

    init(_ record: WrittenRecord, segment: UInt64) {
        self.segment = UInt32(truncatingIfNeeded: segment)
        offset = UInt32(record.offset)
        lengthAndKind = UInt32(record.length) | UInt32(record.detail & 3) << 24 | (record.isGood ? 0 : 1 << 31)
        checksum = record.checksum
        term = record.term
    }

    var isHole: Bool { segment == 0 }
    package var isDamaged: Bool { lengthAndKind >> 31 != 0 }
    var isReadable: Bool { !isHole && !isDamaged }
    package var length: Int { Int(lengthAndKind & 0xFF_FFFF) }
    var kind: UInt8 { UInt8(lengthAndKind >> 24 & 3) }

    /// Whether two replicas have the same entry.
    func matches(_ other: EntryRef) -> Bool {
        term == other.term && checksum == other.checksum && length == other.length && kind == other.kind
    }
}

/// Term and vote from the last hard state of a shard.
package struct DurableVote: Hashable, Sendable {
    package var term = Term.zero
    package var vote: ReplicaID?
    /// The replica does not know what it has forgotten, so it does not vote.
    package var isRecovering = false
    /// The highest commit index in any trusted hard state so far. Everything up to here is committed for ever.
    package var hint = LogIndex.zero

    package init() {}
}

/// The log of one shard, as the log records of one node describe it (docs/reference/log.md, "Replaying").
struct ReplicaLog {
    /// If a gap has more entries than this, the log record is broken.
    static let maximumGap: UInt64 = 1 << 26

    private(set) var hasRecords = false
    /// The last entry of the log when its oldest remaining segment began.
    private(set) var base: UInt64 = 0
    private var baseTerm: UInt64 = 0
    /// All entries after this index are in `refs`; some may be holes. A repair can lower it, because it may bring
    /// entries from before `base`.
    private(set) var floor: UInt64 = 0
    private(set) var refs: [EntryRef] = []
    /// The last entry before the log's start.
    private(set) var startIndex: UInt64 = 0
    private(set) var startTerm: UInt64 = 0
    private var isStarted = false
    /// The term of the last entry, according to its own log record or to the record after it.
    private(set) var endTerm: UInt64 = 0
    private(set) var hardState = DurableVote()
    var hint: UInt64 { hardState.hint.rawValue }
    /// The highest commit index of a hard state that was not beyond the end of the log. A higher one refers to lost
    /// entries.
    private(set) var vouched: UInt64 = 0
    /// Records were lost, and no later one has said where the log ends. So its last entries may have been replaced.
    private var isEndSuspect = false
    /// The commit index of the last hard state behind lost records. It counts once the end is no longer suspect.
    private var deferredHint = LogIndex.zero
    /// The memberships with the indexes from which they are in force, in ascending order.
    private(set) var memberships: [(index: UInt64, voters: Voters)] = []

    var last: UInt64 { floor + UInt64(refs.count) }

    /// Whether every entry of the node's segments can be read.
    var hasAllEntries: Bool { refs.dropFirst(Int(max(floor, base, startIndex) - floor)).allSatisfy(\.isReadable) }

    /// The entry at an index; `nil` outside the log, and for a hole.
    @inline(__always)
    func ref(_ index: UInt64) -> EntryRef? {
        guard index > floor, index <= last else { return nil }
        let ref = refs[Int(index - floor - 1)]
        return ref.isHole ? nil : ref
    }

    /// The term of an entry, or of the log's start; `nil` if it is unknown.
    func term(_ index: UInt64) -> UInt64? {
        if let ref = ref(index) { return ref.term.rawValue }
        return index == base ? baseTerm : index == startIndex ? startTerm : nil
    }

    /// The term of the last entry whose term is known.
    var lastTerm: UInt64 {
        stride(from: last, to: floor, by: -1).lazy.compactMap(term).first ?? baseTerm
    }

    /// The log that ends with the latest term, and of those the longest one.
    static func newest(of logs: [ReplicaLog]) -> ReplicaLog? {
        logs.max { ($0.lastTerm, $0.last) < ($1.lastTerm, $1.last) }
    }

    /// The membership in force at an index.
    func voters(at index: UInt64) -> Voters? { memberships.last { $0.index <= index }?.voters }

    /// Whether a checkpoint of this node shows that the entries here are the committed ones, up to its index.
    func isVouchedFor(by checkpoint: CheckpointFile) -> Bool {
        !isEndSuspect || term(checkpoint.index) == checkpoint.term
    }

    // MARK: - Replaying records

    /// Records may be missing before the next one (docs/reference/log.md, "What lost records mean").
    mutating func noteLoss() {
        isEndSuspect = true
        deferredHint = .zero
    }

    /// Applies the next record of the log. Returns `false` if the record contradicts the format.
    mutating func apply(_ record: WrittenRecord, segment: UInt64, membership: Voters?) -> Bool {
        hasRecords = true
        let index = record.index.rawValue
        let term = record.term.rawValue
        let previousTerm = record.previousTerm.rawValue
        switch record.kind {
        case .hardState:
            hardState.term = record.term
            hardState.isRecovering = record.detail & 1 != 0
            hardState.vote = record.extra == 0 ? nil : withUnsafeBytes(of: record.extra.littleEndian) { $0.replica(0) }
            // Only the last hint is kept: a node that restarts with replaced entries takes its higher hints back.
            if isEndSuspect { deferredHint = record.index } else { trust(hint: record.index) }
        case .truncation:
            guard index > 0, end(at: index - 1, previousTerm) else { return false }
            confirmEnd()
        case .entry:
            guard plausible(record), index > startIndex, end(at: index - 1, previousTerm) else { return false }
            refs.append(EntryRef(record, segment: segment))
            endTerm = term
            if let membership { memberships.append((index, membership)) }
            confirmEnd()
        case .repair:
            guard plausible(record), index > 0, index <= last else { return false }
            if record.isGood, reach(down: index) { refs[Int(index - floor - 1)] = EntryRef(record, segment: segment) }
            if index == last { endTerm = term }
        case .logStart:
            guard let membership, index <= 1 << 62, record.extra <= 1 << 62 else { return false }
            guard start(index, term, newLast: record.extra, previousTerm, membership) else { return false }
            confirmEnd()
        }
        return true
    }

    private mutating func trust(hint: LogIndex) {
        hardState.hint = max(hardState.hint, hint)
        if hint.rawValue <= last { vouched = max(vouched, hint.rawValue) }
    }

    /// A record has named the end of the log, and the entries that may have been replaced are holes now.
    private mutating func confirmEnd() {
        if isEndSuspect { trust(hint: deferredHint) }
        isEndSuspect = false
    }

    private func plausible(_ record: WrittenRecord) -> Bool {
        record.length < 1 << 24 && record.term.rawValue >> 53 == 0 && record.detail <= 2
            && record.index.rawValue <= 1 << 62
    }

    /// Makes room for an entry before `base`. Returns `false` if it is too far away; such an entry is ignored.
    private mutating func reach(down index: UInt64) -> Bool {
        guard index <= floor else { return true }
        guard floor - index < Self.maximumGap else { return false }
        refs.insert(contentsOf: repeatElement(.hole, count: Int(floor - index + 1)), at: 0)
        floor = index - 1
        return true
    }

    /// - Parameter previousTerm: the term of the entry before `index`.
    private mutating func truncate(from index: UInt64, after previousTerm: UInt64) {
        guard index <= last else { return }
        refs.removeLast(Int(min(last - index + 1, UInt64(refs.count))))
        memberships.removeAll { $0.index >= index && $0.index > startIndex }
        // The removed entries may have been in segments that are deleted.
        if index <= base {
            base = index - 1
            baseTerm = previousTerm
        }
        floor = min(floor, base)
        endTerm = term(index - 1) ?? previousTerm
    }

    /// A log record tells that the log ends at `index` with an entry of this term. If the last entry here has another
    /// term, then a truncation and the entries after it were lost. All entries that are not known to be committed may
    /// then be wrong (docs/reference/log.md, "Replaying").
    private mutating func end(at index: UInt64, _ term: UInt64) -> Bool {
        if index < last { truncate(from: index + 1, after: term) }
        if isStarted, endTerm != term { distrust(through: last) }
        guard fill(through: index) else { return false }
        endTerm = term
        return true
    }

    /// Adds holes until the log ends at `index`.
    private mutating func fill(through index: UInt64) -> Bool {
        guard index > last else { return true }
        guard index - last <= Self.maximumGap else { return false }
        refs.append(contentsOf: repeatElement(.hole, count: Int(index - last)))
        return true
    }

    /// Turns the entries up to `index` into holes, except those that are known to be committed.
    private mutating func distrust(through index: UInt64) {
        for index in stride(from: index, to: max(hint, base), by: -1) { refs[Int(index - floor - 1)] = .hole }
    }

    /// - Parameters:
    ///   - newLast: the last entry of the log.
    ///   - lastTerm: its term.
    private mutating func start(
        _ index: UInt64, _ term: UInt64, newLast: UInt64, _ lastTerm: UInt64, _ voters: Voters
    ) -> Bool {
        defer { isStarted = true }
        // If there are entries already, the original start of the log is damaged. These entries keep their indexes.
        if !isStarted, refs.isEmpty {
            // The earlier entries were in segments that are deleted.
            (base, baseTerm) = newLast > index ? (newLast, lastTerm) : (index, term)
            floor = base
            endTerm = baseTerm
            startIndex = index
            startTerm = term
            memberships = [(index, voters)]
            return true
        }
        let stays = newLast > index || index < base || (index <= last && self.term(index) == term)
        if stays {
            // The log's start moves to an entry that cannot be read. So the entries before it may be wrong.
            if index > max(startIndex, floor), index <= last, isStarted, ref(index)?.isReadable != true {
                distrust(through: index)
            }
            if newLast < base {
                truncate(from: base + 1, after: baseTerm)
            } else if !end(at: newLast, lastTerm) {
                return false
            }
        } else {
            truncate(from: max(index, base) + 1, after: term)
            endTerm = term
            memberships.removeAll { $0.index > index }
            // Of the entries that the snapshot covers, only those that are known to be committed stay readable.
            distrust(through: last)
            if index > last, !fill(through: index) {
                base = index
                baseTerm = term
                floor = index
                refs = []
            }
        }
        startIndex = index
        startTerm = term
        if memberships.last?.index ?? 0 <= index, memberships.last?.voters != voters {
            memberships.removeAll { $0.index == index }
            memberships.append((index, voters))
        }
        return true
    }
}
