import SuanpanClearingModel

extension RecordBytes {
    /// Of a refund: the amount of the original, as the sender states it.
    fileprivate var statedAmount: UInt64 { field(at: 88) }
    fileprivate var key: RefundBook.Key { .init(payment: relatedID, participant: ParticipantID(UInt32(debtor))) }

    var isRightRefund: Bool { relatedID.isOfPayment && relatedID.debtor == creditor && instructing == debtor }
}

/// How much was refunded of each payment, as the shard of those who refund it knows (docs/reference/entries.md,
/// "Refunds").
struct RefundBook {
    struct Key: Hashable, Comparable {
        var payment: IDWords
        /// Who refunds the payment.
        var participant: ParticipantID

        static func < (a: Key, b: Key) -> Bool {
            (a.payment.dayAndSequence, a.payment.parties, a.participant)
                < (b.payment.dayAndSequence, b.payment.parties, b.participant)
        }
    }

    struct Sum: Hashable {
        /// The amount of the payment, as the refunds say.
        var amount: UInt64
        var refunded: UInt64
    }

    /// The sum after the record with this ordinal.
    struct Version: Hashable {
        var ordinal: UInt64
        var sum: Sum
    }

    struct Row {
        /// `nil` if the replay has the row only from a memtable.
        var key: Key?
        /// Ascending. The first has the ordinal 0 if it is from below the border.
        var versions: [Version] = []

        var sum: Sum { versions[versions.count - 1].sum }
    }

    /// The key for the fingerprints of rows.
    var hash = SipKey(k0: 0, k1: 0)
    /// By `EncodedRefundRow.key`.
    private(set) var rows: [UInt64: Row] = [:]
    /// What the replay believes that rows were at the border, because of a fact or for lack of one. `nil` = no row.
    private(set) var believed: [UInt64: Sum?] = [:]
    /// No row that the replay may need is older than this ordinal.
    private(set) var firstOrdinal: UInt64 = 0
    /// The number of reserved refunds of each row that has some. Ledgers keep these rows in memory.
    private var held: [Key: Int] = [:]
    /// As in `RestoredIndex`.
    private var border: UInt64 = 0
    /// Number of business days on which a payment can be refunded.
    let days: Int

    init(days: Int) { self.days = days }

    private func number(_ key: Key) -> UInt64 {
        let words = (key.payment, UInt64(key.participant.rawValue))
        return withUnsafeBytes(of: words) { hash.hash($0) } ^ key.payment.dayAndSequence << 48
    }

    func sum(of key: Key) -> Sum? { rows[number(key)]?.sum }

    /// The sum that decides a refund, and whether a ledger knows it only from a fact.
    fileprivate mutating func look(up key: Key, _ horizon: UInt64) -> (sum: Sum, needsFact: Bool)? {
        let number = number(key)
        if let last = rows[number]?.versions.last { return (last.sum, last.ordinal < horizon && held[key] == nil) }
        if border > 0 { believed[number] = .some(nil) }
        return nil
    }

    /// Whether this may be the last sum of a refund's row below the horizon. If only the fact can tell, the replay
    /// believes it from now on.
    mutating func confirm(_ sum: Sum, _ refund: RecordBytes, _ horizon: UInt64) -> Bool {
        let number = number(refund.key)
        if let known = rows[number]?.versions.last(where: { $0.ordinal < horizon }) { return known.sum == sum }
        guard border > 0, believed[number] == nil else { return false }
        believed[number] = sum
        rows[number, default: Row(key: refund.key)].versions.insert(Version(ordinal: 0, sum: sum), at: 0)
        return true
    }

    /// A refund was accepted or reserved.
    mutating func add(_ refund: RecordBytes, _ ordinal: UInt64) {
        let refunded = sum(of: refund.key)?.refunded ?? 0
        put(refund.key, Sum(amount: refund.statedAmount, refunded: refunded + refund.amount), ordinal)
        if refund.authorisedBy != .nobody { held[refund.key, default: 0] += 1 }
    }

    private mutating func put(_ key: Key, _ sum: Sum, _ ordinal: UInt64) {
        let number = number(key)
        rows[number, default: Row()].versions.append(Version(ordinal: ordinal, sum: sum))
        rows[number]?.key = key
    }

    /// A reserved refund has ended. Every end is a new version of its row.
    mutating func end(_ refund: Instruction, isAccepted: Bool, _ ordinal: UInt64) {
        let key = Key(refund)
        guard var sum = sum(of: key), let count = held[key] else { return }
        held[key] = count > 1 ? count - 1 : nil
        if !isAccepted { sum.refunded -= min(sum.refunded, refund.amount) }
        put(key, sum, ordinal)
    }

    /// Takes the rows of a checkpoint's memtables, oldest first.
    mutating func restore(_ versions: [EncodedRefundRow], border: UInt64) {
        self.border = border
        rows = [:]
        for row in versions { rows[row.key, default: Row()].versions.append(row.version) }
    }

    mutating func restore(_ reader: inout ByteReader, reserved: [Instruction]) throws(DecodeError) {
        for number in 0..<(try reader.count("openings of days", atMost: 1 << 16)) {
            let opening = try reader.take(10, "the opening of a day")
            if number == 0 { firstOrdinal = opening.little(2) }
        }
        for refund in reserved { held[Key(refund), default: 0] += 1 }
        for _ in 0..<(try reader.count("held rows", atMost: held.count)) {
            let payment = IDWords(parties: try reader.take(), dayAndSequence: try reader.take())
            let participant: UInt64 = try reader.take()
            let sum = Sum(amount: try reader.take(), refunded: try reader.take())
            guard let id = UInt32(exactly: participant), sum.refunded <= sum.amount else {
                throw DecodeError("\(sum.refunded) refunded of \(sum.amount) by participant \(participant)")
            }
            let key = Key(payment: payment, participant: ParticipantID(id))
            if self.sum(of: key) == nil { put(key, sum, 0) }
            rows[number(key)]?.key = key
        }
        guard held.count(where: { sum(of: $0.key) == nil }) == 0 else {
            throw DecodeError("a reserved refund has no row")
        }
    }

    func difference(to other: RefundBook) -> String? {
        if other.held == held, held.count(where: { other.sum(of: $0.key) != sum(of: $0.key) }) == 0 { return nil }
        return "its \(other.held.count) held refund rows are not those of the replay, which has \(held.count)"
    }
}

extension RefundBook.Key {
    fileprivate init(_ refund: Instruction) {
        self.init(payment: IDWords(refund.relatedID), participant: refund.id.debtor)
    }
}

extension ShardModel {
    /// Why a refund is refused; `nil` if it is not.
    func refundRefusal(of refund: RecordBytes, _ ordinal: UInt64) -> Outcome? {
        let age = Int(newestDay) - Int(refund.relatedID.day)
        guard (-1..<products.refunds.days).contains(age) else { return .notRefundable }
        let known = products.refunds.look(up: refund.key, horizon)
        if known?.needsFact == true { requireFact(.row, refund.id, at: ordinal) }
        let refunded = known?.sum.refunded ?? 0
        if refunded > 0, known?.sum.amount != refund.statedAmount { return .refundExceeded }
        return UInt128(refunded) + UInt128(refund.amount) > UInt128(refund.statedAmount) ? .refundExceeded : nil
    }
}
