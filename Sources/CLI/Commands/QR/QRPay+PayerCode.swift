import SuanpanClearingModel
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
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

    func payTill(thatScans shown: PayerCode, from account: AccountOption, at bank: ParticipantID) async throws {
        if wallet != nil || id != nil {
            throw Failure.usage("--wallet and --id go with a merchant's code: a payer's code fixes both")
        }
        let reader = try GatewayClient(as: nil, options, address: gateway)
        defer { reader.close() }
        guard let wallet = try await reader.read(shown.text).wallet else {
            throw CodeError.unknownWallet(prefix: shown.prefix)
        }
        let gateway = try GatewayClient(as: wallet, options, address: gateway)
        defer { gateway.close() }
        let (text, day) = try await bill(sentWith: shown, at: gateway)
        let code = try MerchantCode(text)
        var (order, money) = try order(for: text, from: account)
        order.payerCode = shown.text
        let id = "\(bank)-\(wallet)-\(day.compactText)-\(shown.text)"
        Terminal.note("\(id)  submitting \(money) to merchant \(code.merchant); to retry, run the same command")
        try await gateway.submit(
            order, to: "payments", as: id, wait: options.timeout.duration, retry: "run the same command again"
        )
        .finish(options.output)
    }

    /// Waits for the first notice with this code. Returns the code of its bill, and its day.
    private func bill(sentWith shown: PayerCode, at gateway: GatewayClient) async throws -> (String, BusinessDay) {
        let end = ContinuousClock.now + options.timeout.duration
        var query = "last=1000"
        repeat {
            let page = try await JSON.decode(Page.self, from: gateway.call(.GET, "/v1/events?\(query)"))
            let notice = page.events.first { $0.type == "payerCode" && $0.notice?.payerCode == shown.text }?.notice
            if let code = notice?.code, let id = PaymentID(notice?.id ?? "") { return (code, id.transaction.day) }
            query = "wait=1&after=\(page.next)"
        } while .now < end
        throw Failure(.notFound, "no till has sent this code lately: run the command again, with a longer --timeout")
    }
}
