import SuanpanClearingModel

// The rest of the audit knows products only through this file.

extension RecordBytes {
    /// Whether the fields of a payment are right that only some kinds have.
    var hasRightOwnFields: Bool {
        if id.isNote { return false }
        return switch kind {
        case Kind.refund: isRightRefund
        case Kind.signing: isRightSigning
        default: relatedID == IDWords() || kind < Kind.deposit && relatedID.isOfBill
        }
    }

    /// A signing has two bytes of a day and six reserved ones at offset 24. Only its approval has an agreement number.
    private var isRightSigning: Bool {
        authorisedBy == .debtor && field(at: 24, UInt64.self) <= UInt16.max && (agreement != 0) == (act == .approval)
    }
}

/// What the model of a shard keeps for products.
struct ProductBooks {
    var refunds: RefundBook
    /// Accepted source legs of exchanges.
    var sourceLegs: [Instruction] = []

    init(_ limits: ProductLimits) { refunds = RefundBook(days: limits.refundDays) }

    /// A payment was accepted without authorisation, or reserved.
    @inline(__always)
    mutating func taken(_ record: RecordBytes, _ ordinal: UInt64) {
        if record.kind == RecordBytes.Kind.refund { refunds.add(record, ordinal) }
    }

    /// A reserved payment has ended.
    mutating func ended(_ payment: Instruction, as outcome: Outcome, _ ordinal: UInt64) {
        switch payment.product {
        case .refund: refunds.end(payment, isAccepted: outcome == .accepted, ordinal)
        case .sourceLeg where outcome == .accepted: sourceLegs.append(payment)
        default: break
        }
    }

    /// - Parameter reserved: the payments that await authorisation.
    mutating func restore(_ reader: inout ByteReader, reserved: [Instruction]) throws(DecodeError) {
        try refunds.restore(&reader, reserved: reserved.filter { $0.kind == .refund })
    }

    /// What is different in the books of a checkpoint; `nil` if nothing is.
    func difference(to other: ProductBooks) -> String? { refunds.difference(to: other.refunds) }
}

extension ShardModel {
    /// Rule 13: why its product refuses a payment; `nil` if it does not.
    @inline(__always)
    func productRefusal(of record: RecordBytes, _ ordinal: UInt64) -> Outcome? {
        record.kind == RecordBytes.Kind.refund ? refundRefusal(of: record, ordinal) : nil
    }
}

extension Replay {
    /// Checks what no shard can check, because it needs the payments of several shards.
    func checkProducts(_ findings: Findings) {
        RefundCheck(replay: self, findings: findings).run()
        ExchangeCheck(replay: self, findings: findings).run()
    }
}
