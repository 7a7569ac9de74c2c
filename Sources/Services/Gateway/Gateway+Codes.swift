import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCodes
import SuanpanGatewayModel
import SuanpanHTTP

extension Gateway {
    /// A payment to a merchant: the payer has scanned its QR code, or it has scanned the payer's.
    /// It claims the bill of a code that is for one.
    func submission(_ id: PaymentID, toMerchant order: PaymentOrder, with client: SuanpanClient, wait: Duration)
        async throws -> Submission
    {
        let code = try order.code.map { try Self.code($0, amount: order.amount) }
        if let code, code.currency != order.currency {
            throw Problem(pointer: "#/currency", "the QR code says \(code.currency.letters)")
        }
        let shop = try await merchant(
            code?.merchant ?? order.merchant ?? .zero, at: code == nil ? "#/merchant" : "#/code")
        var record = shop.payment(
            id.transaction, kind: code == nil ? .qrConsumerPresented : .qrMerchantPresented, amount: order.amount,
            currency: order.currency.number, from: 0)
        record.reference = code?.reference ?? 0
        // An invalid request must claim nothing.
        let unclaimed = try order.submission(id, completing: record, bill: code?.bill, key: key)
        return try await claim(code, for: unclaimed, with: client, wait: wait)
    }

    /// Claims the bill of a code that is for one. Returns the submission with the claim's deadline.
    func claim(_ code: MerchantCode?, for unclaimed: Submission, with client: SuanpanClient, wait: Duration)
        async throws -> Submission
    {
        guard let bill = code?.bill(paidBy: unclaimed.record) else { return unclaimed }
        do {
            let claimed = try await client.claim(bill, for: unclaimed.record, timeout: min(wait, .seconds(2)))
            return try Submission(claimed, unclaimed.message, key: key)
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
        let shop = try await merchant(code.merchant, at: "#/code")
        return HTTPResponse(
            json: Shop(
                merchant: "\(shop.id)", name: shop.name, city: shop.city, currency: code.currency.letters,
                acquirer: shop.acquirer, amount: code.amount.map { "\($0)" }, bill: code.bill,
                day: code.day?.compactText))
    }

    /// - Parameter amount: what the caller wants to pay.
    @inline(never)
    static func code(_ text: String, amount: UInt64? = nil) throws -> MerchantCode {
        let code: MerchantCode
        do { code = try MerchantCode(text) } catch { throw Problem(pointer: "#/code", "\(error)") }
        if let wanted = code.amount, wanted != amount ?? wanted {
            throw Problem(pointer: "#/amount", "the QR code says \(wanted) minor units")
        }
        return code
    }

    func merchant(_ id: MerchantID, at pointer: String) async throws -> Merchant {
        guard let shop = try await reader.merchant(id) else {
            throw Problem(pointer: pointer, "the directory has no merchant \(id)")
        }
        guard shop.status == .active else { throw Problem(pointer: pointer, "merchant \(id) is \(shop.status)") }
        return shop
    }
}
