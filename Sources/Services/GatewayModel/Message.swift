import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanISO20022
import SuanpanText

/// What a text of a message may be.
package enum TextForm: Sendable, CustomStringConvertible {
    /// An IBAN, a card token, or digits. It stays as it is written.
    case account
    /// ISO 20022's `Max140Text`, in any script.
    case name
    /// Remittance information.
    case remittance

    package var description: String {
        switch self {
        case .account: "a string of up to 64 printable ASCII characters, with a letter or a digit"
        case .name, .remittance: "a string of 1 to \(length) characters, without control characters"
        }
    }

    package var length: Int { self == .account ? 64 : self == .name ? 140 : 420 }

    package func allows(_ text: String) -> Bool {
        var text = text
        let isPrintable = text.withUTF8 { $0.allSatisfy { (0x20...0x7E).contains($0) } }
        guard (1...length).contains(isPrintable ? text.utf8.count : text.unicodeScalars.count) else { return false }
        guard self == .account else { return isPrintable || text.unicodeScalars.allSatisfy(\.isPlainText) }
        return isPrintable && text.utf8.contains { (0x30...0x39).contains($0) || (0x61...0x7A).contains($0 | 32) }
    }
}

extension String {
    /// Whether it could be, or contain, a card number. A token has a letter, and fewer than 13 digits in a row.
    package var isCardNumber: Bool {
        let runs = filter { $0.isLetter || $0.isNumber || $0 == "_" }.split { !$0.isNumber }
        return !contains(where: \.isLetter) || runs.contains { $0.count >= 13 }
    }
}

/// A participant, and its customer.
package struct Party: Hashable, Sendable, Encodable, JSONWritable, RequestBody {
    package var participant: ParticipantID?
    package var account: String?
    package var name: String?

    package init(participant: ParticipantID? = nil, account: String? = nil, name: String? = nil) {
        self.participant = participant
        self.account = account
        self.name = name
    }

    package init(_ fields: inout Fields) {
        participant = fields.participant("participant")
        account = fields.text("account", .account)
        name = fields.text("name", .name)
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("account", account)
            json.field("name", name)
            json.field("participant", participant)
        }
    }
}

/// The business message of a payment: all that nodes must not know. The record has its SHA-256.
///
/// It is a pure function of the request, so each gateway makes the same bytes of each retry.
package struct Message: Hashable, Sendable {
    package static let maximumBytes = 16 << 10

    package var id: PaymentID
    /// In minor units. With the amount and the currency, a message cannot pass for the message of a smaller payment.
    package var amount: UInt64
    package var currency: CurrencyCode
    package var debtor: Party?
    package var creditor: Party?
    /// Remittance information.
    package var text: String?
    /// The payment that a refund gives back, or that a notice is about.
    package var original: PaymentID?
    /// The failed payment that this one replaces.
    package var resumes: PaymentID?
    /// The merchant's bill, from its QR code.
    package var bill: String?
    /// Only in the message of an exchange.
    package var destination: Destination?
    /// Only in the message of a notice.
    package var notice: NoticeContent?
    /// The transaction's element in exclusive canonical XML, if the sender has written ISO 20022.
    package var iso20022: String?
    /// Nodes cannot compute it. So they cannot find an account by guessing until the digest fits.
    var salt: String?

    package init(
        id: PaymentID, amount: UInt64, currency: CurrencyCode, debtor: Party? = nil, creditor: Party? = nil,
        text: String? = nil
    ) {
        self.id = id
        self.amount = amount
        self.currency = currency
        self.debtor = debtor
        self.creditor = creditor
        self.text = text
    }

    /// The canonical form: JSON with sorted keys and without whitespace, as in RFC 8785.
    package var bytes: [UInt8] { JSONWriter.bytes(self) }

    /// Reads the message of a record. `nil` = the bytes have another digest, or do not fit the record.
    package init?(bytes: [UInt8], of record: Instruction, key: AccountKey, providers: [ParticipantID] = []) {
        guard Digest(of: bytes) == record.messageDigest else { return nil }
        try? self.init(json: bytes)
        guard check(against: record, key: key, providers: providers) else { return nil }
    }

    /// Makes this message what the parties of a record with its digest see. For a destination leg, it is the message of
    /// the source leg. Returns `false` if it is another payment's message, or contradicts the record.
    ///
    /// The sender chooses both message and record. So each fact that both have is compared.
    ///
    /// - Parameter providers: the FX provider's participants.
    fileprivate mutating func check(against record: Instruction, key: AccountKey, providers: [ParticipantID]) -> Bool {
        guard let source = record.sourceLegID(ifPaidBy: providers) else {
            return fits(record, delivering: record.order?.amount, key: key)
        }
        guard id.transaction == source, destination?.currency == Money.letters(record.currency),
            let paid = CurrencyCode(number: record.currency)
        else { return false }
        // The provider pays this leg, so the payer's account and the price are not its facts.
        id = PaymentID(record.id)
        amount = record.amount
        currency = paid
        debtor = Party(name: debtor?.name)
        iso20022 = nil
        return fits(record, delivering: record.amount, key: key)
    }

    /// - Parameters:
    ///   - delivered: what the payee of an exchange gets.
    ///   - known: the tokens that were made of this message's accounts.
    fileprivate func fits(
        _ record: Instruction, delivering delivered: UInt64?, key: AccountKey, known: AccountTokens? = nil
    ) -> Bool {
        let payee = record.order?.payee ?? record.creditor
        let isKnown = known == AccountTokens(of: record) && payee == record.creditor
        func fits(_ party: Party?, _ participant: ParticipantID, _ token: UInt64) -> Bool {
            party?.participant ?? participant == participant
                && (isKnown || party?.account.map { key.token(of: $0, at: participant) } ?? token == token)
        }
        // The legs of an exchange have other fields in place of merchant and reference.
        guard id.transaction == record.id, id.names(record), amount == record.amount,
            currency.number == record.currency, hasNotice(of: record),
            original?.transaction == record.refund?.original ?? record.notice?.about,
            destination?.amount == delivered.map({ "\($0)" }), bill.map(record.namesBill) ?? true,
            fits(debtor, record.id.debtor, record.debtorAccount),
            fits(creditor, payee, record.creditorAccount)
        else { return false }
        // The acquirer credits a merchant by its number. With an account too, it could credit one and tell the other.
        let paysMerchant = record.product == .payment && record.merchant != 0 || destination?.merchant != nil
        return !paysMerchant || creditor?.account == nil
    }

    /// Whether this message and a new payment with its reference may stand for one order. Only the record has the
    /// creditor of a merchant's payment, or of a pacs.008.
    package func mayOrder(_ new: Instruction) -> Bool {
        let payee = destination == nil ? creditor?.participant : nil
        return original == nil && notice == nil && amount == new.amount && payee ?? new.creditor == new.creditor
    }

    /// Drops the merchant of a destination leg, unless the leg credits that merchant. The payer has chosen both.
    ///
    /// - Parameter shop: the directory's entry for the merchant of the message.
    package mutating func checkMerchant(_ shop: Merchant?, paidBy record: Instruction) {
        if shop?.acquirer != record.creditor || shop?.account != record.creditorAccount { destination?.merchant = nil }
    }
}

