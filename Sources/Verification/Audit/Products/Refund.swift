import ClearingModel

/// How much was refunded of each payment, as the shard of those who refund it knows (docs/reference/entries.md,
/// "Refunds").
struct RefundBook {
    struct Key: Hashable, Comparable {
        var payment: IDWords
        /// Who refunds the payment.
        var participant: ParticipantID

        init(payment: IDWords, participant: ParticipantID) {
            self.payment = payment
            self.participant = participant
        }

        init(_ refund: Instruction) {
            self.init(payment: IDWords(refund.relatedID), participant: refund.id.debtor)
        }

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
    func refusal(of refund: Instruction, newestDay: UInt16) -> Outcome? {
        let (key, newest) = (Key(refund), Int(newestDay))
        let range = newest - days + 1...newest + 1
        guard range.contains(Int(key.payment.day)) else { return .notRefundable }
        let known = sums[key]
        let refunded = known?.refunded ?? 0
        if let known, refunded > 0, known.amount != (refund.refund?.originalAmount ?? 0) { return .refundExceeded }
        if UInt128(refunded) + UInt128(refund.amount) > UInt128((refund.refund?.originalAmount ?? 0)) {
            return .refundExceeded
        }
        guard known == nil else { return nil }
        let participant = key.participant.direct
        var own = 0
        for day in range {
            own += UInt16(exactly: day).flatMap { held[Holder(day: $0, participant: participant)] } ?? 0
        }
        return own < Self.room - sums.count ? nil : .notRefundable
    }

    /// A refund was accepted or reserved.
    mutating func add(_ refund: Instruction) {
        let refunded = sums[Key(refund)]?.refunded ?? 0
        put(Key(refund), Sum(amount: (refund.refund?.originalAmount ?? 0), refunded: refunded + refund.amount))
    }

    mutating func put(_ key: Key, _ sum: Sum) {
        if sums.updateValue(sum, forKey: key) == nil {
            held[Holder(day: key.payment.day, participant: key.participant.direct), default: 0] += 1
        }
    }

    /// A reserved refund has ended, and was not accepted.
    mutating func takeBack(_ refund: Instruction) {
        guard let sum = sums[Key(refund)] else { return }
        sums[Key(refund)]?.refunded = sum.refunded - min(sum.refunded, refund.amount)
    }

    mutating func dayOpened(_ newestDay: UInt16) {
        let oldest = Int(newestDay) - days + 1
        sums = sums.filter { Int($0.key.payment.day) >= oldest }
        held = held.filter { Int($0.key.day) >= oldest }
    }
}

extension ShardModel {
    func restoreRefunds(_ reader: inout ByteReader) throws(DecodeError) {
        for _ in 0..<(try reader.count("refunded payments", atMost: Limits.refundedPayments)) {
            let payment = IDWords(
                parties: try reader.take("a refunded payment"), dayAndSequence: try reader.take("a refunded payment"))
            let participant: UInt64 = try reader.take("a refunded payment")
            let sum = RefundBook.Sum(
                amount: try reader.take("a refunded payment"), refunded: try reader.take("a refunded payment"))
            guard let id = UInt32(exactly: participant), sum.refunded <= sum.amount else {
                throw DecodeError("\(sum.refunded) refunded of \(sum.amount) by participant \(participant)")
            }
            refunds.put(RefundBook.Key(payment: payment, participant: ParticipantID(id)), sum)
        }
    }

    func differenceOfRefunds(_ other: ShardModel) -> String? {
        let (theirs, mine) = (other.refunds.sums, refunds.sums)
        if theirs == mine { return nil }
        return "its refunds of \(theirs.count) payments are not those of the replay, of \(mine.count)"
    }
}
