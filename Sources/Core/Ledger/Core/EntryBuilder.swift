import SuanpanClearingModel
import SuanpanWire

/// An entry that is being filled. Records are copied once, directly to their final position after the header. Sections
/// and facts are collected separately, and follow the records when the entry is sealed.
package struct EntryBuilder: ~Copyable {
    private var slab: SlabBuilder
    private var sections = WireWriter()
    private var facts: [Fact] = []
    package private(set) var recordCount = 0
    package private(set) var sectionCount = 0

    package init() {
        slab = SlabBuilder(capacity: Limits.maximumEntryBytes)
        slab.zeros(EntryHeader.size)
    }

    package var isEmpty: Bool { recordCount == 0 && sectionCount == 0 }
    /// Number of records that still fit.
    package var recordRoom: Int { Limits.maximumRecords - recordCount }
    /// Number of bytes that still fit into the body of one more section.
    package var sectionRoom: Int { Limits.maximumSectionBytes - sections.count - 8 }

    /// Appends records without changing their bytes, and the facts that `ShardLedger.facts` has found for them.
    /// - Precondition: `records` has at most `recordRoom` whole records. `Instruction.error` is `nil` for each.
    package mutating func append(records: UnsafeRawBufferPointer, facts found: [Fact] = []) {
        let count = records.count / Instruction.size
        precondition(records.count % Instruction.size == 0, "records of \(Instruction.size) bytes")
        precondition(count <= recordRoom, "more records than the entry has room for")
        slab.append(records)
        for var fact in found {
            fact.record += UInt16(recordCount)
            facts.append(fact)
        }
        recordCount += count
    }

    package mutating func append(_ instruction: Instruction) { instruction.withBytes { append(records: $0) } }

    // Each of these functions adds a section. It returns `false` if the section does not fit any more.

    package mutating func add(_ batch: CreditBatch) -> Bool { add(.creditBatch) { $0.raw(batch.bytes.bytes) } }
    package mutating func add(_ update: DirectoryUpdate) -> Bool { add(.directoryUpdate) { update.encode(into: &$0) } }

    package mutating func add(_ confirmation: CreditConfirmation) -> Bool {
        add(.creditConfirmation) { confirmation.encode(into: &$0) }
    }

    package mutating func add(_ begins: EpochBegins) -> Bool { add(.epochBegins) { begins.encode(into: &$0) } }
    package mutating func add(_ marker: Marker) -> Bool { add(marker.type) { marker.encode(into: &$0) } }
    package mutating func add(_ operation: WindowOperation) -> Bool {
        add(.windowOperation) { operation.encode(into: &$0) }
    }

    package mutating func add(_ command: DirectoryChangeRequest) -> Bool {
        add(.directoryChange) { command.encode(into: &$0) }
    }

    package mutating func add(_ secret: ClusterSecret) -> Bool { add(.secret) { secret.encode(into: &$0) } }

    package mutating func add(_ map: ClusterMap) -> Bool { add(.clusterMap) { map.encode(into: &$0) } }

    private mutating func add(_ type: SectionType, _ body: (inout WireWriter) -> Void) -> Bool {
        let before = sections.count
        let room = sectionRoom
        sections.u16(type.rawValue)
        sections.u16(0)
        sections.u32(0)
        body(&sections)
        let length = sections.count - before - 8
        guard length <= room else {
            sections.truncate(to: before)
            return false
        }
        sections.patch(u32: UInt32(length), at: before + 4)
        sectionCount += 1
        return true
    }

    /// Returns the payload. Afterwards the builder is empty and can take the next entry. Leaders call
    /// `EntrySequence.seal` instead, which knows the right values.
    ///
    /// - Parameters:
    ///   - windows: the records are booked in the open one.
    ///   - flush: whether the entry closes the open credit batches after its records.
    ///   - timeShift: see `EntryHeader.timeShift`.
    package mutating func seal(
        ledgerTime: WallTime, firstOrdinal: Ordinal, windows: WindowState, flush: Bool, timeShift: Int64 = 0,
        horizon: Ordinal = .zero, version: ClusterVersion = .first
    ) -> Slab {
        defer {
            slab.zeros(EntryHeader.size)
            sections.truncate(to: 0)
            facts.removeAll(keepingCapacity: true)
            recordCount = 0
            sectionCount = 0
        }
        let header = EntryHeader(
            recordCount: recordCount, ledgerTime: ledgerTime, firstOrdinal: firstOrdinal, sectionBytes: sections.count,
            sectionCount: sectionCount, flags: flush ? EntryHeader.flushFlag : 0, windows: windows,
            timeShift: timeShift, horizon: horizon, factCount: facts.count, version: version)
        slab.overwriteStart { header.encode(into: &$0) }
        sections.withBytes { slab.append($0) }
        facts.withUnsafeBytes { slab.append($0) }
        // Followers may need the entry for some time. A small entry must not occupy a large slab until then.
        return slab.count < slab.capacity / 4 ? slab.sealCopy() : slab.sealRenewing()
    }
}

/// The values that a leader counts while it proposes entries: ledger time, ordinals and windows. The ledger
/// cannot give these values, because the leader proposes an entry before the earlier entries are applied.
///
/// A new leader takes the first values from its ledger, after it has applied the first entry of its own term. Before
/// that, entries of earlier terms may still be unapplied, and the values would be wrong.
package struct EntrySequence: Hashable, Sendable {
    package private(set) var ledgerTime: WallTime
    package private(set) var nextOrdinal: Ordinal
    /// The windows of the next entry. The leader raises them to the directory's latest known windows, before it seals
    /// an entry.
    package var windows: WindowState
    /// The horizon of the next entry. The leader raises it only while the open entry has no records, because their
    /// facts depend on it.
    package var horizon: Ordinal
    /// The version of the next entry. The leader raises it to the map's active version, before it seals an entry.
    package var version: ClusterVersion

    package init(
        ledgerTime: WallTime, nextOrdinal: Ordinal, windows: WindowState, horizon: Ordinal = .zero,
        version: ClusterVersion = .first
    ) {
        self.ledgerTime = ledgerTime
        self.nextOrdinal = nextOrdinal
        self.windows = windows
        self.horizon = horizon
        self.version = version
    }

    /// Number of records that can still get an ordinal. No replica could ever apply an entry with more records.
    package var recordRoom: Int { Int(Ordinal.count - nextOrdinal.rawValue) }

    /// The ledger time of the next entry: the later one of `wall` and the last time + 1.
    package func nextTime(at wall: WallTime) -> WallTime { max(WallTime(ledgerTime.rawValue + 1), wall) }

    /// Seals an entry with `nextTime`. Its records get the next ordinals.
    /// - Precondition: the entry has at most `recordRoom` records.
    package mutating func seal(_ builder: inout EntryBuilder, wall: WallTime, flush: Bool, timeShift: Int64 = 0) -> Slab
    {
        precondition(builder.recordCount <= recordRoom, "a record without an ordinal")
        ledgerTime = nextTime(at: wall)
        let first = nextOrdinal
        nextOrdinal = nextOrdinal + builder.recordCount
        return builder.seal(
            ledgerTime: ledgerTime, firstOrdinal: first, windows: windows, flush: flush, timeShift: timeShift,
            horizon: horizon, version: version)
    }
}
