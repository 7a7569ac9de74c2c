import SuanpanClearingModel

/// Provides the entries of a replay for reading them again.
protocol EntrySource: AnyObject {
    /// Copies `target.count` bytes of an entry's payload, from `offset` on. Returns `false` if they cannot be read.
    func read(_ index: UInt64, _ offset: Int, into target: UnsafeMutableRawBufferPointer) -> Bool
}

/// Entries in memory. The payloads are not copied, so they must stay valid.
final class EntriesInMemory: EntrySource {
    private var payloads: [UnsafeRawBufferPointer] = []

    func add(_ payload: UnsafeRawBufferPointer, at index: UInt64) {
        while UInt64(payloads.count) + 1 < index { payloads.append(UnsafeRawBufferPointer(start: nil, count: 0)) }
        payloads.append(payload)
    }

    func read(_ index: UInt64, _ offset: Int, into target: UnsafeMutableRawBufferPointer) -> Bool {
        guard index > 0, index <= UInt64(payloads.count) else { return false }
        let payload = payloads[Int(index) - 1]
        guard offset + target.count <= payload.count else { return false }
        target.copyMemory(from: payload.slice(offset, target.count))
        return true
    }
}

/// The decisions of one shard's replay, by position and by id. It needs one byte for each record, eight for each
/// id, and sixteen for each entry.
///
/// Two records can decide the same id: first it is reserved, and then another record ends the reservation. Each
/// position keeps its own outcome. The id has the last one.
final class OutcomeStore {
    private let entries: any EntrySource
    /// The key for the fingerprints of ids. No id is decided before the shard has the secret from which it is made.
    var key = SipKey(k0: 0, k1: 0)
    /// The bits of a fingerprint that the ledgers keep.
    var mask = UInt64.max
    /// For each id, the ordinal of the record that decided it last. A table covers `tableSpan` ordinals at most, and a
    /// later table counts before an earlier one. `ids` is the last one.
    private(set) var ids = IDTable(from: 0)
    private var earlierIDs: [IDTable] = []
    var tableSpan = IDTable.span
    /// Unsupported records of days that were not open. Other records with this outcome have a slot.
    var withoutSlot: Set<UInt64> = []
    /// Σ `Slot.digest` of the final slots so far, and what it was before each entry.
    private var digest: UInt64 = 0
    private let digests = Column<UInt64>()
    /// The index of the first entry. `firstOrdinals` has the first ordinal of this entry and of each later one.
    private var firstIndex: UInt64 = 0
    private let firstOrdinals = Column<UInt64>()
    /// Outcome codes, starting at `baseOrdinal`. 0 means that the id was decided earlier.
    private let codes = Column<UInt8>()
    private var baseOrdinal: UInt64 = 0
    /// The header that was read last. A journal has many lines of one entry in a row.
    private var lastHead: (index: UInt64, ledgerTime: UInt64, window: UInt32)?

    init(entries: any EntrySource) { self.entries = entries }

    /// Starts a data entry. The caller then calls `append` for each of its records. Returns the number of the first
    /// record. This is its ordinal if the ordinals in the log have no gap.
    func beginEntry(_ index: UInt64, firstOrdinal: UInt64, records: Int) -> UInt64 {
        if firstOrdinals.count == 0 {
            firstIndex = index
            baseOrdinal = firstOrdinal
            ids = IDTable(from: firstOrdinal)
        }
        // There may be entries without records before this one. They get the ordinal of the next record.
        while firstIndex + UInt64(firstOrdinals.count) <= index {
            firstOrdinals.append(end)
            digests.append(digest)
        }
        if end + UInt64(records) - ids.from > tableSpan {
            earlierIDs.insert(ids, at: 0)
            ids = IDTable(from: end)
        }
        ids.reserve(records)
        codes.reserve(codes.count + records)
        return end
    }

    @inline(__always)
    func append(_ code: UInt8) { codes.append(code) }

    /// The ordinal after the last record.
    private var end: UInt64 { baseOrdinal + UInt64(codes.count) }

    /// The ordinals of all records.
    var ordinals: Range<UInt64> { baseOrdinal..<end }

    /// The ordinal of the record at a position; `nil` if the replay has not seen it.
    func ordinal(index: UInt64, slot: Int) -> UInt64? {
        guard index >= firstIndex, index < firstIndex + UInt64(firstOrdinals.count) else { return nil }
        let at = Int(index - firstIndex)
        let ordinal = firstOrdinals[at] + UInt64(slot)
        return ordinal < (at + 1 < firstOrdinals.count ? firstOrdinals[at + 1] : end) ? ordinal : nil
    }

    /// The outcome code of a record; 0 if its id was decided earlier.
    subscript(ordinal: UInt64) -> UInt8 { codes[Int(ordinal - baseOrdinal)] }

