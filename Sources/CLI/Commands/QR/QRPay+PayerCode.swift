import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanProducts
import SuanpanText

/// What a wallet does at a gateway while its customer shows a code.
extension QRPay {
    private struct Request: Decodable { let id, payerCode, code: String? }
    private struct Page: Decodable {
        struct Event: Decodable {
            let type: String
            let notice: Request?
        }
        let events: [Event]
        let next: String
    }
    private struct Order: Encodable {
        let code, payerCode, amount, currency, authorisedBy: String
        let debtor: Party
    }
    private struct Result: Decodable { let status, outcome: String? }

    func payTill(thatScans shown: PayerCode, from account: AccountOption, at bank: ParticipantID) async throws {
        if wallet != nil || id != nil {
            throw Failure.usage("--wallet and --id go with a merchant's code: a payer's code fixes both")
        }
        let reader = try options.anybody()
        defer { reader.close() }
        let wallet = try await reader.wallet(of: shown)
        let gateway = try GatewayClient(as: wallet, options, address: gateway)
        defer { gateway.close() }
        let (text, day) = try await bill(sentWith: shown, at: gateway)
        let code = try MerchantCode(text)
        let units = try code.amount(entered: amount?.minorUnits(in: code.currency.number), in: currency?.code)
        let order = Order(
            code: text, payerCode: shown.text, amount: "\(units)", currency: code.currency.letters,
            authorisedBy: authorise ? "debtor" : "nobody", debtor: Party(account: account.text))
        let id = "\(bank)-\(wallet)-\(day.compactText)-\(shown.text)"
        let money = Money(units, currency: code.currency.number)
        Terminal.note("\(id)  submitting \(money) to merchant \(code.merchant); to retry, run the same command")
        let bytes = try await gateway.call(.PUT, "/v1/payments/\(id)", order)
        let result = try JSON.decode(Result.self, from: bytes)
        Terminal.out(lines: options.output.json ? bytes : Array("\(id)  \(result.outcome ?? "unknown")\n".utf8))
        if result.status == "accepted" { return }
        throw ExitCode(result.status == "rejected" ? ExitStatus.failed : ExitStatus.unknown)
    }

    /// Waits for the first notice with this code. Returns the code of its bill, and its day.
    private func bill(sentWith shown: PayerCode, at gateway: GatewayClient) async throws -> (String, BusinessDay) {
        let end = ContinuousClock.now + wait.duration
        var query = "last=1000"
        repeat {
            let page = try await JSON.decode(Page.self, from: gateway.call(.GET, "/v1/events?\(query)"))
            let notice = page.events.first { $0.type == "payerCode" && $0.notice?.payerCode == shown.text }?.notice
            if let code = notice?.code, let id = PaymentID(notice?.id ?? "") { return (code, id.transaction.day) }
            query = "wait=1&after=\(page.next)"
        } while .now < end
        throw Failure(.notFound, "no till has sent this code lately: run the command again, with a longer --wait")
    }
}
