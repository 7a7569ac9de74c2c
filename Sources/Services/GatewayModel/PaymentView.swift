import SuanpanClearingModel
import SuanpanISO20022
import SuanpanText

/// A payment and its outcome, as its parties see it. Whatever concerns money comes from the record.
package struct PaymentView: Sendable {
    package enum Status: String, Sendable {
        case accepted, rejected
        /// Reserved for its authoriser, or its business day is not open yet.
        case pending
        /// The cluster has not replied in time. The payment may be accepted, now or later.
        case unknown
    }

    /// What few views have. Each reference in a view is counted with each copy of it.
    private struct Rare {
        var id: PaymentID?
        var declineReason: Reason?
        var repairURL: String?
        var acceptedRefunds: [PaymentView] = []
        /// The original of a refund or a recall, if it is known. A struct can hold its own type only in an array.
        var originals: [PaymentView] = []
    }

    private enum Box {
        case empty
        indirect case filled(Rare)
    }

    private var box = Box.empty
    private var rare: Rare {
        get { if case .filled(let rare) = box { rare } else { Rare() } }
        set { box = .filled(newValue) }
    }

    /// With the sender's reference, if the request or the message has it.
    package var id: PaymentID { shared?.value.id ?? rare.id ?? PaymentID(record.id) }
    package private(set) var record: Instruction
    /// `nil` = unknown.
    package var decision: Decision?
    /// `nil` = the record has none, or it is missing.
    package var message: Message? { shared?.value }
    package let shared: SharedMessage?
    /// Whether the record names a message that the store does not have.
    package private(set) var isMessageMissing: Bool
    /// The authoriser's own reason for its decline.
    package var declineReason: Reason? {
        get { rare.declineReason }
        set { rare.declineReason = newValue }
    }
    /// Of a rejection: the repair address of the payer's bank, and until when the purchase can be resumed.
    package var repairURL: String? {
        get { rare.repairURL }
        set { rare.repairURL = newValue }
    }
    package var resumableUntil: WallTime?
    /// Only the creditor's events and look-ups have it, for a credit that names a bill.
    package var billMatch: BillMatch?
    /// The refunds of this payment. Only its look-up has them.
    package var acceptedRefunds: [PaymentView] {
        get { rare.acceptedRefunds }
        set { rare.acceptedRefunds = newValue }
    }
    /// Whether this is a refusal, and its recipient has really sent the request that it names.
    private(set) var isVerifiedRefusal = false

    /// - Parameters:
    ///   - message: it must fit the record.
    ///   - id: how the request has named the payment.
    package init(_ record: Instruction, _ decision: Decision?, message: Message?, id: PaymentID? = nil) {
        self.init(record, decision, shared: message.map(SharedMessage.init), id: id)
    }

    package init(_ record: Instruction, _ decision: Decision?, shared: SharedMessage?, id: PaymentID? = nil) {
        if shared == nil, let id { box = .filled(Rare(id: id)) }
        self.record = record
        self.decision = decision
        self.shared = shared
        isMessageMissing = shared == nil && record.digest != (0, 0, 0, 0)
    }

    /// For an error, which must have no name or account.
    package init(_ record: Instruction, _ decision: Decision?, withoutMessage id: PaymentID) {
        self.init(record, decision, message: nil, id: id)
        isMessageMissing = false
    }

    package init(_ submission: Submission, _ decision: Decision?) {
        self.init(submission.record, decision, shared: submission.shared)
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
    /// Adds the original of this refund, if it has paid the stated amount to the refund's sender.
    package mutating func refunds(_ payment: PaymentView) {
        let paid = payment.record
        guard paid.id == record.refund?.original, paid.creditor == record.id.debtor, payment.status == .accepted,
            paid.kind != .refund, paid.currency == record.currency, paid.amount == record.refund?.originalAmount
        else { return }
        rare.originals = [payment]
    }

    /// Marks a refund to this participant as unverified, unless it has its original. The ledger believes the sender.
    package mutating func markUnlessVerified(for participant: ParticipantID) {
        if record.kind == .refund, record.creditor == participant, rare.originals.isEmpty {
            record.isUnverifiedRefund = true
        }
    }

    /// Adds the original of this recall or refusal, if it is as the notice says. The ledger checks the payer's side.
    package mutating func recalls(_ payment: PaymentView) {
        let paid = payment.record
        let payee = record.notice?.subject == .recall ? record.creditor : record.id.instructing
        guard paid.id == record.notice?.recalled, paid.creditor == payee, payment.status == .accepted,
            paid.kind != .refund, paid.currency == record.currency, paid.amount >= record.amount
        else { return }
        rare.originals = [payment]
    }

    /// Compares this refusal with the request that it names. Anybody can send one, and name any request.
    package mutating func refuses(_ request: PaymentView) {
        guard let own = message?.notice, let asked = request.message?.notice, request.outcome == .noted,
            request.record.id.instructing == record.creditor, request.record.creditor == record.id.instructing,
            request.record.relatedID == record.relatedID, own.answers == request.id
        else { return }
        isVerifiedRefusal = asked.subject.refusal == own.subject && asked.caseID == own.caseID && asked.code == own.code
    }

    var verifiedOriginal: PaymentView? { rare.originals.first }

    /// The id of the payment that a refund gives back.
    package var original: PaymentID? { message?.original ?? record.refund.map { PaymentID($0.original) } }

    /// The one description from which all outputs are made. Each call reads the sender's XML, if there is any.
    package var details: PaymentDetails {
        func customer(_ party: Party?, _ token: UInt64) -> Customer {
            Customer(name: party?.name, account: party?.account, token: token)
        }
        var details = PaymentDetails(
            debtor: customer(shared?.value.debtor, record.debtorAccount),
            creditor: customer(shared?.value.creditor, record.creditorAccount), text: shared?.value.text)
        details.bill = shared?.value.bill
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
        if let xml = shared?.value.iso20022 { details.add(xml: xml, of: record, reference: id.reference) }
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
            record, decision, reference: id.reference, details: details, original: verifiedOriginal?.reported)
    }
}

