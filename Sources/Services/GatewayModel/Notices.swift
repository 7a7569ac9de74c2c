import SuanpanClearingModel
import SuanpanDigests
import SuanpanISO20022

/// The fields that only the message of a notice has.
package struct NoticeContent: Hashable, Sendable {
    package let subject: Notice.Subject
    /// A code such as FRAD.
    package var reason: String?
    /// The request that a refusal answers.
    package var answers: PaymentID?
    /// The sender's own name for a recall in ISO 20022. The refusal repeats it.
    package var caseID: String?
    /// The code that a till has scanned, and the code of its bill.
    package var payerCode, code: String?
    package var agreement: UInt64?
}

extension NoticeContent: RequestBody, JSONWritable {
    package init(_ fields: inout Fields) {
        fields.require("subject")
        let subjects = Notice.Subject.allCases
        let names = subjects.map { "\($0)" }.joined(separator: ", ")
        let stated = fields.value("subject", "one of \(names)") { (name: String) in subjects.first { "\($0)" == name } }
        subject = stated ?? .recall
        reason = fields.reason("reason")
        answers = fields.id("answers")
        caseID = fields.text("caseId", .name)
        payerCode = fields.text("payerCode", .account)
        code = fields.value("code", "the text of a merchant's QR code") { (text: String) in text }
        agreement = fields.number("agreement")
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("agreement", agreement.map { String($0) })
            json.field("answers", answers)
            json.field("caseId", caseID)
            json.field("code", code)
            json.field("payerCode", payerCode)
            json.field("reason", reason)
            json.field("subject", "\(subject)")
        }
    }
}

extension Fields {
    /// Why a notice is sent.
    package mutating func reason(_ name: String) -> String? {
        value(name, "a code of 1 to 35 characters, as in \"FRAD\"") { (code: String) in
            code.unicodeScalars.count <= 35 && TextForm.name.allows(code) ? code : nil
        }
    }
}

extension Message {
    /// What the record of a notice says by itself. `nil` = no message could fit this record.
    fileprivate static func substitute(for line: PaymentView) -> Message? {
        let record = line.record
        guard let logged = record.notice, let currency = CurrencyCode(number: record.currency) else { return nil }
        var content = NoticeContent(subject: logged.subject)
        if logged.agreement != 0 { content.agreement = logged.agreement }
        var message = Message(
            id: line.id, amount: record.amount, currency: currency, creditor: Party(participant: logged.recipient),
            text: nil)
        message.original = logged.about.map { PaymentID($0) }
        message.notice = content
        return message.hasNotice(of: record) ? message : nil
    }

    /// Whether both are the same notice, or neither is one. The quota is charged by what the message says.
    func hasNotice(of record: Instruction) -> Bool {
        guard let logged = record.notice else { return notice == nil }
        // A third party's notice must not make a bank end the agreement with this number.
        if logged.subject == .agreementEnd, record.endedAgreement == nil { return false }
        return notice?.subject == logged.subject && notice?.agreement ?? 0 == logged.agreement
            && creditor?.participant == logged.recipient
    }
}

/// A notice that is to be sent.
package struct NoticeOrder: Sendable {
    package var content: NoticeContent
    package var recipient: ParticipantID
    /// What it asks for, in minor units.
    package var amount: UInt64
    package var currency: CurrencyCode
    package var about: PaymentID?
    package var text: String?

    package init(_ subject: Notice.Subject, to recipient: ParticipantID, amount: UInt64 = 0, currency: CurrencyCode) {
        content = NoticeContent(subject: subject)
        self.recipient = recipient
        self.amount = amount
        self.currency = currency
    }

    /// The refusal of a request. `nil` = this notice is no request.
    package init?(refusing request: NoticeView) {
        guard let subject = request.content.subject.refusal else { return nil }
        let asked = request.message
        self.init(subject, to: request.record.id.instructing, amount: asked.amount, currency: asked.currency)
        about = asked.original
        content.answers = asked.id
        content.caseID = request.content.caseID
        content.code = request.content.code
    }

    package func submission(_ id: PaymentID, key: AccountKey) throws -> Submission {
        let notice = Notice(
            content.subject, to: recipient, about: about?.transaction, agreement: content.agreement ?? 0)
        var message = Message(
            id: id, amount: amount, currency: currency, creditor: Party(participant: recipient), text: text)
        message.original = about
        message.notice = content
        let record = Instruction.notice(notice, id: id.transaction, amount: amount, currency: currency.number)
        return try Submission(record, message, key: key)
    }
}

