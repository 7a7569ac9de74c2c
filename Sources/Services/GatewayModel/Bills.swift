import SuanpanClearingModel
import SuanpanCodes
import SuanpanText

/// The body of `PUT /v1/bills/{id}`.
package struct BillOrder: Sendable, RequestBody {
    /// In seconds.
    package static let defaultLifetime: UInt32 = 900

    package let merchant: MerchantID
    /// In minor units.
    package let amount: UInt64
    package let currency: CurrencyCode
    /// In seconds from the first registration.
    package let lifetime: UInt32

    package init(_ fields: inout Fields) {
        fields.require("merchant", "amount", "currency")
        merchant = MerchantID(fields.number("merchant") ?? 0)
        amount = fields.amount("amount") ?? 0
        currency = fields.currency("currency") ?? .placeholder
        lifetime =
            fields.value("expiresIn", "whole seconds, 1 to 86400") { (seconds: UInt32) in
                (1...86_400).contains(seconds) ? seconds : nil
            } ?? Self.defaultLifetime
    }
}

/// A bill, as its acquirer sees it.
package struct BillView: Sendable, Encodable {
    package let id, status: String
    private let merchant, amount, currency, expires: String
    /// The ledger's id of the credit that has paid the bill.
    package let payment: String?
    /// The text of the bill's QR code.
    package var code: String?

    package init(_ bill: Bill, named name: BillName, _ state: BillState) {
        id = "\(bill.acquirer)-\(bill.acquirer)-\(bill.id.day.compactText)-\(name.text)"
        status = state.name
        merchant = "\(bill.terms.merchant)"
        amount = "\(bill.terms.amount)"
        currency = Money.letters(bill.terms.currency)
        expires = bill.expiryText
        payment = if case .paid(let credit) = state { "\(credit)" } else { nil }
    }
}

extension Bill {
    /// The expiry in the form of RFC 3339.
    package var expiryText: String { "\(expiry.date)T\(expiry.timeOfDay)Z" }
}

/// What a credit means for the bill that it names.
package enum BillMatch: String, Sendable {
    /// This credit has paid the bill.
    case paid
    /// This credit can never pay the bill.
    case refundDue
    /// The bill is not final, or its state cannot be read now.
    case undecided
}

extension Fields {
    package mutating func payerCode(_ name: String) -> PayerCode? {
        value(name, "the 24 digits of a payer's QR code, with the right check digit") { (text: String) in
            if case .payer(let code) = try? Code(text) { code } else { nil }
        }
    }
}
