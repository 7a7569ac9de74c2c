import SuanpanClearingModel
import SuanpanISO20022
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
    package var decision: Decision?
    /// `nil` = the record has none, or it is missing.
    package let message: Message?
    /// Whether the record names a message that the store does not have.
    package private(set) var isMessageMissing: Bool
    /// The authoriser's own reason for its decline.
    package var declineReason: Reason?
    /// Of a rejection: the repair address of the payer's bank, and until when the purchase can be resumed.
    package var repairURL: String?
    package var resumableUntil: WallTime?
    /// Only the creditor's events and look-ups have it, for a credit that names a bill.
    package var billMatch: BillMatch?
    /// The refunds of this payment. Only its look-up has them.
    package var acceptedRefunds: [PaymentView] = []
    /// The original of a refund or a recall, if it is known. A struct can hold its own type only in an array.
    private var originals: [PaymentView] = []
    /// Whether this is a refusal, and its recipient has really sent the request that it names.
    private(set) var isVerifiedRefusal = false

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
        if record.kind == .notice { return participant == record.creditor && outcome == .noted }
        let wasReserved = outcome == .reserved || record.act?.isEnd == true
        return participant == record.creditor
            && (status == .accepted || record.authorisedBy == .creditor && wasReserved)
    }
}

extension PaymentView {
    /// Adds the original of this refund, if it has paid the refund's sender.
    package mutating func refunds(_ payment: PaymentView) {
        guard payment.record.id == record.refund?.original, payment.record.creditor == record.id.debtor,
            payment.status == .accepted
        else { return }
        originals = [payment]
    }

    /// Adds the original of this recall or refusal, if it is as the notice says. The ledger checks the payer's side.
    package mutating func recalls(_ payment: PaymentView) {
        let paid = payment.record
        let payee = record.notice?.subject == .recall ? record.creditor : record.id.instructing
        guard paid.id == record.notice?.recalled, paid.creditor == payee, payment.status == .accepted,
            paid.kind != .refund, paid.currency == record.currency, paid.amount >= record.amount
        else { return }
        originals = [payment]
    }

    /// Compares this refusal with the request that it names. Anybody can send one, and name any request.
    package mutating func refuses(_ request: PaymentView) {
        guard let own = message?.notice, let asked = request.message?.notice, request.outcome == .noted,
            request.record.id.instructing == record.creditor, request.record.creditor == record.id.instructing,
            request.record.relatedID == record.relatedID, own.answers == request.id
        else { return }
        isVerifiedRefusal = asked.subject.refusal == own.subject && asked.caseID == own.caseID && asked.code == own.code
    }

    var verifiedOriginal: PaymentView? { originals.first }

    /// The id of the payment that a refund gives back.
    package var original: PaymentID? { message?.original ?? record.refund.map { PaymentID($0.original) } }

    /// The one description from which all outputs are made. Each call reads the sender's XML, if there is any.
    package var details: PaymentDetails {
        func customer(_ party: Party?, _ token: UInt64) -> Customer {
            Customer(name: party?.name, account: party?.account, token: token)
        }
        var details = PaymentDetails(
            debtor: customer(message?.debtor, record.debtorAccount),
            creditor: customer(message?.creditor, record.creditorAccount), text: message?.text)
        details.bill = message?.bill
        details.declineReason = declineReason
        switch record.product {
        case .payment:
            details.merchant = digits(record.merchant)
            details.agreement = digits(record.agreement)
        case .signing: details.agreement = digits(record.agreement)
        case .sourceLeg: details.merchant = message?.destination?.merchant
        case .destinationLeg:
            details.merchant = message?.destination?.merchant
            // This leg has a part of its source leg's id in place of a token.
            details.debtor.accountToken = nil
        default: break
        }
        if let xml = message?.iso20022 { details.add(xml: xml, of: record, reference: id.reference) }
        // The sender of a refund must not say whose money comes back.
        if record.kind == .refund, let paid = verifiedOriginal?.details {
            details.debtor = paid.creditor
            details.creditor = paid.debtor
            details.merchant = paid.merchant
            details.bill = paid.bill
            details.agreement = paid.agreement
            details.remittance = paid.remittance
        }
        return details
    }

