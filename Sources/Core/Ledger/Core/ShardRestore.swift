import ClearingModel
import Wire

/// Reads an index section that arrives in pieces of any size. The section has heads and slots of 16 bytes each.
struct IndexRestore {
    private static let unit = 16
    private var carry: [UInt8] = []
    /// Number of slots that are still to come in the current part.
    private var left = 0
    /// The day of these slots; `nil` if the shard no longer keeps it.
    private var day: Day?

    mutating func add(_ bytes: UnsafeRawBufferPointer, to ledger: ShardLedger) throws(CheckpointError) {
        var bytes = bytes
        do throws(WireError) {
            if !carry.isEmpty {
                let missing = min(Self.unit - carry.count, bytes.count)
                carry.append(contentsOf: bytes[..<missing])
                bytes = UnsafeRawBufferPointer(rebasing: bytes[missing...])
                guard carry.count == Self.unit else { return }
                let unit = Slab(carry)
                carry = []
                try take(unit.bytes, ledger)
                withExtendedLifetime(unit) {}
            }
            let whole = bytes.count / Self.unit * Self.unit
            try take(UnsafeRawBufferPointer(rebasing: bytes[..<whole]), ledger)
            carry.append(contentsOf: bytes[whole...])
        } catch { throw .malformed(error) }
    }

    /// Call this at the end of the section. Throws an error if the last part is incomplete.
    func end() throws(CheckpointError) {
        guard left == 0, carry.isEmpty else {
            throw .malformed(.invalid(field: "end of an index section", value: UInt64(left)))
        }
    }

    private mutating func take(_ units: UnsafeRawBufferPointer, _ ledger: ShardLedger) throws(WireError) {
        var reader = WireReader(units)
        while reader.left > 0 {
            guard left > 0 else {
                let head = try IndexDelta.readHead(&reader)
                left = head.count
                day = ledger.keptDay(head.day)
                continue
            }
            let count = min(left, reader.left / Self.unit, RecordScratch.blockSize)
            left -= count
            try insert(try reader.raw(count * Self.unit))
        }
    }

    private func insert(_ block: UnsafeRawBufferPointer) throws(WireError) {
        day?.partition.lookAhead(block)
        var reader = WireReader(block)
        while reader.left > 0 {
            let slot = IndexSlot(fingerprint: try reader.u64(), word: try reader.u64())
            guard slot.outcome != nil else { throw .invalid(field: "index slot", value: slot.word) }
            guard let day, !day.partition.insert(slot), let known = day.partition.find(slot.fingerprint), known != slot
            else { continue }
            // The end of a reservation has replaced its slot. Otherwise no two slots have the same fingerprint.
            let (older, newer) = known.ordinal < slot.ordinal ? (known, slot) : (slot, known)
            guard older.outcome == .reserved else { throw .invalid(field: "index slot", value: slot.word) }
            #if SUANPAN_MUTATIONS
                if Mutation.active == .restoreOlderSlot {
                    day.partition.replace(older)
                    continue
                }
            #endif
            day.partition.replace(newer)
        }
    }
}

/// Restores a shard's ledger while its snapshot is still arriving. The whole state is read at once. The index is read
/// in pieces of any size. So the event loop can do other work between two pieces.
package struct ShardRestore {
    private let ledger: ShardLedger
    private var index = IndexRestore()

    package init(
        state: Slab, shard: ShardID, cluster: ClusterID, slots: SlotMap, shardCount: Int,
        options: LedgerOptions = LedgerOptions()
    ) throws(CheckpointError) {
        // The state contains the real calendar, which replaces this one.
        ledger = ShardLedger(
            shard: shard, cluster: cluster, slots: slots, shardCount: shardCount, calendar: ClearingCalendar(),
            options: options)
        try ledger.restoreState(state)
    }

    package mutating func add(_ bytes: UnsafeRawBufferPointer) throws(CheckpointError) {
        try index.add(bytes, to: ledger)
    }

    /// Returns the ledger, if its index has the counts and digests from the state. Call this once.
    package func finish() throws(CheckpointError) -> ShardLedger {
        try index.end()
        try ledger.finishRestore()
        return ledger
    }
}
