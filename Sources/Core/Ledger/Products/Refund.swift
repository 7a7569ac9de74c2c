import ClearingModel
import Wire

// An example. Bank 104 has paid 100 to institution 9. The institution refunds 60, and then 60 again, perhaps from
// two programs at the same time. All refunds are debits of institution 9, so its shard decides one after the other.
//
//     60    60 of 100 are refunded          accepted
//     60    that would be 120 of 100        refundExceeded
//     40    100 of 100 are refunded         accepted

/// What participants of this shard have refunded of each payment.
///
/// The shard does not know the payments themselves, because other shards decide them. So the first refund says what the
/// payment was, and later ones must say the same.
struct RefundSums {
    /// A payment of which something was refunded. In a state, it has the same bytes as here.
    private struct Row: BitwiseCopyable {
        /// The first and the second half of the payment's id.
        var parties: UInt64 = 0
        var dayAndSequence: UInt64 = 0
        /// The refunding participant. Nobody else can send its refunds. A participant that was not paid may claim
        /// anything: it has a row of its own.
        var participant: UInt64 = 0
        /// The amount of the original.
        var amount: UInt64 = 0
        /// Refunds that are accepted or reserved.
        var refunded: UInt64 = 0

        var day: BusinessDay { BusinessDay(UInt16(truncatingIfNeeded: dayAndSequence)) }
        /// Who refunds, or its sponsor.
        var holder: ParticipantID { ParticipantID(UInt32(truncatingIfNeeded: participant)).direct }

        init() {}

        init(_ refund: Refund, in record: Instruction) {
            (parties, dayAndSequence) = (refund.original.parties, refund.original.dayAndSequence)
            participant = UInt64(record.id.debtor.rawValue)
            amount = refund.originalAmount
        }

        init(decoding reader: inout WireReader) throws(WireError) {
            parties = try reader.u64()
            dayAndSequence = try reader.u64()
            participant = try reader.u64()
            amount = try reader.u64()
            refunded = try reader.u64()
        }
    }

    static let rowBytes = MemoryLayout<Row>.size

    /// The payments of one business day, in the order of their first refunds.
    private struct Day {
        let day: BusinessDay
        let table = NumberTable()
        let rows = Storage(repeating: Row(), count: 0)
    }

    /// Clients choose the ids. The key of their hashes comes from the cluster's secret.
    var key: SipHash
    private let room: Int
    private let keptDays: Int
    /// Ascending.
    private var days: [Day] = []
    /// Number of payments in all days.
    private(set) var count = 0
    /// The same for each participant that refunds them, together with those that it sponsors.
    private var held: [ParticipantID: Int] = [:]

    init(_ limits: ProductLimits) {
        key = SipHash(.refunds, of: .none)
        room = limits.refundedPayments
        keptDays = limits.refundDays
    }

    /// The rows in use, and the room that the participant with the most rows must leave to the others. When this is all
    /// the room, its refunds are refused.
    var fill: TableFill { TableFill(.refunds, count + (held.values.max() ?? 0), of: room) }

    /// Why a refund must not be accepted; `nil` = it may be.
    ///
    /// - Parameter newest: the newest business day that was ever opened.
    func refusal(of refund: Refund, in record: Instruction, newest: BusinessDay) -> Outcome? {
        let row = Row(refund, in: record)
        guard isKept(row.day, newest) else { return .notRefundable }
        let position = find(row)
        let known = position.map { days[$0.day].rows[$0.row] } ?? row
        if known.refunded > 0, known.amount != row.amount { return .refundExceeded }
        if record.amount > row.amount - known.refunded { return .refundExceeded }
        // One participant never takes the room of the others.
        let isFull = position == nil && held[row.holder, default: 0] >= room - count
        return isFull ? .notRefundable : nil
    }

    /// Counts a refund that is accepted or reserved now.
    mutating func add(_ refund: Refund, in record: Instruction) {
        var row = Row(refund, in: record)
        let position = find(row)
        if let position { row.refunded = days[position.day].rows[position.row].refunded }
        row.refunded += record.amount
        if let position { days[position.day].rows[position.row] = row } else { insert(row) }
    }

    /// A reserved refund was not accepted. The row stays, also if nothing is refunded now.
    mutating func release(_ refund: Refund, in record: Instruction) {
        // Meanwhile the day of the payment may have become too old.
        guard let position = find(Row(refund, in: record)) else { return }
        days[position.day].rows[position.row].refunded -= record.amount
    }

    /// A business day was opened, so an earlier one may be too old now.
    mutating func forget(newest: BusinessDay) {
        while let first = days.first, !isKept(first.day, newest) {
            for number in 0..<first.rows.count { held[first.rows[number].holder, default: 0] -= 1 }
            count -= first.rows.count
            days.removeFirst()
        }
    }

    /// Whether payments of this day can be refunded. Another shard may have opened the next day already.
    private func isKept(_ day: BusinessDay, _ newest: BusinessDay) -> Bool {
        (-1..<keptDays).contains(Int(newest.rawValue) - Int(day.rawValue))
    }

    // MARK: Rows

    private func hash(_ row: Row) -> UInt64 {
        withUnsafeBytes(of: (row.parties, row.dayAndSequence, row.participant)) { key.hash($0) }
    }

    private func find(_ row: Row) -> (day: Int, row: Int)? {
        guard let day = days.firstIndex(where: { $0.day == row.day }) else { return nil }
        let number = days[day].table.find(hash(row))
        return number < 0 ? nil : (day, number)
    }

    private mutating func insert(_ row: Row) {
        let position = days.partitionPoint { $0.day < row.day }
        if position == days.count || days[position].day != row.day { days.insert(Day(day: row.day), at: position) }
        days[position].table.insert(hash(row), days[position].rows.count)
        days[position].rows.append(row)
        held[row.holder, default: 0] += 1
        count += 1
    }

    // MARK: State

    /// docs/reference/entries.md, "State", describes the bytes.
    func encode(into writer: inout WireWriter) {
        writer.u32(UInt32(count))
        // There may be thousands of rows, so they are copied in one piece.
        for day in days {
            writer.raw(UnsafeRawBufferPointer(UnsafeBufferPointer(start: day.rows.base, count: day.rows.count)))
        }
    }

    mutating func restore(_ reader: inout WireReader, newest: BusinessDay) throws(WireError) {
        for _ in 0..<(try reader.count("refunded payments", atMost: room)) {
            let row = try Row(decoding: &reader)
            guard isKept(row.day, newest), row.day >= days.last?.day ?? row.day, row.refunded <= row.amount,
                find(row) == nil
            else { throw .invalid(field: "refunded payment", value: row.participant) }
            insert(row)
        }
        #if SUANPAN_MUTATIONS
            if Mutation.active == .forgetRefundSums { (days, count, held) = ([], 0, [:]) }
        #endif
    }
}

extension ShardLedger {
    /// Decides a refund. The rules for every payment come first.
    func decide(_ refund: Refund, in record: NewRecord, _ context: RecordContext) -> Outcome {
        var payment = CheckedPayment()
        let checked = context.check(record.view, scratch.days + record.day, &payment)
        guard checked == .accepted else { return checked }
        let instruction = record.view.instruction
        if let refusal = products.refunds.refusal(of: refund, in: instruction, newest: newestDay) { return refusal }
        let outcome = pay(record, payment, context)
        if outcome == .accepted || outcome == .reserved { products.refunds.add(refund, in: instruction) }
        return outcome
    }
}
