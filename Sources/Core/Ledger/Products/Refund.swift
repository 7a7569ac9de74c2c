import SuanpanClearingModel
import SuanpanWire

// An example. Bank 104 has paid 100 to institution 9. The institution refunds 60, and then 60 again, perhaps from
// two programs at the same time. All refunds are debits of institution 9, so its shard decides one after the other.
//
//     60    60 of 100 are refunded          accepted
//     60    that would be 120 of 100        refundExceeded
//     40    100 of 100 are refunded         accepted

/// What a participant has refunded of one payment.
///
/// The shard does not know the payment itself, because another shard decides it. So the first refund says what the
/// payment was, and later ones must say the same.
struct RefundSum: BitwiseCopyable {
    /// The amount of the original.
    var amount: UInt64 = 0
    /// Refunds that are accepted or reserved.
    var refunded: UInt64 = 0
}

/// A sum as memtables and sorted runs have it, in 32 bytes.
struct RefundRow: BitwiseCopyable {
    var fingerprint: UInt64 = 0
    /// The ordinal of the last change (48), and the day of the original (16).
    var word: UInt64 = 0
    var sum = RefundSum()

    var key: IndexKey { IndexKey(fingerprint: fingerprint, tag: word & ~IndexSlot.ordinalMask) }
    var item: IndexItem { IndexItem(word: word, amount: sum.amount, refunded: sum.refunded) }
    var digest: UInt64 {
        IndexSlot.digest(IndexSlot.digest(IndexSlot.digest(fingerprint, word), sum.amount), sum.refunded)
    }
}

/// What the state has of refunds. The rows themselves are in the memtables and sorted runs.
struct RefundSums {
    /// An original, and the participant that refunds it. Nobody else can send its refunds. A participant that was not
    /// paid may claim anything: it has a row of its own.
    struct Subject: Hashable, Comparable {
        var parties: UInt64
        var dayAndSequence: UInt64
        var participant: UInt64

        var day: BusinessDay { BusinessDay(UInt16(truncatingIfNeeded: dayAndSequence)) }

        static func < (a: Subject, b: Subject) -> Bool {
            (a.dayAndSequence, a.parties, a.participant) < (b.dayAndSequence, b.parties, b.participant)
        }
    }

    /// Clients choose the ids. The key of their hashes comes from the cluster's secret.
    var key: SipHash
    private let keptDays: Int
    /// The days that were opened lately, ascending, with the ordinal of the first record after each opening.
    private var openings: [(day: BusinessDay, ordinal: Ordinal)] = []
    /// The sums that have reserved refunds, and how many. They stay in memory, because a `queryOrVoid` can end a refund
    /// without naming the original. So no leader could look the row up.
    fileprivate(set) var held: [Subject: (sum: RefundSum, reservations: Int)] = [:]

    init(_ limits: ProductLimits) {
        key = SipHash(.refunds, of: .none)
        keptDays = limits.refundDays
    }

    var firstKept: Ordinal? { openings.first?.ordinal }

    /// The days whose payments can be refunded now, and can have a row that was changed before this ordinal.
    func days(withRowsBelow end: Ordinal) -> [BusinessDay] {
        let days = openings.map(\.day) + openings.suffix(1).map(\.day.next)
        return days.filter { firstOrdinal(of: $0) ?? end < end }
    }

    mutating func dayOpened(_ day: BusinessDay, at ordinal: Ordinal) {
        openings.append((day, ordinal))
        openings.removeAll { Int(day.rawValue) - Int($0.day.rawValue) > keptDays }
    }

    /// The first ordinal that can have changed a row about a payment of this day. `nil` if such a payment cannot be
    /// refunded now. Another shard may have opened the next day already.
    fileprivate func firstOrdinal(of day: BusinessDay) -> Ordinal? {
        guard let newest = openings.last?.day, Int(newest.rawValue) - Int(day.rawValue) < keptDays else { return nil }
        return openings.first { Int($0.day.rawValue) + 1 >= Int(day.rawValue) }?.ordinal
    }

    fileprivate func key(of subject: Subject) -> IndexKey {
        IndexKey(fingerprint: withUnsafeBytes(of: subject) { key.hash($0) }, tag: subject.dayAndSequence << 48)
    }

    // MARK: State

    /// docs/reference/entries.md, "State", describes the bytes.
    func encode(into writer: inout WireWriter) {
        writer.u32(UInt32(openings.count))
        for (day, ordinal) in openings {
            writer.id(day)
            writer.id(ordinal)
        }
        writer.u32(UInt32(held.count))
        for (subject, row) in held.sorted(by: { $0.key < $1.key }) {
            withUnsafeBytes(of: (subject, row.sum)) { writer.raw($0) }
        }
    }

