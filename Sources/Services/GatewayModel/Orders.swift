import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanISO20022

/// The body of `PUT /v1/payments/{id}`.
package struct PaymentOrder: Sendable {
    /// In minor units.
    package var amount: UInt64
    package var currency: CurrencyCode
    package var debtor: Party?
    /// Exactly one of `creditor`, `code` and `merchant` says who is paid.
    package var creditor: Party?
    /// The QR code that the payer has scanned.
    package var code: String?
    /// The payer's code that the till has scanned. Then `code` is that of the till's bill.
    package var payerCode: PayerCode?
    /// A merchant that is paid without a code, as with a card. Such a payment pays no bill.
    package var merchant: MerchantID?
    package var text: String?
    /// `nil` = the debtor authorises the payment, unless it sends the payment itself.
    package var authorisedBy: AuthorisingSide?
    /// How long the authoriser may take, if that is longer than its own response timeout.
    package var authorisationTimeout = Duration.zero
    package var agreement: UInt64?
    package var resumes: PaymentID?

    package init(amount: UInt64, currency: CurrencyCode, debtor: Party? = nil, creditor: Party, text: String? = nil) {
        self.amount = amount
        self.currency = currency
        self.debtor = debtor
        self.creditor = creditor
        self.text = text
    }

    /// Who is asked if the order has this id.
    package func authoriser(of id: PaymentID) -> AuthorisingSide {
        authorisedBy ?? (id.transaction.debtor == id.transaction.instructing ? .nobody : .debtor)
    }

    /// The participant that is asked if the order has this id. It is `none` for a merchant's acquirer, which only the
    /// directory knows, and `nil` if nobody is asked.
    package func askedBank(of id: PaymentID) -> ParticipantID? {
        switch authoriser(of: id) {
        case .debtor: id.transaction.debtor
        case .creditor: creditor?.participant ?? ParticipantID.none
        default: nil
        }
    }

    /// A payment to an account.
    package func submission(_ id: PaymentID, key: AccountKey) throws -> Submission {
        guard let payee = creditor?.participant else {
            throw Problem(pointer: "#/creditor/participant", "this field is required")
        }
        let isOwn = id.transaction.debtor == id.transaction.instructing
        let kind: InstructionKind = agreement != nil ? .agreementDebit : isOwn ? .payout : .gatewayPayment
        let record = Instruction(
            id: id.transaction, kind: kind, amount: amount, currency: currency.number, creditor: payee)
        return try submission(id, completing: record, key: key)
    }

    /// A payment whose record has its kind and its payee already.
    package func submission(
        _ id: PaymentID, completing record: Instruction, bill: String? = nil, key: AccountKey
    ) throws -> Submission {
        let sender = id.transaction.instructing
        let customer = try id.customer(debtor)
        guard resumes?.transaction.instructing ?? sender == sender, resumes?.transaction != id.transaction else {
            throw Problem(pointer: "#/resumes", "give the id of another payment that \(sender) has instructed")
        }
        var record = record
        record.agreement = agreement ?? 0
        record.requestAuthorisation(by: authoriser(of: id), timeout: authorisationTimeout)
        var message = Message(
            id: id, amount: amount, currency: currency, debtor: customer, creditor: creditor, text: text)
        message.resumes = resumes
        message.bill = bill
        return try Submission(record, message, key: key)
    }
}

extension PaymentID {
    /// The payer as the message has it. A retry may say or leave out the participant, which the id says anyway.
    func customer(_ debtor: Party?) throws -> Party? {
        guard debtor?.participant ?? transaction.debtor == transaction.debtor else {
            throw Problem(pointer: "#/debtor/participant", "the id says that the debtor is \(transaction.debtor)")
        }
        return debtor?.account == nil && debtor?.name == nil ? nil : Party(account: debtor?.account, name: debtor?.name)
    }
}

