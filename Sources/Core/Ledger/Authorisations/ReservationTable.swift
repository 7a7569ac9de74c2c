import CSuanpanPrefetch
import SuanpanClearingModel

/// A payment that waits for authorisation. Meanwhile its funds are reserved.
struct Reservation {
    /// Whose daily cap has counted the payment.
    enum Cap: UInt8 {
        case none = 0
        /// The permission for the debtor alone.
        case specific = 1
        /// The permission for all debtors of its kind.
        case ofKind = 2
    }

    /// The payment as it was sent. It comes first, so the address of a reservation is that of its record.
    var record: Instruction
    var ordinal: Ordinal
    /// The latest ledger time of a response.
    var deadline: UInt64
    var cap: Cap
    /// The account slots of the participants.
    var debtor: Int
    var creditor: Int
    var instructing: Int

    @inline(__always) var authoriser: Int { record.authorisedBy == .debtor ? debtor : creditor }
}

/// All reservations of a shard, found by their ordinals. The index slot of a reserved id has the ordinal.
///
///     ordinal ──► bucket ──► row ──► next row of the bucket ──► …
///
/// Banks respond roughly in the order of the requests. So consecutive ordinals get consecutive buckets, and the rows
/// are used in a circle that is a quarter longer than needed. The processor then reads both arrays ahead by itself.
///
/// There is room for all rows from the start, so no payment ever waits until a table is copied. The system gives memory
/// only to the rows and buckets that were used.
final class ReservationTable {
    private struct Row {
        var reservation: Reservation
        /// The next row of the same bucket; −1 = there is none.
        var next: Int32
    }

    private struct State {
        var count = 0
        /// Rows from here on were never used.
        var unused = 0
        /// The search for a free row continues here.
        var cursor = 0
        /// Buckets from here on were never used.
        var unusedBucket = 0
        var factor: UInt64 = 1
    }

    /// Swift checks each access to a variable of a class, and this takes time. It does not check memory behind a
    /// constant address.
    private let state = UnsafeMutablePointer<State>.allocate(capacity: 1)
    private let rows: UnsafeMutablePointer<Row>
    /// The deadline of each row; the largest number for a free row. `overdue` reads nothing else.
    private let deadlines: UnsafeMutablePointer<UInt64>
    /// The first row of each bucket; −1 = the bucket is empty.
    private let buckets: UnsafeMutablePointer<Int32>
    /// There are 2 to the power of this many buckets.
    private let bucketBits: UInt64

    /// - Parameters:
    ///   - capacity: the caller never inserts more reservations.
    ///   - rowsPerBucket: a full table has about so many.
    init(capacity: Int, rowsPerBucket: Int) {
        state.initialize(to: State())
        rows = .allocate(capacity: Self.circle(for: capacity))
        deadlines = .allocate(capacity: Self.circle(for: capacity))
        bucketBits = UInt64(Int.bitWidth - max(capacity / (2 * rowsPerBucket), 1).leadingZeroBitCount)
        buckets = .allocate(capacity: 1 << bucketBits)
    }

    deinit {
        state.deallocate()
        rows.deallocate()
        deadlines.deallocate()
        buckets.deallocate()
    }

    var count: Int { state.pointee.count }

    /// Sets the secret factor that spreads the ordinals. The table must be empty.
    func spread(by factor: UInt64) {
        precondition(count == 0, "reservations would be in the wrong buckets")
        state.pointee.factor = factor
    }

    /// Each lap through the buckets begins at a secret one. Otherwise a client could keep the reservations of one
    /// bucket open, and each search there would be long.
    @inline(__always)
    private func bucket(_ ordinal: Ordinal) -> Int {
        let start = (ordinal.rawValue &>> bucketBits &* state.pointee.factor) &>> (64 &- bucketBits)
        return Int(truncatingIfNeeded: (ordinal.rawValue &+ start) & (1 &<< bucketBits &- 1))
    }

    /// The number of rows among which so many reservations look for a free one.
    private static func circle(for count: Int) -> Int { count + count / 4 + 1 }

