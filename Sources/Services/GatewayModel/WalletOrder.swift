import SuanpanClearingModel
import SuanpanDigests

/// In the message of an exchange: what the payee gets. Neither leg has room for the merchant's number.
package struct Destination: Hashable, Sendable, JSONWritable, RequestBody {
    let amount, currency: String
    var merchant: String?

    package var merchantID: MerchantID? { merchant.flatMap { UInt64($0) }.map { MerchantID($0) } }

    init(amount: UInt64, currency: CurrencyCode, merchant: MerchantID) {
        self.amount = "\(amount)"
        self.currency = currency.letters
        self.merchant = "\(merchant)"
    }

    package init(_ fields: inout Fields) {
        fields.require("amount", "currency")
        amount = "\(fields.amount("amount") ?? 0)"
        currency = fields.currency("currency")?.letters ?? ""
        merchant = fields.number("merchant").map { "\($0)" }
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("amount", amount)
            json.field("currency", currency)
            json.field("merchant", merchant)
        }
    }
}

/// The body of `PUT /v1/exchanges/{id}`: a foreign wallet pays a merchant's QR code, at a quoted price.
package struct WalletOrder: Sendable, RequestBody {
    package let code: String
    /// In minor units: what the merchant gets, and what the wallet pays.
    package let amount, price: UInt64
    package let priceCurrency: CurrencyCode
    private let debtor: Party?
    private let text: String?

    package init(_ fields: inout Fields) {
        fields.require("code", "amount", "price", "priceCurrency")
        code = fields.value("code", "the text of a merchant's QR code") { (text: String) in text } ?? ""
        amount = fields.amount("amount") ?? 0
        price = fields.amount("price") ?? 0
        priceCurrency = fields.currency("priceCurrency") ?? .placeholder
        debtor = fields.object("debtor")
        text = fields.text("text", .remittance)
    }

    /// The source leg. Neither a rate nor a clock goes into it.
    ///
    /// - Parameter provider: its participants for the wallet's currency, and for the merchant's.
    package func submission(
        _ id: PaymentID, paying shop: Merchant, in currency: CurrencyCode, bill: String?,
        through provider: (source: ParticipantID, destination: ParticipantID), key: AccountKey
    ) throws -> Submission {
        var record = Instruction.sourceLeg(
            id.transaction, paying: price, currency: priceCurrency.number, to: provider.source,
            for: ExchangeOrder(amount: amount, payee: shop.acquirer, provider: provider.destination),
            timeout: .seconds(10))
        record.creditorAccount = shop.account
        record.purpose = shop.category
        var message = Message(
            id: id, amount: price, currency: priceCurrency, debtor: try id.customer(debtor), text: text)
        message.bill = bill
        message.destination = Destination(amount: amount, currency: currency, merchant: shop.id)
        return try Submission(record, message, key: key)
    }
}

/// An exchange, as its payer sees it. It is accepted only when the payee is paid.
package struct ExchangeView: Sendable, JSONWritable {
    private let id: PaymentID
    package let status: PaymentView.Status
    private let reason: String?
    private let sourceLeg: PaymentView
    /// The id under which the payee knows the payment.
    private let destinationLeg: PaymentID?

    /// - Parameter destination: the status of the destination leg.
    package init(_ source: PaymentView, destination: PaymentView.Status) {
        let isPaid = source.status == .accepted
        id = source.id
        sourceLeg = source
        status = isPaid ? destination : source.status
        destinationLeg =
            isPaid ? source.record.order.map { PaymentID(source.record.id.destinationLeg(by: $0.provider)) } : nil
        reason =
            switch source.outcome {
            case .accepted where destination == .rejected: "the payee cannot be paid: the provider refunds the price"
            case .agreementMissing: "the price is no quote: request one"
            case .agreementExpired: "the quote has expired: request a new one"
            case .accountLimitExceeded: "the amount is above the provider's limit"
            case .debitDeclined: "the payee cannot be paid"
            default: nil
            }
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("destinationLeg", destinationLeg)
            json.field("id", id)
            json.field("reason", reason)
            json.field("sourceLeg", sourceLeg)
            json.field("status", status.rawValue)
        }
    }
}
