import SuanpanClearingModel
import SuanpanWire

/// What the records of one range of ordinals have written: their final slots, and the refund rows that they changed.
///
/// When its last record is applied, a memtable never changes again, and becomes one sorted run of each kind. Until
/// these runs are durable and below the horizon, it stays in memory and in every checkpoint.
package final class Memtable {
    /// The slots are kept in slabs of about this size, which a checkpoint takes without a copy.
    private static let partBytes = 256 << 10
    static let headBytes = 32

    package let from: Ordinal
    /// The digest of the index: the sum over the slots and rows of all earlier memtables, and with this one too.
    package let startDigest: UInt64
    @PrivateStorage package private(set) var digest: UInt64
    /// The version of the entry with its last record, and so of its sorted runs. 0 while the memtable is open.
    @PrivateStorage package internal(set) var version = ClusterVersion.zero
    /// The ceilings of the open days as they were at `from`. `nil` after a restore.
    let ceilings: [BusinessDay: Ceilings]?

    /// The slots, ascending by ordinal.
    private var fullParts: [Slab] = []
    private var openPart = WireWriter()
    /// The outcome code of each ordinal's final slot; 0 = it has none. Zeros at the end are left out.
    private let codes = Storage<UInt8>(repeating: 0, count: 0)
    /// The newest version of each row, in the order of their first changes.
    private let rows = Storage(repeating: RefundRow(), count: 0)
    private let rowNumbers = NumberTable()

    init(from: Ordinal, digest: UInt64, ceilings: [BusinessDay: Ceilings]?) {
        self.from = from
        startDigest = digest
        self.digest = digest
        self.ceilings = ceilings
    }

    /// Adds final slots. Their ordinals ascend, and follow those of the slots before.
    func append(_ slots: UnsafeBufferPointer<IndexSlot>) {
        guard let last = slots.last else { return }
        let from = from.rawValue
        codes.resize(to: Int(last.ordinal.rawValue - from) + 1, filling: 0)
        let codes = codes.base
        var sum = digest
        for slot in slots {
            codes[Int(truncatingIfNeeded: slot.ordinal.rawValue &- from)] = slot.outcomeCode
            sum &+= slot.digest
        }
        digest = sum
        openPart.raw(UnsafeRawBufferPointer(slots))
        guard openPart.count >= Self.partBytes else { return }
        fullParts.append(Slab(openPart))
        openPart.truncate(to: 0)
    }

    /// The ordinal after the last slot.
    var slotsEnd: Ordinal { from + codes.count }

    func row(_ key: IndexKey) -> RefundRow? {
        let number = rowNumbers.find(key.fingerprint ^ key.tag)
        return number < 0 ? nil : rows[number]
    }

    func store(_ row: RefundRow) {
        let key = row.key.fingerprint ^ row.key.tag
        let number = rowNumbers.find(key)
        digest &+= row.digest
        if number < 0 {
            rowNumbers.insert(key, rows.count)
            rows.append(row)
        } else {
            digest &-= rows[number].digest
            rows[number] = row
        }
    }

    /// The outcome codes of the final slots in a range of this memtable; 0 = the record wrote none.
    package func outcomes(_ range: Range<Ordinal>) -> [UInt8] {
        let start = Int(range.lowerBound.rawValue - from.rawValue)
        let end = Int(range.upperBound.rawValue - from.rawValue)
        let known = UnsafeBufferPointer(start: codes.base, count: codes.count).prefix(end).dropFirst(start)
        return Array(known) + repeatElement(0, count: end - start - known.count)
    }

    /// The encoded slots or rows. No item is divided between two slabs.
    package func items(_ kind: SortedRunKind) -> [Slab] {
        guard kind == .refunds else { return openPart.count > 0 ? fullParts + [Slab(openPart)] : fullParts }
        let bytes = UnsafeRawBufferPointer(UnsafeBufferPointer(start: rows.base, count: rows.count))
        return stride(from: 0, to: bytes.count, by: Self.partBytes).map {
            Slab(copying: UnsafeRawBufferPointer(rebasing: bytes[$0...].prefix(Self.partBytes)))
        }
    }

    /// The memtable's part of a checkpoint. docs/reference/entries.md, "State", describes the bytes.
    func encoded() -> [Slab] {
        let slots = items(.ids)
        var head = WireWriter()
        head.id(from)
        head.u64(startDigest)
        head.u32(UInt32(slots.reduce(0) { $0 + $1.count } / MemoryLayout<IndexSlot>.size))
        head.u32(UInt32(rows.count))
        head.u64(UInt64(version.rawValue))
        return [Slab(head)] + slots + items(.refunds)
    }
}