    /// Returns the reservation in its row. The address is valid until `remove`.
    @inline(__always) @discardableResult
    func insert(_ reservation: Reservation) -> UnsafePointer<Reservation> {
        let number = freeRow()
        let bucket = bucket(reservation.ordinal)
        while state.pointee.unusedBucket <= bucket {
            buckets[state.pointee.unusedBucket] = -1
            state.pointee.unusedBucket += 1
        }
        (rows + number).initialize(to: Row(reservation: reservation, next: buckets[bucket]))
        buckets[bucket] = Int32(number)
        deadlines[number] = reservation.deadline
        state.pointee.count += 1
        prefetch(row: number + 4)
        return address(of: Int32(number))
    }

    /// At least a fifth of the circle is free, so this looks at five rows on average, or fewer.
    private func freeRow() -> Int {
        let end = Self.circle(for: count)
        var number = state.pointee.cursor
        while true {
            if number >= end { number = 0 }
            if number == state.pointee.unused || deadlines[number] == .max { break }
            number += 1
        }
        state.pointee.cursor = number + 1
        state.pointee.unused = max(state.pointee.unused, number + 1)
        return number
    }

    @inline(__always)
    private func firstRow(_ ordinal: Ordinal) -> Int32 {
        let bucket = bucket(ordinal)
        return bucket < state.pointee.unusedBucket ? buckets[bucket] : -1
    }

    /// The number of the reservation that the record at this ordinal has made for this id; `nil` if there is none.
    @inline(__always)
    func find(_ id: TransactionID, at ordinal: Ordinal) -> Int32? {
        var number = firstRow(ordinal)
        while number >= 0, rows[Int(number)].reservation.ordinal != ordinal { number = rows[Int(number)].next }
        // Another id may have the same index key.
        return number >= 0 && rows[Int(number)].reservation.record.id == id ? number : nil
    }

    subscript(number: Int32) -> Reservation { rows[Int(number)].reservation }

    /// A reservation without a copy. The address is valid until `remove`.
    @inline(__always)
    func address(of number: Int32) -> UnsafePointer<Reservation> {
        UnsafeRawPointer(rows + Int(number)).assumingMemoryBound(to: Reservation.self)
    }

    /// Brings the row into the CPU cache that probably has the reservation of this ordinal.
    @inline(__always)
    func prefetch(_ ordinal: Ordinal) { prefetch(row: Int(firstRow(ordinal))) }

    @inline(__always)
    private func prefetch(row number: Int) {
        let row = UnsafeRawPointer(rows + number)
        suanpan_prefetch(row)
        suanpan_prefetch(row + 64)
        suanpan_prefetch(row + 128)
        suanpan_prefetch(row + MemoryLayout<Row>.size - 1)
    }

    func remove(_ number: Int32) {
        let row = rows + Int(number)
        let bucket = bucket(row.pointee.reservation.ordinal)
        if buckets[bucket] == number {
            buckets[bucket] = row.pointee.next
        } else {
            var before = rows + Int(buckets[bucket])
            while before.pointee.next != number { before = rows + Int(before.pointee.next) }
            before.pointee.next = row.pointee.next
        }
        // Code that wrongly keeps the row's address must fail every test, and not only when the row is used again.
        UnsafeMutableRawPointer(row).initializeMemory(as: UInt8.self, repeating: 2, count: MemoryLayout<Row>.size)
        deadlines[Int(number)] = .max
        state.pointee.count -= 1
    }

    /// The numbers of all reservations, in the order of their ordinals.
    ///
    /// A node does nothing else while it encodes a state. So this sorts words, and not whole reservations.
    var numbers: [Int32] {
        var keys: [UInt128] = []
        keys.reserveCapacity(count)
        for number in 0..<state.pointee.unused where deadlines[number] != .max {
            keys.append(UInt128(rows[number].reservation.ordinal.rawValue) << 64 | UInt128(number))
        }
        keys.sort()
        return keys.map { Int32(truncatingIfNeeded: $0) }
    }

    /// The payments whose deadline is before this ledger time, but at most `limit`.
    func overdue(at time: UInt64, atMost limit: Int) -> [Instruction] {
        var found: [Instruction] = []
        for number in 0..<state.pointee.unused where deadlines[number] < time {
            if found.count == limit { break }
            found.append(rows[number].reservation.record)
        }
        return found
    }

    /// Gives every reservation a new deadline, which must be below the largest number.
    func moveDeadlines(to deadline: (Reservation) -> UInt64) {
        for number in 0..<state.pointee.unused where deadlines[number] != .max {
            deadlines[number] = deadline(rows[number].reservation)
            rows[number].reservation.deadline = deadlines[number]
        }
    }
}
