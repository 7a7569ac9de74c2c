import SuanpanClearingModel
import SuanpanText

/// A payment and its outcome, as its parties see it. Whatever concerns money comes from the record.
package struct PaymentView: Sendable {
    package enum Status: String, Sendable, Encodable {
        case accepted, rejected
        /// Reserved for its authoriser, or its business day is not open yet.
        case pending
        /// The cluster has not replied in time. The payment may be accepted, now or later.
        case unknown
    }

    /// With the sender's reference, if the request or the message has it.
    package let id: PaymentID
    package let record: Instruction
    /// `nil` = unknown.
    package let decision: Decision?
    /// `nil` = the record has none, or it is missing.
    package let message: Message?
    /// Whether the record names a message that the store does not have.
    package private(set) var isMessageMissing: Bool

    /// - Parameters:
    ///   - message: it must fit the record.
    ///   - id: how the request has named the payment.
    package init(_ record: Instruction, _ decision: Decision?, message: Message?, id: PaymentID? = nil) {
        self.id = message?.id ?? id ?? PaymentID(record.id)
        self.record = record
        self.decision = decision
        self.message = message
        isMessageMissing = message == nil && record.digest != (0, 0, 0, 0)
    }

    /// For an error, which must have no name or account.
    package init(_ record: Instruction, _ decision: Decision, withoutMessage id: PaymentID) {
        self.init(record, decision, message: nil, id: id)
        isMessageMissing = false
    }

    package init(_ submission: Submission, _ decision: Decision?) {
        self.init(submission.record, decision, message: submission.message)
    }

    package var outcome: Outcome? { decision?.outcome }

    package var status: Status {
        switch outcome {
        case nil: .unknown
        case .accepted: .accepted
        case .reserved, .dayNotOpen: .pending
        default: .rejected
        }
    }

    package var isFinal: Bool { status == .accepted || status == .rejected }

    /// Whether a node would show the record to this participant. The creditor learns only of what it is paid, and of
    /// what it authorises.
    package func isVisible(to participant: ParticipantID) -> Bool {
        if participant == record.id.debtor || participant == record.id.instructing { return true }
        let wasReserved = outcome == .reserved || record.act?.isEnd == true
        return participant == record.creditor
            && (status == .accepted || record.authorisedBy == .creditor && wasReserved)
    }
}

extension PaymentView: Encodable {
    private enum CodingKeys: CodingKey {
        case id, status, outcome, isoReason, guidance, window, time, kind, amount, currency, debtor, creditor, text
        case authorisedBy, original, originalAmount, resumes, merchant, bill, agreement, maximumAmount, validUntil
        case digest, messageMissing, ledgerId, sourceLeg
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        func put(_ key: CodingKeys, _ text: String?) throws { try container.encodeIfPresent(text, forKey: key) }
        func digits(_ number: UInt64?) -> String? { number.flatMap { $0 == 0 ? nil : String($0) } }
        try put(.id, id.description)
        // Only the message has a text reference. Without it, the same payment has another `id`.
        try put(.ledgerId, record.id.description)
        try put(.status, status.rawValue)
        try put(.outcome, outcome?.name)
        if let decision, let outcome {
            if status == .rejected {
                try put(.isoReason, outcome.isoReason)
                try put(.guidance, outcome.row.guidance.rawValue)
            }
            if outcome.isKept { try put(.time, "\(decision.ledgerTime.date)T\(decision.ledgerTime.timeOfDay)Z") }
            if status == .accepted, record.kind?.isPayment == true {
                try container.encode(decision.window, forKey: .window)
            }
        }
        // The record of a cancelled id has no other field.
        guard let kind = record.kind, kind != .queryOrVoid else { return }
        try put(.kind, "\(kind)")
        try put(.amount, String(record.amount))
        try put(.currency, Money.letters(record.currency))
        for (key, participant, party) in [
            (CodingKeys.debtor, record.id.debtor, message?.debtor), (.creditor, record.creditor, message?.creditor),
        ] where participant != .none {
            try container.encode(
                Party(participant: participant, account: party?.account, name: party?.name), forKey: key)
        }
        try put(.text, message?.text)
        try put(.authorisedBy, record.authorisedBy.name)
        try put(.resumes, message?.resumes?.description)
        try put(.bill, message?.bill)
        try put(.digest, record.messageDigest?.description)
        if isMessageMissing { try container.encode(true, forKey: .messageMissing) }
        switch record.product {
        case .refund(let refund):
            try put(.original, (message?.original ?? PaymentID(refund.original)).description)
            try put(.originalAmount, String(refund.originalAmount))
        case .signing(let terms):
            try put(.agreement, digits(record.agreement))
            try put(.maximumAmount, digits(terms.maximumAmount))
            try put(.validUntil, terms.validUntil == .none ? nil : terms.validUntil.compactText)
        case .payment:
            try put(.merchant, digits(record.merchant))
            try put(.agreement, digits(record.agreement))
        case .sourceLeg: try put(.merchant, message?.destination?.merchant)
        case .destinationLeg(let source):
            try put(.merchant, message?.destination?.merchant)
            try put(.sourceLeg, source.description)
        default: break
        }
    }
}