extension PaymentOrder: RequestBody {
    package init(_ fields: inout Fields) {
        fields.require("amount")
        self.init(&fields, leastAmount: 1)
        code = fields.value("code", "the text of a merchant's QR code") { (text: String) in text }
        payerCode = fields.payerCode("payerCode")
        if payerCode != nil { fields.require("code") }
        merchant = fields.number("merchant").map { MerchantID($0) }
        authorisedBy = fields.value("authorisedBy", "\"nobody\", \"debtor\" or \"creditor\"") { (name: String) in
            [AuthorisingSide.nobody, .debtor, .creditor].first { $0.name == name }
        }
        agreement = fields.number("agreement")
        if ["creditor", "code", "merchant"].count(where: fields.has) != 1 {
            fields.refuse("creditor", "give exactly one of 'creditor', 'code' and 'merchant'")
        }
    }

    /// Reads what payments and agreements have in common.
    fileprivate init(_ fields: inout Fields, leastAmount: UInt64) {
        fields.require("currency")
        amount = fields.amount("amount", from: leastAmount) ?? 0
        currency = fields.currency("currency") ?? .placeholder
        debtor = fields.object("debtor")
        creditor = fields.object("creditor")
        text = fields.text("text", .remittance)
        resumes = fields.id("resumes")
        authorisationTimeout =
            fields.value("authorisationTimeout", "whole seconds, 1 to 600") { (seconds: UInt32) in
                (1...600).contains(seconds) ? Duration.seconds(seconds) : nil
            } ?? .zero
    }
}

/// The body of `PUT /v1/agreements/{id}`: a signing, with or without a first payment.
package struct AgreementOrder: Sendable, RequestBody {
    private var first: PaymentOrder
    private let maximumAmount: UInt64
    private let validUntil: BusinessDay

    package init(_ fields: inout Fields) {
        fields.require("debtor", "creditor")
        first = PaymentOrder(&fields, leastAmount: 0)
        first.authorisedBy = .debtor
        maximumAmount = fields.amount("maximumAmount") ?? 0
        validUntil =
            fields.value("validUntil", "a date, as in \"20271231\"") { (text: String) in
                BusinessDay(compactText: text)
            } ?? .none
    }

    package func submission(_ id: PaymentID, key: AccountKey) throws -> Submission {
        guard first.debtor?.account != nil else { throw Problem(pointer: "#/debtor/account", "this field is required") }
        guard let payee = first.creditor?.participant else {
            throw Problem(pointer: "#/creditor/participant", "this field is required")
        }
        guard validUntil == .none || validUntil >= id.transaction.day else {
            throw Problem(pointer: "#/validUntil", "this day is over")
        }
        let record = Instruction.sign(
            id.transaction, paying: first.amount, currency: first.currency.number, to: payee,
            maximumAmount: maximumAmount, validUntil: validUntil)
        return try first.submission(id, completing: record, key: key)
    }
}