/// The tokens of a record's accounts, and the participants for which they were made.
struct AccountTokens: Equatable {
    private let debtor, creditor: ParticipantID
    private let debtorAccount, creditorAccount: UInt64

    init(of record: Instruction) {
        (debtor, debtorAccount) = (record.id.debtor, record.debtorAccount)
        (creditor, creditorAccount) = (record.creditor, record.creditorAccount)
    }
}

/// A message that is passed on by reference. A copy of the struct would retain twenty strings.
package final class SharedMessage: Sendable {
    package let value: Message
    /// Each event asks, and a look at the field would copy it.
    let isNotice: Bool

    /// They save the hashes of each check.
    private let tokens: AccountTokens?

    package convenience init(_ value: Message) { self.init(value, tokens: nil) }

    init(_ value: Message, tokens: AccountTokens?) {
        isNotice = value.notice != nil
        self.value = value
        self.tokens = tokens
    }

    /// The message after `Message.check`; `nil` if that fails.
    package func checked(against record: Instruction, key: AccountKey, providers: [ParticipantID]) -> SharedMessage? {
        guard record.sourceLegID(ifPaidBy: providers) == nil else {
            var leg: Message = value
            return leg.check(against: record, key: key, providers: providers) ? SharedMessage(leg) : nil
        }
        return value.fits(record, delivering: record.order?.amount, key: key, known: tokens) ? self : nil
    }
}

extension Instruction {
    /// Whether this payment names a bill of its payee that has this name.
    fileprivate func namesBill(_ name: String) -> Bool {
        guard let bill else { return false }
        return BillName(name)?.id(at: order?.payee ?? creditor, on: bill.day) == bill
    }

    /// The source leg whose message this payment shares. Anybody can make a payout look like a destination leg.
    package func sourceLegID(ifPaidBy providers: [ParticipantID]) -> TransactionID? {
        providers.contains(id.debtor) ? sourceLegID : nil
    }
}

extension Message: RequestBody, JSONWritable {
    package init(_ fields: inout Fields) {
        fields.require("id", "amount", "currency")
        id = fields.id("id") ?? PaymentID(.none)
        amount = fields.amount("amount", from: 0) ?? 0
        currency = fields.currency("currency") ?? .placeholder
        debtor = fields.object("debtor")
        creditor = fields.object("creditor")
        text = fields.text("text", .remittance)
        original = fields.id("original")
        resumes = fields.id("resumes")
        bill = fields.text("bill", .name)
        destination = fields.object("destination")
        notice = fields.object("notice")
        iso20022 = fields.value("iso20022", "a string") { (xml: String) in xml }
        salt = fields.text("salt", .name)
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("amount", Digits(amount))
            json.field("bill", bill)
            json.field("creditor", creditor)
            json.field("currency", currency.letters)
            json.field("debtor", debtor)
            json.field("destination", destination)
            json.field("id", id)
            json.field("iso20022", iso20022)
            json.field("notice", notice)
            json.field("original", original)
            json.field("resumes", resumes)
            json.field("salt", salt)
            json.field("text", text)
        }
    }
}

extension CurrencyCode {
    /// Stands for a currency field that is wrong, until the request is refused.
    static let placeholder = CurrencyCode(number: 156)!
}