    /// The position of a record.
    func place(of ordinal: UInt64) -> (index: UInt64, slot: Int)? {
        guard ordinal >= baseOrdinal, ordinal < end else { return nil }
        let low = (0..<firstOrdinals.count).partitionPoint { firstOrdinals[$0] <= ordinal }
        guard low > 0 else { return nil }
        return (firstIndex + UInt64(low - 1), Int(ordinal - firstOrdinals[low - 1]))
    }

    func id(at ordinal: UInt64) -> IDWords? {
        place(of: ordinal).flatMap { id(index: $0.index, slot: $0.slot) }
    }

    func id(index: UInt64, slot: Int) -> IDWords? { read(IDWords(), index, Self.offset(of: slot)) }

    func instruction(at place: (index: UInt64, slot: Int)) -> Instruction? {
        read(Instruction.queryOrVoid(.none), place.index, Self.offset(of: place.slot))
    }

    /// Ledger time and window of an entry, from its header.
    func head(index: UInt64) -> (ledgerTime: UInt64, window: UInt32)? {
        if let lastHead, lastHead.index == index { return (lastHead.ledgerTime, lastHead.window) }
        guard let time = read(UInt64(0), index, 8), let window = read(UInt32(0), index, 36) else { return nil }
        lastHead = (index, time, window)
        return (time, window)
    }

    private static func offset(of slot: Int) -> Int { EntryHead.size + slot * EntryHead.recordSize }

    /// Reads bytes of an entry from the log into a copy of `value`.
    private func read<T>(_ value: T, _ index: UInt64, _ offset: Int) -> T? {
        var value = value
        return withUnsafeMutableBytes(of: &value) { entries.read(index, offset, into: $0) } ? value : nil
    }

    func fingerprint(of id: IDWords) -> UInt64 { withUnsafeBytes(of: id) { key.hash($0) } }

    /// The slot that a ledger writes for an id.
    @inline(__always)
    func slot(_ id: IDWords, _ fingerprint: UInt64, ordinal: UInt64, outcome: UInt8) -> Slot {
        let mixed = (id.parties &* 0x9E37_79B9_7F4A_7C15 &+ id.dayAndSequence) &* 0xBF58_476D_1CE4_E5B9
        let tag = mask == .max ? mixed >> 56 : id.dayAndSequence
        return Slot(fingerprint: fingerprint & mask, word: ordinal | UInt64(outcome) << 48 | tag << 56)
    }

    /// The outcome code of a record's final slot; 0 if it wrote none.
    func finalCode(at ordinal: UInt64) -> UInt8 {
        guard let outcome = Outcome(rawValue: self[ordinal]), outcome.isKept, outcome != .reserved else { return 0 }
        return outcome == .unsupported && withoutSlot.contains(ordinal) ? 0 : outcome.rawValue
    }

    /// Σ `Slot.digest` of the replay's final slots below an ordinal; `nil` if the log cannot be read any more.
    ///
    /// - Precondition: the ordinal is in `ordinals`, or at their end.
    func digest(below ordinal: UInt64) -> UInt64? {
        guard let (index, count) = place(of: ordinal) else { return digest }
        var sum = digests[Int(index - firstIndex)]
        for earlier in ordinal - UInt64(count)..<ordinal where finalCode(at: earlier) != 0 {
            guard let id = id(at: earlier) else { return nil }
            sum &+= slot(id, fingerprint(of: id), ordinal: earlier, outcome: self[earlier]).digest
        }
        return sum
    }

    /// The last ordinal under a fingerprint that `verify` accepts, and the cell of `ids` for the next one.
    @inline(__always)
    func find(_ fingerprint: UInt64, verify: (UInt64) -> Bool) -> (ordinal: UInt64?, cell: Int) {
        var found = ids.find(fingerprint, verify: verify)
        if earlierIDs.isEmpty { return found }
        for table in earlierIDs where found.ordinal == nil {
            found.ordinal = table.find(fingerprint, verify: verify).ordinal
        }
        return found
    }

    /// The ordinal of the record that decided an id last, and the cell of `ids` for this id.
    @inline(__always)
    func find(_ id: IDWords, fingerprint: UInt64) -> (ordinal: UInt64?, cell: Int) {
        find(fingerprint) { self.id(at: $0) == id }
    }

    /// The cell of an id whose last record is known. If that record is not in `ids`, it is the free cell for the id.
    func cell(of ordinal: UInt64, fingerprint: UInt64) -> Int { ids.find(fingerprint) { $0 == ordinal }.cell }

    /// Writes the record that decided the id into its cell.
    @inline(__always)
    func fill(_ cell: Int, _ id: IDWords, _ fingerprint: UInt64, ordinal: UInt64, outcome: Outcome) {
        ids.fill(cell, fingerprint: fingerprint, ordinal: ordinal)
        if outcome != .reserved { digest &+= slot(id, fingerprint, ordinal: ordinal, outcome: outcome.rawValue).digest }
    }

    /// The ordinal of the record that decided an id last; `nil` if it was not decided.
    func find(_ id: IDWords) -> UInt64? { find(id, fingerprint: fingerprint(of: id)).ordinal }
}
