import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanProducts

/// The wallet's side of QR payments.
extension Bills {
    /// A payment to a merchant: the payer has scanned its QR code, or it has scanned the payer's.
    /// It claims the bill of a code that is for one.
    func submission(_ id: PaymentID, toMerchant order: PaymentOrder, with client: SuanpanClient, wait: Duration)
        async throws -> Submission
    {
        guard let text = order.code else {
            let shop = try await refusing(at: "#/merchant") {
                try await client.payee(order.merchant ?? .zero, of: id.transaction)
            }
            let record = shop.payment(
                id.transaction, kind: .qrConsumerPresented, amount: order.amount, currency: order.currency.number,
                from: 0)
            return try order.submission(id, completing: record, key: key)
        }
        let scanned = try await verified(text, for: id.transaction)
        let amount = try await refusing { try scanned.code.amount(entered: order.amount, in: order.currency) }
        let kind: InstructionKind = order.payerCode == nil ? .qrMerchantPresented : .qrConsumerPresented
        let unclaimed = try order.submission(
            id, completing: scanned.payment(id.transaction, kind: kind, amount: amount),
            bill: scanned.code.bill?.name.text, key: key)
        try await submitter.check(unclaimed, with: client)
        if let payerCode = order.payerCode {
            guard scanned.bill != nil else { throw Problem(pointer: "#/code", "a payer's code pays only a bill") }
            if !scanned.isRetry { try await bind(payerCode, to: id.transaction) }
        }
        // A resumption that is refused must not hold the bill.
        if let failed = order.resumes, let bill = scanned.bill {
            var record = unclaimed.record
            record.bill = bill.id
            try await submitter.note(failed, resumedBy: Submission(record, unclaimed.message, key: key), with: client)
        }
        let claimed = try await refusing { try await client.claimBill(of: scanned, for: unclaimed.record, wait: wait) }
        return try Submission(claimed, unclaimed.message, key: key)
    }

    /// Fixes the one payment id of a payer's code, for all gateways. So the code pays once, even if its wallet takes a
    /// new id for each bill that comes with it.
    private func bind(_ code: PayerCode, to id: TransactionID) async throws {
        let wallet = try await refusing(at: "#/payerCode") { try await reader.wallet(of: code) }
        guard wallet == id.instructing else {
            throw Problem(.forbidden, pointer: "#/payerCode", "this is a code of participant \(wallet)")
        }
        let name = Array("payerCode ".utf8) + Digest(of: Array(code.text.utf8)).bytes
        let binding = Binding([name], to: Array("\(id)".utf8), day: today)
        guard let other = try await messages.bind([binding], for: wallet)[0].first else { return }
        let first = String(decoding: other, as: UTF8.self)
        throw Problem(.codeUsed, pointer: "#/payerCode", "only payment \(first) may use this code: look at that one")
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
            case .otherAcquirer(let id): Problem(.forbidden, pointer: pointer, "merchant \(id) has another acquirer")
            case .billExists: Problem(.idConflict, "a bill with other terms has this id: close it, and take another id")
            }
        } catch let error as CodeError {
            throw Problem(pointer: pointer, "\(error)")
        } catch let refusal as BillRefusal {
            // The caller is no party of the other payment, so it does not get its id.
            switch refusal {
            case .paid:
                throw Problem(
                    .billPaid, pointer: "#/code", "another payment has paid this bill: if in doubt, ask the merchant")
            case .beingPaid:
                throw Problem(
                    .billClaimed, pointer: "#/code", "another payment may still pay this bill: try again later")
            case .closed, .expired: throw Problem(.billClosed, pointer: "#/code", "\(refusal)")
            case .notAllowed: throw Problem(.forbidden, "\(refusal)")
            case .wrongDay: throw Problem(.invalid, parameter: "id", "\(refusal)")
            case .tooManyClaims, .otherTerms: throw Problem(pointer: "#/code", "\(refusal)")
            }
        }
    }

    /// `POST /v1/codes/read`
    func readCode(_ call: Call) async throws -> HTTPResponse {
        struct Scan: RequestBody {
            let code: String

            init(_ fields: inout Fields) {
                fields.require("code")
                code = fields.value("code", "the text of a QR code") { (text: String) in text } ?? ""
            }
        }
        struct Shop: Encodable {
            let merchant, name, city, currency: String
            let acquirer: ParticipantID
            let amount, bill, expires: String?
        }
        let text = try call.body(Scan.self).code
        if case .payer(let code) = try Self.code(text) {
            return try await HTTPResponse(json: ["wallet": refusing { try await reader.wallet(of: code) }])
        }
        let scanned = try await verified(text)
        let (shop, code) = (scanned.shop, scanned.code)
        return HTTPResponse(
            json: Shop(
                merchant: "\(shop.id)", name: shop.name, city: shop.city, currency: code.currency.letters,
                acquirer: shop.acquirer, amount: code.amount.map { "\($0)" }, bill: code.bill?.name.text,
                expires: scanned.bill?.expiryText))
    }

    /// Reads the field `code` of a request, which must be a merchant's code of this network.
    func verified(_ text: String, for payment: TransactionID? = nil) async throws -> VerifiedCode {
        let client = payment.flatMap { members[$0.instructing]?.client } ?? reader
        switch try Self.code(text) {
        case .merchant(let code): return try await refusing { try await client.verified(code, for: payment) }
        case .foreign: throw Problem(pointer: "#/code", "\(CodeError.otherWallets)")
        case .payer: throw Problem(pointer: "#/code", "this is a payer's QR code: give a merchant's")
        }
    }

    @inline(never)
    private static func code(_ text: String) throws -> Code {
        do { return try Code(text) } catch { throw Problem(pointer: "#/code", "\(error)") }
    }
}
