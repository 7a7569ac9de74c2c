import SuanpanClearingModel
import SuanpanWire

// The rest of the ledger knows products only through this file.

/// A valid record of an open day, whose id is not in the index.
struct NewRecord {
    let view: RecordView
    let ordinal: UInt64
    /// The position of the id's business day in `days`.
    let day: Int
    let fact: Fact
}

extension ShardLedger {
    /// Decides a record that is neither a plain payment nor an authorisation response.
    func decideProduct(_ record: NewRecord, _ context: RecordContext) -> Outcome {
        switch record.view.instruction.product {
        case .refund(let refund): decide(refund, in: record, context)
        case .signing: decideSigning(record, context)
        case .resumption(let resumption): decide(resumption, record.fact)
        case .bill: .noted
        case .claim(let claim): decide(claim, at: record.view.id.debtor, context)
        // The payment that the inquiry asks about has not arrived. This outcome is not stored, so the id stays free.
        case .inquiry: .notReserved
        case .notice(let notice): decide(notice, from: record.view.id.instructing)
        case .deposit, .withdrawal: decideCash(record.view.instruction)
        case .queryOrVoid: .voided
        // These get here only if they name a bill.
        case .payment, .sourceLeg, .destinationLeg: decideBillPayment(record, context)
        case nil: .unsupported
        }
    }

    /// Books or reserves a product's payment that has passed all checks.
    func pay(_ record: NewRecord, _ payment: CheckedPayment, _ context: RecordContext) -> Outcome {
        pay(record.view, record.ordinal, payment, day: record.day, context)
    }

    /// The record with this ordinal has ended a reserved payment.
    func endProduct(_ payment: RecordView, as outcome: Outcome, at ordinal: UInt64) {
        if payment.kindCode == InstructionKind.refund.rawValue {
            endRefund(payment.instruction, as: outcome, at: ordinal)
        }
    }
}

/// What products keep in the state of a shard.
struct ProductState {
    var refunds: RefundSums

    init(_ limits: ProductLimits) { refunds = RefundSums(limits) }

    mutating func learn(_ secret: ClusterSecret) { refunds.key = SipHash(.refunds, of: secret) }

    mutating func dayOpened(_ day: BusinessDay, at ordinal: Ordinal) { refunds.dayOpened(day, at: ordinal) }

    /// About as many bytes as `encode` writes.
    var encodedSize: Int { refunds.held.count * 40 }

    func encode(into writer: inout WireWriter) { refunds.encode(into: &writer) }

    /// - Parameter reserved: the payments that wait for authorisation.
    mutating func restore(_ reader: inout WireReader, reserved: [Instruction]) throws(WireError) {
        try refunds.restore(&reader, reserved: reserved.filter { $0.kind == .refund })
    }
}