/// A number of 64 bits as text; `nil` for 0, which means none.
private func digits(_ number: UInt64) -> String? { number == 0 ? nil : String(number) }

extension PaymentView: JSONWritable {
    private struct Side: JSONWritable {
        let participant: ParticipantID
        let customer: Customer

        init?(_ participant: ParticipantID, _ customer: Customer) {
            guard participant != .none else { return nil }
            self.participant = participant
            self.customer = customer
        }

        func write(to json: inout JSONWriter) {
            json.object { json in
                json.field("account", customer.account)
                json.field("accountToken", customer.accountToken)
                json.field("agent", customer.agent?.text)
                json.field("name", customer.name)
                json.field("participant", participant)
                json.field("ultimateName", customer.ultimateName)
            }
        }
    }

    /// Reflection would find a name again for each payment.
    private static let kindNames = Dictionary(uniqueKeysWithValues: InstructionKind.allCases.map { ($0, "\($0)") })

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("id", id)
            // Only the message has a text reference. Without it, the same payment has another `id`.
            json.field("ledgerId", record.id)
            writeOutcome(to: &json)
            // The record of a cancelled id has no other field.
            guard let kind = record.kind, kind != .queryOrVoid else { return }
            json.field("kind", Self.kindNames[kind])
            writeDetails(to: &json)
        }
    }

    private func writeOutcome(to json: inout JSONWriter) {
        json.field("outcome", outcome?.name)
        json.field("status", status.rawValue)
        guard let decision, let outcome else { return }
        if status == .rejected {
            json.field("isoReason", declineReason?.code ?? outcome.isoReason)
            json.field("reasonText", declineReason?.text)
            json.field("guidance", outcome.row.guidance.rawValue)
            json.field("repairedBy", outcome.repairedBy?.rawValue)
            json.field("repairUrl", repairURL)
            json.field("resumableUntil", resumableUntil)
        }
        if outcome.isKept { json.field("time", decision.ledgerTime) }
        if status == .accepted, record.kind?.isPayment == true { json.field("window", Int(decision.window.rawValue)) }
    }

    private func writeDetails(to json: inout JSONWriter) {
        let details = details
        json.field("amount", Digits(record.amount))
        json.field("currency", Money.letters(record.currency))
        json.field("debtor", Side(record.id.debtor, details.debtor))
        json.field("creditor", Side(record.creditor, details.creditor))
        json.field("text", details.text)
        if !details.remittance.isEmpty { json.field("remittance", encoding: details.remittance) }
        json.field("merchant", details.merchant)
        json.field("bill", details.bill)
        json.field("billMatch", billMatch?.rawValue)
        json.field("agreement", details.agreement)
        json.field("purpose", details.purpose)
        json.field("endToEndId", details.identification?.endToEnd)
        json.field("transactionId", details.identification?.transaction)
        json.field("authorisedBy", record.authorisedBy.name)
        json.field("resumes", shared?.value.resumes)
        json.field("digest", record.messageDigest?.description)
        if !acceptedRefunds.isEmpty {
            let refunds = acceptedRefunds.map {
                ["id": "\($0.id)", "ledgerId": "\($0.record.id)", "amount": "\($0.record.amount)"]
            }
            json.field("refunds", encoding: refunds)
            json.field("refunded", String(acceptedRefunds.map(\.record.amount).reduce(0, +)))
        }
        if isMessageMissing { json.field("messageMissing", true) }
        switch record.product {
        case .refund(let refund):
            json.field("original", original)
            json.field("returnReason", details.returnReason?.code)
            if record.isUnverifiedRefund { json.field("unverified", true) }
            json.field("originalAmount", String(refund.originalAmount))
        case .signing(let terms):
            json.field("maximumAmount", digits(terms.maximumAmount))
            json.field("validUntil", terms.validUntil == .none ? nil : terms.validUntil.compactText)
        case .destinationLeg(let source): json.field("sourceLeg", source.description)
        default: break
        }
    }
}
