import ClearingModel
import Wire

/// One business day of a shard. It has the day's part of the transaction index, the index slots that were added since
/// the last checkpoint, and the sums under daily caps.
final class Day {
    let day: BusinessDay
    /// The log entry that opened the day. Checkpoints before this entry contain nothing of the day's index.
    let openedAt: LogIndex
    let partition = IndexPartition()
    var caps: CapUsage
    /// Number of the day's payments that are reserved. The day stays open until there are none.
    var reservations = 0
    /// The last window in which a record of the day was decided; 0 = none. The day is kept until it is settled.
    var lastWindow = WindowID.zero
    let delta: IndexDelta
    /// After a restore: the count and the digest that the index must have.
    var wanted = (count: 0, digest: UInt64(0))

    init(_ day: BusinessDay, openedAt: LogIndex, caps: CapUsage) {
        self.day = day
        self.openedAt = openedAt
        self.caps = caps
        delta = IndexDelta(day)
    }
}

/// The slots that were added to one day's index since the last checkpoint. They are already in slabs of at most 1 MiB.
/// A checkpoint takes these slabs without copying them.
final class IndexDelta {
    private static let maximumSlots = 65_535

    private let day: BusinessDay
    private var full: [Slab] = []
    private var open = WireWriter()
    private var openCount = 0

    init(_ day: BusinessDay) { self.day = day }

    func append(_ slots: UnsafeBufferPointer<IndexSlot>) {
        var rest = slots
        while rest.count > 0 {
            if openCount == 0 {
                open.u16(EntryHeader.schema)
                open.id(day)
                open.u32(0)
                open.u64(0)
            }
            let part = UnsafeBufferPointer(rebasing: rest.prefix(Self.maximumSlots - openCount))
            open.raw(UnsafeRawBufferPointer(part))
            openCount += part.count
            if openCount == Self.maximumSlots { close() }
            rest = UnsafeBufferPointer(rebasing: rest[part.count...])
        }
    }

    /// Returns all slots that were added since the last call.
    func drain() -> [Slab] {
        close()
        defer { full = [] }
        return full
    }

    private func close() {
        guard openCount > 0 else { return }
        open.patch(u32: UInt32(openCount), at: 4)
        full.append(Slab(open.bytes))
        open.bytes.removeAll(keepingCapacity: true)
        openCount = 0
    }

    /// Reads the head of one part of an index section: the day, and the number of slots that follow.
    static func readHead(_ reader: inout WireReader) throws(WireError) -> (day: BusinessDay, count: Int) {
        let schema = try reader.u16()
        guard schema == EntryHeader.schema else { throw .invalid(field: "index delta schema", value: UInt64(schema)) }
        let day: BusinessDay = try reader.id()
        let count = try reader.count("index slots", atMost: maximumSlots)
        let reserved = try reader.u64()
        guard reserved == 0 else { throw .invalid(field: "index delta reserved", value: reserved) }
        return (day, count)
    }
}

/// One business day as the apply loop sees it.
struct DayRow: BitwiseCopyable {
    var day: UInt16
    /// Ledger time at which the day starts, in microseconds.
    var start: UInt64
    /// Whether the calendar wants the day closed. Then it takes no more authorisation requests.
    var isClosing: Bool
    var reader: IndexPartition.Reader
    /// Belongs to the `Day`, which lives longer than this row is used.
    private let sums: Unmanaged<CapUsage>
    /// The slots that the current block of records has written. Partition and delta do not count them yet.
    var fresh: UnsafeMutablePointer<IndexSlot>
    var freshCount = 0
    /// How many of them have replaced the slot of a reservation.
    var replacedCount = 0
    var freshDigest: UInt64 = 0

    init(_ day: Day, start: WallTime, isClosing: Bool, fresh: UnsafeMutablePointer<IndexSlot>) {
        self.day = day.day.rawValue
        self.start = start.rawValue
        self.isClosing = isClosing
        self.fresh = fresh
        reader = day.partition.reader
        sums = .passUnretained(day.caps)
    }

    /// The sums under daily caps on this day.
    var caps: CapUsage { sums.takeUnretainedValue() }

    @inline(__always)
    mutating func add(_ slot: IndexSlot) {
        fresh[freshCount] = slot
        freshCount &+= 1
        freshDigest = freshDigest &+ slot.digest
    }

    /// Adds a slot that replaces the slot of a reservation.
    @inline(__always)
    mutating func replace(_ old: IndexSlot, by new: IndexSlot) {
        add(new)
        replacedCount &+= 1
        freshDigest = freshDigest &- old.digest
    }
}
