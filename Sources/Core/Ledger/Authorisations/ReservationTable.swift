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

    /// The payment as it was sent.
    var record: Instruction
    var ordinal: Ordinal
    /// The latest ledger time of a response.
    var deadline: UInt64
    var cap: Cap
    /// The account slots of the participants.
    var debtor: Int
    var creditor: Int
    var instructing: Int

    var authoriser: Int { record.authorisedBy == .debtor ? debtor : creditor }
}

/// All reservations of a shard, found by the fingerprint of their id.
///
///     fingerprint ──► bucket ──► row ──► next row of the bucket ──► …
///
/// There is room for all rows from the start, so no payment ever waits until a table is copied. The system gives memory
/// only to rows that were used, and a row that has become free is used before a new one. The buckets grow one by one
/// (linear hashing: Litwin, VLDB 1980). So few reservations need little memory.
final class ReservationTable {
    private struct Row {
        var fingerprint: UInt64
        /// The next row of the same bucket, or the next free row; −1 = there is none.
        var next: Int32
        var reservation: Reservation
    }

    private struct State {
        var count = 0
        /// Rows from here on were never used.
        var unused: Int32 = 0
        var firstFree: Int32 = -1
        var bucketCount = 1
        /// The lowest power of two that is not below the number of buckets, less 1.
        var mask = 0

        @inline(__always)
        func bucket(_ fingerprint: UInt64) -> Int {
            let wanted = Int(truncatingIfNeeded: fingerprint) & mask
            return wanted < bucketCount ? wanted : wanted & mask >> 1
        }
    }

    /// Swift checks each access to a variable of a class, and this takes time. It does not check memory behind a
    /// constant address.
    private let state = UnsafeMutablePointer<State>.allocate(capacity: 1)
    private let rows: UnsafeMutablePointer<Row>
    /// The deadline of each row; the largest number for a free row. `overdue` reads nothing else.
    private let deadlines: UnsafeMutablePointer<UInt64>
    /// The first row of each bucket; −1 = the bucket is empty.
    private let buckets: UnsafeMutablePointer<Int32>

    /// - Parameter capacity: the caller never inserts more reservations.
    init(capacity: Int) {
        state.initialize(to: State())
        rows = .allocate(capacity: capacity)
        deadlines = .allocate(capacity: capacity)
        buckets = .allocate(capacity: capacity + 1)
        buckets[0] = -1
    }

    deinit {
        state.deallocate()
        rows.deallocate()
        deadlines.deallocate()
        buckets.deallocate()
    }

    var count: Int { state.pointee.count }

    func insert(_ reservation: Reservation, _ fingerprint: UInt64) {
        if count >= state.pointee.bucketCount { addBucket() }
        let number = freeRow()
        let bucket = state.pointee.bucket(fingerprint)
        (rows + Int(number)).initialize(
            to: Row(fingerprint: fingerprint, next: buckets[bucket], reservation: reservation))
        buckets[bucket] = number
        deadlines[Int(number)] = reservation.deadline
        state.pointee.count += 1
    }

    private func freeRow() -> Int32 {
        let free = state.pointee.firstFree
        if free >= 0 {
            state.pointee.firstFree = rows[Int(free)].next
            return free
        }
        state.pointee.unused += 1
        return state.pointee.unused - 1
    }

    /// The number of the reservation with this id; `nil` if there is none.
    func find(_ id: TransactionID, _ fingerprint: UInt64) -> Int32? {
        var number = buckets[state.pointee.bucket(fingerprint)]
        while number >= 0 {
            let row = rows + Int(number)
            if row.pointee.fingerprint == fingerprint, row.pointee.reservation.record.id == id { return number }
            number = row.pointee.next
        }
        return nil
    }

    subscript(number: Int32) -> Reservation { rows[Int(number)].reservation }

    /// Reads the rows where these fingerprints may be, so that they are in the CPU cache when they are needed.
    /// In short loops, about a dozen reads wait for main memory at the same time.
    func lookAhead(_ fingerprints: UnsafePointer<UInt64>, count: Int) -> UInt64 {
        let state = state.pointee
        // A small table is in the cache anyway.
        guard state.count > 1_024 else { return 0 }
        var touched: UInt64 = 0
        for i in 0..<count { touched ^= UInt64(truncatingIfNeeded: buckets[state.bucket(fingerprints[i])]) }
        for i in 0..<count {
            let number = buckets[state.bucket(fingerprints[i])]
            if number >= 0 { touched ^= rows[Int(number)].fingerprint }
        }
        return touched
    }

    func remove(_ number: Int32) {
        let row = rows + Int(number)
        let bucket = state.pointee.bucket(row.pointee.fingerprint)
        if buckets[bucket] == number {
            buckets[bucket] = row.pointee.next
        } else {
            var before = rows + Int(buckets[bucket])
            while before.pointee.next != number { before = rows + Int(before.pointee.next) }
            before.pointee.next = row.pointee.next
        }
        row.pointee.next = state.pointee.firstFree
        state.pointee.firstFree = number
        deadlines[Int(number)] = .max
        state.pointee.count -= 1
    }

    /// The numbers of all reservations, in the order of their ordinals.
    ///
    /// A node does nothing else while it encodes a state. So this sorts words, and not whole reservations.
    var numbers: [Int32] {
        var keys: [UInt128] = []
        keys.reserveCapacity(count)
        for number in 0..<Int(state.pointee.unused) where deadlines[number] != .max {
            keys.append(UInt128(rows[number].reservation.ordinal.rawValue) << 64 | UInt128(number))
        }
        keys.sort()
        return keys.map { Int32(truncatingIfNeeded: $0) }
    }

    /// The payments whose deadline is before this ledger time, but at most `limit`.
    func overdue(at time: UInt64, atMost limit: Int) -> [Instruction] {
        var found: [Instruction] = []
        for number in 0..<Int(state.pointee.unused) where deadlines[number] < time {
            if found.count == limit { break }
            found.append(rows[number].reservation.record)
        }
        return found
    }

    /// Gives every reservation a new deadline, which must be below the largest number.
    func moveDeadlines(to deadline: (Reservation) -> UInt64) {
        for number in 0..<Int(state.pointee.unused) where deadlines[number] != .max {
            deadlines[number] = deadline(rows[number].reservation)
            rows[number].reservation.deadline = deadlines[number]
        }
    }

    /// Adds a bucket, and moves the rows there that belong to it. All of them come from one other bucket.
    private func addBucket() {
        let new = state.pointee.bucketCount
        if new > state.pointee.mask { state.pointee.mask = state.pointee.mask * 2 + 1 }
        let old = new & state.pointee.mask >> 1
        var number = buckets[old]
        buckets[old] = -1
        buckets[new] = -1
        state.pointee.bucketCount += 1
        while number >= 0 {
            let row = rows + Int(number)
            let next = row.pointee.next
            let bucket = state.pointee.bucket(row.pointee.fingerprint)
            row.pointee.next = buckets[bucket]
            buckets[bucket] = number
            number = next
        }
    }
}
