import SuanpanClearingModel

/// A growing array with a stable address: `base` changes only when the array grows.
final class Column<Element> {
    private(set) var base: UnsafeMutablePointer<Element>
    private(set) var count = 0
    private var capacity = 16

    init() { base = .allocate(capacity: capacity) }
    deinit { base.deinitialize(count: count).deallocate() }

    /// A getter would copy a whole row for each of its fields that is read.
    subscript(index: Int) -> Element {
        unsafeAddress { UnsafePointer(address(of: index)) }
        unsafeMutableAddress { address(of: index) }
    }

    private func address(of index: Int) -> UnsafeMutablePointer<Element> {
        precondition(index >= 0 && index < count, "a row beyond the column")
        return base + index
    }

    func append(_ value: Element) {
        if count == capacity { reserve(capacity * 2) }
        (base + count).initialize(to: value)
        count += 1
    }

    func reserve(_ wanted: Int) {
        guard wanted > capacity else { return }
        capacity = max(wanted, capacity * 2)
        let grown = UnsafeMutablePointer<Element>.allocate(capacity: capacity)
        grown.moveInitialize(from: base, count: count)
        base.deallocate()
        base = grown
    }
}

/// Maps 64-bit keys to numbers from 0 on, mostly rows. A hash table with open addressing that is at most half full.
struct RowMap {
    private var cells: [(key: UInt64, row: Int)] = Array(repeating: (0, -1), count: 16)
    private var shift: UInt64 = 60
    private(set) var count = 0

    /// The cell of a key, or the free cell for it.
    @inline(__always)
    private func place(_ key: UInt64) -> Int {
        var at = Int(truncatingIfNeeded: (key &* 0x9E37_79B9_7F4A_7C15) >> shift)
        while cells[at].row >= 0, cells[at].key != key { at = (at &+ 1) & (cells.count &- 1) }
        return at
    }

    /// Returns −1 if the key is unknown.
    @inline(__always)
    func find(_ key: UInt64) -> Int { cells[place(key)].row }

    mutating func set(_ key: UInt64, _ row: Int) {
        if count * 2 >= cells.count {
            let old = cells
            cells = Array(repeating: (0, -1), count: old.count * 2)
            shift -= 1
            for cell in old where cell.row >= 0 { cells[place(cell.key)] = cell }
        }
        let at = place(key)
        if cells[at].row < 0 { count += 1 }
        cells[at] = (key, row)
    }
}

/// Sums by 64-bit keys. A `Dictionary` would spend most of its time on hashing.
final class Sums {
    private var rows = RowMap()
    private let sums = Column<Int128>()

    subscript(key: UInt64) -> Int128 {
        let row = rows.find(key)
        return row < 0 ? 0 : sums[row]
    }

    func add(_ amount: Int128, to key: UInt64) {
        let row = rows.find(key)
        guard row < 0 else { return sums[row] += amount }
        rows.set(key, sums.count)
        sums.append(amount)
    }
}

/// The 16 bytes of a transaction id, as two words.
struct IDWords: Hashable, BitwiseCopyable {
    var parties: UInt64 = 0
    var dayAndSequence: UInt64 = 0

    @inline(__always)
    var day: UInt16 { UInt16(truncatingIfNeeded: dayAndSequence) }
    @inline(__always) var debtor: UInt64 { parties & 0xFFFF_FFFF }
    @inline(__always) var instructing: UInt64 { parties >> 32 }
    /// Only notes have the highest bit of the sequence.
    @inline(__always) var isNote: Bool { dayAndSequence >> 63 == 1 }
    var withoutNoteBit: IDWords { IDWords(parties: parties, dayAndSequence: dayAndSequence & ~(1 << 63)) }
    var isOfPayment: Bool { debtor != 0 && instructing != 0 && !isNote }
}

extension IDWords {
    init(_ id: TransactionID) { self.init(parties: id.parties, dayAndSequence: id.dayAndSequence) }
}

extension TransactionID {
    init(_ words: IDWords) {
        self.init(
            debtor: ParticipantID(UInt32(words.debtor)), instructing: ParticipantID(UInt32(words.instructing)),
            dayAndSequence: words.dayAndSequence)
    }
}

/// Finds the record that decided an id last. It uses 8 bytes for each id, because tens of millions must fit into
/// memory.
///
/// A cell contains 32 bits of the id's fingerprint and the record's ordinal, counted from `from`. The id itself is
/// compared with the record in the log. That is necessary only for repeated ids, and for those that have the same 32
/// bits as another one.
final class IDTable {
    /// The most ordinals that one table covers.
    static let span: UInt64 = 1 << 31

    let from: UInt64
    private var cells: UnsafeMutablePointer<UInt64>
    private var bits: UInt64 = 10
    private var count = 0

    init(from: UInt64) {
        self.from = from
        cells = .allocate(capacity: 1 << 10)
        cells.initialize(repeating: 0, count: 1 << 10)
    }

    deinit { cells.deallocate() }

    /// The ordinal of the record that decided the id, and its cell. If there is none, `cell` is the free cell for this
    /// id.
    @inline(__always)
    func find(_ fingerprint: UInt64, verify: (UInt64) -> Bool) -> (ordinal: UInt64?, cell: Int) {
        let high = fingerprint >> 32
        let mask = 1 << Int(bits) &- 1
        var at = Int(high >> (32 &- bits))
        while cells[at] != 0 {
            let ordinal = from &+ (cells[at] & 0xFFFF_FFFF) &- 1
            if cells[at] >> 32 == high, verify(ordinal) { return (ordinal, at) }
            at = (at &+ 1) & mask
        }
        return (nil, at)
    }

    /// Loads the cell of an id that will be looked up soon.
    @inline(__always)
    func touch(_ fingerprint: UInt64) -> UInt64 { cells[Int((fingerprint >> 32) >> (32 &- bits))] }

    /// Makes room for `more` ids. Call it before the calls of `find` whose cells are filled later.
    func reserve(_ more: Int) {
        while (count + more) * 3 > 2 << bits { grow() }
    }

    /// Writes a record into the cell that `find` returned. It replaces the one that is there.
    @inline(__always)
    func fill(_ cell: Int, fingerprint: UInt64, ordinal: UInt64) {
        if cells[cell] == 0 { count &+= 1 }
        cells[cell] = (fingerprint >> 32) << 32 | (ordinal &- from &+ 1)
    }

    private func grow() {
        let old = UnsafeMutableBufferPointer(start: cells, count: 1 << Int(bits))
        bits += 1
        cells = .allocate(capacity: 1 << Int(bits))
        cells.initialize(repeating: 0, count: 1 << Int(bits))
        let mask = 1 << Int(bits) - 1
        for cell in old where cell != 0 {
            var at = Int((cell >> 32) >> (32 - bits))
            while cells[at] != 0 { at = (at + 1) & mask }
            cells[at] = cell
        }
        old.deallocate()
    }
}