/// The body of `PUT /v1/refunds/{id}`.
package struct RefundOrder: Sendable {
    package var original: PaymentID
    /// In minor units, as the sender states it.
    package var originalAmount: UInt64
    package var amount: UInt64
    package var currency: CurrencyCode
    package var text: String?
    /// The sender confirms the original from its own books, in case that nobody else keeps it.
    package var isConfirmed = false
    /// The accounts from which and to which the money goes back. Only an unverified refund needs them.
    package var debtor, creditor: Party?

    /// - Parameter known: the original's record; `nil` = nobody keeps it any more. Then the refund is unverified.
    package func submission(_ id: PaymentID, of known: Instruction?, key: AccountKey) throws -> Submission {
        let payer = original.transaction.debtor
        guard creditor?.participant ?? payer == payer else {
            throw Problem(pointer: "#/creditor/participant", "the refund goes to \(payer), the debtor of the original")
        }
        var stated = Instruction(
            id: original.transaction, kind: .payout, amount: originalAmount, currency: currency.number,
            creditor: id.transaction.debtor)
        stated.debtorAccount = known?.debtorAccount ?? 0
        stated.creditorAccount = known?.creditorAccount ?? 0
        var record = Instruction.refund(amount, of: stated, id: id.transaction)
        record.isUnverifiedRefund = known == nil
        var message = Message(
            id: id, amount: amount, currency: currency, debtor: try id.customer(debtor), creditor: creditor, text: text)
        message.original = original
        var submission = try Submission(record, message, key: key)
        submission.objection = objection(to: submission.record, of: known)
        return submission
    }

    private func objection(to refund: Instruction, of known: Instruction?) -> Problem? {
        guard let known else {
            let advice = "nobody here keeps the day of the original: find it in your own books, and set this to true"
            return isConfirmed ? nil : Problem(.originalUnverified, pointer: "#/confirmUnverified", advice)
        }
        if known.currency != currency.number {
            return Problem(pointer: "#/currency", "the original has another currency")
        }
        if known.amount != originalAmount {
            return Problem(pointer: "#/originalAmount", "the original has paid \(known.amount) minor units")
        }
        // A verified refund passes its payer's block. So it must go back exactly the way that the money has come.
        let advice = "the original has another account: leave this field out"
        if refund.debtorAccount != known.creditorAccount { return Problem(pointer: "#/debtor/account", advice) }
        return refund.creditorAccount == known.debtorAccount ? nil : Problem(pointer: "#/creditor/account", advice)
    }
}

extension RefundOrder: RequestBody {
    package init(_ fields: inout Fields) {
        fields.require("original", "originalAmount", "amount", "currency")
        original = fields.id("original") ?? PaymentID(.none)
        originalAmount = fields.amount("originalAmount") ?? .max
        amount = fields.amount("amount") ?? 0
        currency = fields.currency("currency") ?? .placeholder
        text = fields.text("text", .remittance)
        isConfirmed = fields.flag("confirmUnverified") ?? false
        debtor = fields.object("debtor")
        creditor = fields.object("creditor")
        if amount > originalAmount { fields.refuse("amount", "a refund gives back at most 'originalAmount'") }
    }
}

/// The body of `PUT /v1/payments/{id}/authorisation`.
package enum AuthorisationResponse: Hashable, Sendable, RequestBody {
    /// The approval of a signing has the number of the agreement.
    case approved(agreement: UInt64?)
    /// With the ledger's reason, and the authoriser's own.
    case declined(Outcome, Reason? = nil)

    private static let reasons = Outcome.allCases.filter(Outcome.declineReasons.contains)

    package init(_ fields: inout Fields) {
        fields.require("approved")
        let isApproved = fields.flag("approved")
        let reason = fields.value("reason", "one of \(Self.reasons.map(\.name).joined(separator: ", "))") {
            (name: String) in Self.reasons.first { $0.name == name }
        }
        let agreement = fields.number("agreement")
        let own = fields.value("isoReason", "a status reason code of ISO 20022, as in \"FRAD\"") { (code: String) in
            let isCode = code.utf8.count == 4 && code.allSatisfy { $0.isASCII && ($0.isUppercase || $0.isNumber) }
            return isCode ? Reason(code: code) : nil
        }
        if isApproved == true, reason != nil || own != nil { fields.refuse("reason", "only a decline has a reason") }
        if isApproved == false, agreement != nil { fields.refuse("agreement", "only an approval has an agreement") }
        self = isApproved == true ? .approved(agreement: agreement) : .declined(reason ?? .debitDeclined, own)
    }

    /// The record that ends the reservation of a payment.
    package func record(for request: Instruction) throws -> Instruction {
        switch self {
        case .declined(let reason, _): return request.rejecting(reason)
        case .approved(let agreement):
            guard (request.kind == .sign) == (agreement != nil) else {
                throw Problem(pointer: "#/agreement", "the approval of a signing has this field, and no other one")
            }
            return agreement.map(request.accepting(agreement:)) ?? request.accepting
        }
    }
}

extension AuthorisingSide {
    var name: String { self == .debtor ? "debtor" : self == .creditor ? "creditor" : "nobody" }
}