    /// `nil` = the record moves no money between participants.
    package var reported: ReportedPayment? {
        ReportedPayment(
            record, decision, reference: id.reference, details: details, original: originals.first?.reported)
    }
}

/// A number of 64 bits as text; `nil` for 0, which means none.
private func digits(_ number: UInt64) -> String? { number == 0 ? nil : String(number) }

extension PaymentView: Encodable {
    private struct Side: Encodable {
        let participant: ParticipantID
        let account, accountToken, name, agent, ultimateName: String?
    }

    private enum CodingKeys: CodingKey {
        case id, status, outcome, isoReason, guidance, window, time, kind, amount, currency, debtor, creditor, text
        case authorisedBy, original, originalAmount, resumes, merchant, bill, agreement, maximumAmount, validUntil
        case digest, messageMissing, ledgerId, sourceLeg, reasonText, returnReason, unverified, remittance, purpose
        case repairedBy, repairUrl, resumableUntil
        case endToEndId, transactionId, refunds, refunded, billMatch
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        func put(_ key: CodingKeys, _ text: String?) throws { try container.encodeIfPresent(text, forKey: key) }
        let details = details
        try put(.id, id.description)
        // Only the message has a text reference. Without it, the same payment has another `id`.
        try put(.ledgerId, record.id.description)
        try put(.status, status.rawValue)
        try put(.outcome, outcome?.name)
        if let decision, let outcome {
            if status == .rejected {
                try put(.isoReason, declineReason?.code ?? outcome.isoReason)
                try put(.reasonText, declineReason?.text)
                try put(.guidance, outcome.row.guidance.rawValue)
                try put(.repairedBy, outcome.repairedBy?.rawValue)
                try put(.repairUrl, repairURL)
                try put(.resumableUntil, resumableUntil.map { "\($0.date)T\($0.timeOfDay)Z" })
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
            (CodingKeys.debtor, record.id.debtor, details.debtor), (.creditor, record.creditor, details.creditor),
        ] where participant != .none {
            let side = Side(
                participant: participant, account: party.account, accountToken: party.accountToken, name: party.name,
                agent: party.agent?.text, ultimateName: party.ultimateName)
            try container.encode(side, forKey: key)
        }
        try put(.text, details.text)
        if !details.remittance.isEmpty { try container.encode(details.remittance, forKey: .remittance) }
        try put(.merchant, details.merchant)
        try put(.bill, details.bill)
        try put(.billMatch, billMatch?.rawValue)
        try put(.agreement, details.agreement)
        try put(.purpose, details.purpose)
        try put(.endToEndId, details.identification?.endToEnd)
        try put(.transactionId, details.identification?.transaction)
        try put(.authorisedBy, record.authorisedBy.name)
        try put(.resumes, message?.resumes?.description)
        try put(.digest, record.messageDigest?.description)
        if !acceptedRefunds.isEmpty {
            let refunds = acceptedRefunds.map {
                ["id": "\($0.id)", "ledgerId": "\($0.record.id)", "amount": "\($0.record.amount)"]
            }
            try container.encode(refunds, forKey: .refunds)
            try put(.refunded, String(acceptedRefunds.map(\.record.amount).reduce(0, +)))
        }
        if isMessageMissing { try container.encode(true, forKey: .messageMissing) }
        switch record.product {
        case .refund(let refund):
            try put(.original, original?.description)
            try put(.returnReason, details.returnReason?.code)
            if record.isUnverifiedRefund { try container.encode(true, forKey: .unverified) }
            try put(.originalAmount, String(refund.originalAmount))
        case .signing(let terms):
            try put(.maximumAmount, digits(terms.maximumAmount))
            try put(.validUntil, terms.validUntil == .none ? nil : terms.validUntil.compactText)
        case .destinationLeg(let source): try put(.sourceLeg, source.description)
        default: break
        }
    }
}