    mutating func restore(_ reader: inout WireReader, reserved: [Instruction]) throws(WireError) {
        for _ in 0..<(try reader.count("openings of days", atMost: keptDays + 1)) {
            openings.append((try reader.id(), try reader.id()))
        }
        var counts = Dictionary(reserved.map { (Subject($0), 1) }, uniquingKeysWith: +)
        for _ in 0..<(try reader.count("refunded payments", atMost: counts.count)) {
            let (subject, sum) = try reader.raw(40).loadUnaligned(as: (Subject, RefundSum).self)
            guard sum.refunded <= sum.amount, let count = counts.removeValue(forKey: subject) else {
                throw .invalid(field: "refunded payment", value: subject.participant)
            }
            held[subject] = (sum, count)
        }
        guard counts.isEmpty else { throw .invalid(field: "reserved refunds", value: UInt64(counts.count)) }
    }
}

extension RefundSums.Subject {
    fileprivate init(_ refund: Instruction) {
        self.init(
            parties: refund.relatedID.parties, dayAndSequence: refund.relatedID.dayAndSequence,
            participant: UInt64(refund.id.debtor.rawValue))
    }
}

extension ShardLedger {
    /// Decides a refund. The rules for every payment come first.
    func decide(_ refund: Refund, in record: NewRecord, _ context: RecordContext) -> Outcome {
        var payment = CheckedPayment()
        let checked = context.check(record.view, scratch.days + record.day, &payment)
        guard checked == .accepted else { return checked }
        let subject = RefundSums.Subject(record.view.instruction)
        guard products.refunds.firstOrdinal(of: subject.day) != nil else { return .notRefundable }
        let key = products.refunds.key(of: subject)
        let held = products.refunds.held[subject]
        let recent = held?.sum ?? newestRow(key, from: horizon)?.sum
        if recent == nil, record.fact.row != nil { RareEvent.rowFromFact.happened() }
        let known = recent ?? record.fact.row ?? RefundSum()
        let stated = refund.originalAmount
        if known.refunded > 0, known.amount != stated { return .refundExceeded }
        if record.view.amount > stated - known.refunded { return .refundExceeded }
        let outcome = pay(record, payment, context)
        guard outcome == .accepted || outcome == .reserved else { return outcome }
        let sum = RefundSum(amount: stated, refunded: known.refunded + record.view.amount)
        store(
            sum, of: subject, key, reservations: (held?.reservations ?? 0) + (outcome == .reserved ? 1 : 0),
            record.ordinal)
        return outcome
    }

    /// Every end gives the row a new ordinal, so that apply still finds it when it is not held any more.
    func endRefund(_ refund: Instruction, as outcome: Outcome, at ordinal: UInt64) {
        let subject = RefundSums.Subject(refund)
        guard var (sum, reservations) = products.refunds.held[subject] else {
            preconditionFailure("a reserved refund has its row in memory")
        }
        reservations -= 1
        if !outcome.isAccepted { sum.refunded -= refund.amount }
        store(sum, of: subject, products.refunds.key(of: subject), reservations: reservations, ordinal)
    }

    private func store(
        _ sum: RefundSum, of subject: RefundSums.Subject, _ key: IndexKey, reservations: Int, _ ordinal: UInt64
    ) {
        products.refunds.held[subject] = reservations > 0 ? (sum, reservations) : nil
        memtables[memtables.count - 1].store(RefundRow(fingerprint: key.fingerprint, word: ordinal | key.tag, sum: sum))
    }

    /// The newest version of a row in the memtables from an ordinal on.
    private func newestRow(_ key: IndexKey, from ordinal: Ordinal) -> RefundRow? {
        for memtable in memtables.reversed() where memtable.from >= ordinal {
            if let row = memtable.row(key) { return row }
        }
        return nil
    }

    /// The row of a refund, if apply would not find it in an entry with this horizon.
    func row(of refund: Instruction, below horizon: Ordinal, in runs: SortedRunFinder) -> IndexItem? {
        let subject = RefundSums.Subject(refund)
        guard let first = products.refunds.firstOrdinal(of: subject.day), first < horizon,
            products.refunds.held[subject] == nil
        else { return nil }
        let key = products.refunds.key(of: subject)
        let item = newestRow(key, from: border)?.item ?? (first < border ? runs(.refunds, key, first..<border) : nil)
        return item.flatMap { $0.ordinal < horizon ? $0 : nil }
    }
}
