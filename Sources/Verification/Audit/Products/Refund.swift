import ClearingModel
import Text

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

    /// Some participants with their sponsor, and a business day of payments that they refund.
    private struct Holder: Hashable {
        var day: UInt16
        var participant: ParticipantID
    }

    /// The number of payments for which a shard has room.
    private static let room = 1 << 15

    private(set) var sums: [Key: Sum] = [:]
    private var held: [Holder: Int] = [:]
    private let days: Int

    /// - Parameter days: number of business days on which a payment can be refunded.
    init(days: Int) { self.days = days }

    /// Why a refund is refused; `nil` if it is not.
    func refusal(of refund: RecordBytes, newestDay: UInt16) -> Outcome? {
        let (key, newest) = (refund.key, Int(newestDay))
        let range = newest - days + 1...newest + 1
        guard range.contains(Int(key.payment.day)) else { return .notRefundable }
        let known = sums[key]
        let refunded = known?.refunded ?? 0
        if let known, refunded > 0, known.amount != refund.statedAmount { return .refundExceeded }
        if UInt128(refunded) + UInt128(refund.amount) > UInt128(refund.statedAmount) { return .refundExceeded }
        guard known == nil else { return nil }
        let participant = key.participant.direct
        var own = 0
        for day in range {
            own += UInt16(exactly: day).flatMap { held[Holder(day: $0, participant: participant)] } ?? 0
        }
        return own < Self.room - sums.count ? nil : .notRefundable
    }

    /// A refund was accepted or reserved.
    mutating func add(_ refund: RecordBytes) {
        let refunded = sums[refund.key]?.refunded ?? 0
        put(refund.key, Sum(amount: refund.statedAmount, refunded: refunded + refund.amount))
    }

    private mutating func put(_ key: Key, _ sum: Sum) {
        if sums.updateValue(sum, forKey: key) == nil {
            held[Holder(day: key.payment.day, participant: key.participant.direct), default: 0] += 1
        }
    }

    /// A reserved refund has ended, and was not accepted.
    mutating func takeBack(_ refund: Refund, in record: Instruction) {
        let key = Key(payment: IDWords(refund.original), participant: record.id.debtor)
        guard let sum = sums[key] else { return }
        sums[key]?.refunded = sum.refunded - min(sum.refunded, record.amount)
    }

    mutating func dayOpened(_ newestDay: UInt16) {
        let oldest = Int(newestDay) - days + 1
        sums = sums.filter { Int($0.key.payment.day) >= oldest }
        held = held.filter { Int($0.key.day) >= oldest }
    }

    mutating func restore(_ reader: inout ByteReader) throws(DecodeError) {
        for _ in 0..<(try reader.count("refunded payments", atMost: Limits.refundedPayments)) {
            let payment = IDWords(parties: try reader.take(), dayAndSequence: try reader.take())
            let participant: UInt64 = try reader.take()
            let sum = Sum(amount: try reader.take(), refunded: try reader.take())
            guard let id = UInt32(exactly: participant), sum.refunded <= sum.amount else {
                throw DecodeError("\(sum.refunded) refunded of \(sum.amount) by participant \(participant)")
            }
            put(Key(payment: payment, participant: ParticipantID(id)), sum)
        }
    }

    func difference(to other: RefundBook) -> String? {
        if other.sums == sums { return nil }
        return "its refunds of \(other.sums.count) payments are not those of the replay, of \(sums.count)"
    }
}

/// Compares refunds with the payments that they give back. The shard that decides a refund does not know the payment,
/// so it believes what the first refund says. Only the audit sees both, and only as long as the log has the payment.
struct RefundCheck {
    /// What the log says of a refunded payment.
    private enum Payment {
        case accepted(Instruction)
        case notAccepted
        /// The replay does not have the end of this payment.
        case unknown
    }

    let replay: Replay
    let findings: Findings

    func run() {
        var unknown = 0
        for shard in replay.shards {
            guard let model = shard.model else { continue }
            let refunds = model.products.refunds.sums
            for key in refunds.keys.sorted() {
                let row = model.row(key.participant)
                if !check(key, refunds[key]!, currency: row < 0 ? 0 : model.accounts[row].currency) { unknown += 1 }
            }
        }
        guard unknown > 0 else { return }
        findings.note(
            "the refunds of \(unknown.counted("payment")) could not be compared with what was paid: "
                + "the replayed log does not say it")
    }

    /// Returns `false` if the replay does not have the payment.
    private func check(_ key: RefundBook.Key, _ sum: RefundBook.Sum, currency: UInt16) -> Bool {
        guard sum.refunded > 0 else { return true }
        var paid: UInt64 = 0
        switch find(key.payment) {
        case .accepted(let payment) where payment.creditor == key.participant: paid = payment.amount
        case .accepted, .notAccepted: break
        case .unknown: return false
        }
        let payment = TransactionID(key.payment)
        func money(_ units: UInt64) -> Money { Money(units, currency: currency) }
        let text = "participant \(key.participant) has refunded \(money(sum.refunded)) of payment \(payment)"
        if sum.refunded > paid {
            findings.overRefund("\(text), from which it has received \(money(paid))")
        } else if sum.amount != paid {
            findings.note("\(text), and says that the payment was \(money(sum.amount)): it was \(money(paid))")
        }
        return true
    }

    private func find(_ id: IDWords) -> Payment {
        let owner = replay.topology.slots.route(TransactionID(id))
        guard let shard = replay.shard(UInt64(owner.rawValue)), let model = shard.model else { return .unknown }
        let outcomes = model.outcomes
        if let ordinal = outcomes.find(id), outcomes[ordinal] == Outcome.accepted.rawValue,
            let record = outcomes.place(of: ordinal).flatMap(outcomes.instruction)
        {
            return .accepted(record)
        }
        // On a live cluster, the payment may be in an entry that the replay of this shard has not reached.
        guard shard.isComplete, shard.index >= shard.log.through else { return .unknown }
        // If the first entries are deleted, the replay starts from a checkpoint. The checkpoint has the outcomes of all
        // payments whose day was still open, but no amounts.
        let isKnown = shard.start == 0 || (model.openDays.map(\.day) + model.closedDays).contains(id.day)
        return isKnown && model.outcome(of: id) != Outcome.accepted.rawValue ? .notAccepted : .unknown
    }
}
