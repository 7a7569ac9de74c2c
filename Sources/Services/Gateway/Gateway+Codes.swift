import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCodes
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanProducts

extension Gateway {
    /// A payment to a merchant: the payer has scanned its QR code, or it has scanned the payer's.
    /// It claims the bill of a code that is for one.
    func submission(_ id: PaymentID, toMerchant order: PaymentOrder, with client: SuanpanClient, wait: Duration)
        async throws -> Submission
    {
        guard let code = try order.code.map(Self.code) else {
            let shop = try await refusing(at: "#/merchant") { try await reader.payee(order.merchant ?? .zero) }
            let record = shop.payment(
                id.transaction, kind: .qrConsumerPresented, amount: order.amount, currency: order.currency.number,
                from: 0)
            return try order.submission(id, completing: record, key: key)
        }
        let claimed = try await refusing {
            try await client.payment(
                id.transaction, of: code, amount: order.amount, currency: order.currency, wait: wait
            ) {
                $0 = try order.submission(id, completing: $0, bill: code.bill, key: key).record
            }
        }
        return try order.submission(id, completing: claimed.payment, bill: code.bill, key: key)
    }

    /// Runs a step of a QR payment, and turns its refusals into problems.
    ///
    /// - Parameter pointer: the field that names the merchant.
    func refusing<Value>(at pointer: String = "#/code", _ step: () async throws -> Value) async throws -> Value {
        do {
            return try await step()
        } catch let refusal as QRRefusal {
            throw switch refusal {
            case .unknownMerchant(let id): Problem(pointer: pointer, "the directory has no merchant \(id)")
            case .inactiveMerchant(let shop): Problem(pointer: pointer, "merchant \(shop.id) is \(shop.status)")
            case .amountMissing:
                Problem(pointer: "#/amount", "this field is required, because the QR code has no amount")
            case .otherAmount(let units, _): Problem(pointer: "#/amount", "the QR code says \(units) minor units")
            case .otherCurrency(let code): Problem(pointer: "#/currency", "the QR code says \(code.letters)")
            }
        } catch let refusal as BillRefusal {
            // The caller is no party of the other payment, so it does not get its id.
            switch refusal {
            case .paid:
                throw Problem(
                    .billPaid, pointer: "#/code", "another payment has paid this bill: if in doubt, ask the merchant")
            case .beingPaid:
                throw Problem(
                    .billClaimed, pointer: "#/code", "another payment may still pay this bill: try again later")
            case .expired, .tooManyClaims, .wrongDay: throw Problem(pointer: "#/code", "\(refusal)")
            }
        }
    }

    /// `POST /v1/codes/read`
    func readCode(_ call: Call) async throws -> HTTPResponse {
        struct Scan: RequestBody {
            let code: String

            init(_ fields: inout Fields) {
                fields.require("code")
                code = fields.value("code", "the text of a merchant's QR code") { (text: String) in text } ?? ""
            }
        }
        struct Shop: Encodable {
            let merchant, name, city, currency: String
            let acquirer: ParticipantID
            let amount, bill, day: String?
        }
        let code = try Self.code(call.body(Scan.self).code)
        // Anybody can print a code with any name. So name and city come from the directory.
        let shop = try await refusing { try await reader.payee(code.merchant) }
        return HTTPResponse(
            json: Shop(
                merchant: "\(shop.id)", name: shop.name, city: shop.city, currency: code.currency.letters,
                acquirer: shop.acquirer, amount: code.amount.map { "\($0)" }, bill: code.bill,
                day: code.day?.compactText))
    }

    @inline(never)
    static func code(_ text: String) throws -> MerchantCode {
        do { return try MerchantCode(text) } catch { throw Problem(pointer: "#/code", "\(error)") }
    }
}
