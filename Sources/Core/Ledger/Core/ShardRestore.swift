import SuanpanClearingModel
import SuanpanWire

/// Restores a shard's ledger from a checkpoint, or from a snapshot that is still arriving. The whole state is read at
/// once. The memtables are read in pieces of any size. So the event loop can do other work between two pieces.
///
/// The restored ledger behaves like the original, and has the same hash. Everything that is read is checked.
package struct ShardRestore {
    private let ledger: ShardLedger
    /// The digest that the index must have.
    private let digest: UInt64
    private var memtables: [Memtable] = []
    /// Number of slots and rows that are still to come for the last memtable.
    private var left = (slots: 0, rows: 0)
    /// The beginning of a head, slot or row whose other bytes come with the next piece.
    private var carry: [UInt8] = []

    package init(
        state: Slab, shard: ShardID, cluster: ClusterID, slots: SlotMap, shardCount: Int,
        options: LedgerOptions = LedgerOptions()
    ) throws(CheckpointError) {
        // The state contains the real calendar, which replaces this one.
        ledger = ShardLedger(
            shard: shard, cluster: cluster, slots: slots, shardCount: shardCount, calendar: ClearingCalendar(),
            options: options)
        digest = try ledger.restoreState(state)
    }

    package mutating func add(_ bytes: UnsafeRawBufferPointer) throws(CheckpointError) {
        let piece = Slab(carry + bytes)
        defer { withExtendedLifetime(piece) {} }
        var reader = WireReader(piece.bytes)
        do throws(WireError) { while try take(&reader) {} } catch { throw .malformed(error) }
        carry = Array(piece.bytes.suffix(reader.left))
    }

    /// Reads a head, some slots or a row. Returns `false` if too few bytes are left.
    private mutating func take(_ reader: inout WireReader) throws(WireError) -> Bool {
        let size = ledger.options.runRecords
        guard let memtable = memtables.last, left != (0, 0) else {
            guard reader.left >= Memtable.headBytes else { return false }
            let from: Ordinal = try reader.id()
            let digest: UInt64 = try reader.u64()
            left = (try reader.count("slots", atMost: size), try reader.count("refund rows", atMost: size))
            let follows = memtables.last.map { $0.from + size == from && $0.digest == digest }
            let version = ClusterVersion(field: try reader.u64())
            guard from <= ledger.nextOrdinal, follows ?? (from <= ledger.horizon), version <= ledger.clusterVersion,
                (version == .zero) == (from + size > ledger.nextOrdinal)
            else {
                throw .invalid(field: "memtable", value: from.rawValue)
            }
            memtables.append(Memtable(from: from, digest: digest, ceilings: nil))
            memtables[memtables.count - 1].version = version
            return true
        }
        let end = min(memtable.from + size, ledger.nextOrdinal)
        guard left.slots == 0 else { return try takeSlots(&reader, into: memtable, below: end) }
        guard reader.left >= MemoryLayout<RefundRow>.size else { return false }
        let row = try reader.raw(MemoryLayout<RefundRow>.size).loadUnaligned(as: RefundRow.self)
        guard (memtable.from..<end).contains(row.item.ordinal), row.sum.refunded <= row.sum.amount else {
            throw .invalid(field: "refund row", value: row.word)
        }
        memtable.store(row)
        left.rows -= 1
        return true
    }

    private mutating func takeSlots(
        _ reader: inout WireReader, into memtable: Memtable, below end: Ordinal
    ) throws(WireError) -> Bool {
        let size = MemoryLayout<IndexSlot>.size
        let bytes = try reader.raw(min(left.slots, reader.left / size, RecordScratch.blockSize) * size)
        ledger.index.lookAhead(bytes)
        let slots = UnsafeMutableBufferPointer(start: ledger.scratch.finalSlots, count: bytes.count / size)
        UnsafeMutableRawBufferPointer(slots).copyMemory(from: bytes)
        var next = memtable.slotsEnd
        for slot in slots {
            guard slot.outcome != nil, slot.outcome != .reserved, next <= slot.ordinal, slot.ordinal < end else {
                throw .invalid(field: "index slot", value: slot.word)
            }
            next = slot.ordinal.next
            ledger.index.store(slot)
        }
        memtable.append(UnsafeBufferPointer(slots))
        left.slots -= slots.count
        return !slots.isEmpty
    }

    /// Returns the ledger, if the memtables reach up to its state and have its digest. Call this once.
    package func finish() throws(CheckpointError) -> ShardLedger {
        let next = ledger.nextOrdinal.rawValue
        guard left == (0, 0), carry.isEmpty, let open = memtables.last, open.digest == digest,
            open.from.rawValue == next - next % UInt64(ledger.options.runRecords)
        else { throw .indexIncomplete }
        ledger.memtables = memtables
        ledger.index.floor = ledger.border
        ledger.reserveRestored()
        return ledger
    }
}