/// The body of `PUT /v1/recalls/{id}`.
package struct RecallOrder: Sendable, RequestBody {
    package let original: PaymentID
    /// Its recipient is `none`, unless the request names one.
    private var notice: NoticeOrder

    package init(_ fields: inout Fields) {
        fields.require("original", "amount", "currency", "reason")
        original = fields.id("original") ?? PaymentID(.none)
        let payee = fields.participant("to") ?? .none
        let amount = fields.amount("amount") ?? 0
        notice = NoticeOrder(.recall, to: payee, amount: amount, currency: fields.currency("currency") ?? .placeholder)
        notice.about = original
        notice.content.reason = fields.reason("reason")
        notice.text = fields.text("text", .remittance)
    }

    /// - Parameter known: the original's record; `nil` = nobody here keeps it any more.
    package func submission(_ id: PaymentID, of known: Instruction?, key: AccountKey) throws -> Submission {
        var notice = notice
        if let known {
            guard notice.recipient == .none || notice.recipient == known.creditor else {
                throw Problem(pointer: "#/to", "the original has paid participant \(known.creditor)")
            }
            guard notice.currency.number == known.currency else {
                throw Problem(pointer: "#/currency", "the original has another currency")
            }
            guard notice.amount <= known.amount else {
                throw Problem(pointer: "#/amount", "the original has paid \(known.amount) minor units")
            }
            notice.recipient = known.creditor
        } else if notice.recipient == .none {
            throw Problem(
                .originalUnverified, pointer: "#/to",
                "nobody here keeps the day of the original: give its creditor, from your own books")
        }
        return try notice.submission(id, key: key)
    }
}

/// The body of `PUT /v1/refusals/{id}`.
package struct RefusalOrder: Sendable, RequestBody {
    package let answers: PaymentID
    package let reason, text: String?

    package init(_ fields: inout Fields) {
        fields.require("answers", "reason")
        answers = fields.id("answers") ?? PaymentID(.none)
        reason = fields.reason("reason")
        text = fields.text("text", .remittance)
    }
}

/// A notice and its outcome, as sender and recipient see it.
package struct NoticeView: Sendable {
    /// The last three mean what they mean for a payment.
    package enum Status: String, Sendable { case sent, rejected, pending, unknown }

    private let line: PaymentView
    fileprivate let message: Message
    package let content: NoticeContent

    /// If the message is missing, the view has what the record says.
    /// `nil` = the record is no notice, or it cannot have had a message.
    package init?(_ line: PaymentView) {
        guard line.isMessageMissing || line.shared?.isNotice == true else { return nil }
        let known: Message? = line.isMessageMissing ? Message.substitute(for: line) : line.message
        guard let message = known, let content = message.notice else { return nil }
        self.line = line
        self.message = message
        self.content = content
    }

    package var record: Instruction { line.record }
    package var decision: Decision? { line.decision }
    package var outcome: Outcome? { line.outcome }
    package var status: Status { outcome == .noted ? .sent : Status(rawValue: line.status.rawValue) ?? .unknown }
    package var isFinal: Bool { line.isFinal }

    /// Whether the gateway has not found the original of a recall, or the request of a refusal.
    private var isUnverified: Bool {
        switch content.subject {
        case .recall: line.verifiedOriginal == nil
        case .recallRefusal, .payerCodeRefusal: !line.isVerifiedRefusal
        case .payerCode, .agreementEnd: false
        }
    }

    /// The camt.056 of a recall, or the camt.029 of its refusal. `nil` for other notices.
    package func iso20022(_ agents: AgentDirectory) -> OutboundMessage? {
        // A bank closes its case when it reads a camt.029, whatever the text says.
        if content.subject == .recallRefusal, isUnverified { return nil }
        let reason = content.reason ?? "NARR"
        return .recall(
            record, at: line.decision?.ledgerTime ?? .zero, of: line.verifiedOriginal?.reported,
            caseID: content.caseID ?? content.answers?.reference,
            Reason(code: reason, isProprietary: reason.utf8.count != 4, text: message.text), agents)
    }
}

extension NoticeView: JSONWritable {
    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("agreement", content.agreement.map { String($0) })
            json.field("amount", String(record.amount))
            json.field("answers", content.answers)
            json.field("caseId", content.caseID)
            json.field("code", content.code)
            json.field("currency", message.currency.letters)
            json.field("from", record.id.instructing)
            json.field("id", line.id)
            json.field("ledgerId", record.id.description)
            if line.isMessageMissing { json.field("messageMissing", true) }
            json.field("original", line.verifiedOriginal?.id ?? message.original)
            json.field("outcome", outcome?.name)
            json.field("payerCode", content.payerCode)
            json.field("payment", line.verifiedOriginal)
            json.field("reason", content.reason)
            json.field("status", status.rawValue)
            json.field("subject", "\(content.subject)")
            json.field("text", message.text)
            if outcome?.isKept == true { json.field("time", decision?.ledgerTime) }
            json.field("to", record.creditor)
            if isUnverified, status == .sent { json.field("unverified", true) }
        }
    }
}
