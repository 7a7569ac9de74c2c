import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanProducts
import SuanpanText

/// What a foreign wallet does at a gateway: scan, quote, pay.
extension ExchangePay {
    private struct Offer: Decodable { let name, city, amount, price, fee, priceCurrency: String }
    private struct Result: Decodable {
        struct Leg: Decodable { let outcome: String? }
        let status: String
        let reason, destinationLeg: String?
        let sourceLeg: Leg
    }

    /// - Parameter earlier: the price of the first try.
    func payCode(as id: TransactionID, earlier: UInt64?, _ reader: SuanpanClient) async throws {
        var text = code ?? ""
        if let merchant {
            let shop = try await reader.known(merchant)
            text = try await MerchantCode(merchant: shop.id, currency: reader.currency(of: shop)).text(for: shop)
        }
        let scanned = try MerchantCode(text)
        let paidIn = try await reader.currency(of: id.debtor)
        let number = scanned.currency.number
        try currency?.require(number, of: "the QR code")
        try sourceCurrency?.require(paidIn, of: "debtor \(id.debtor)", flag: "--source-currency")
        let units = try scanned.amount(entered: amount?.minorUnits(in: number))
        let gateway = try GatewayClient(as: id.instructing, options)
        defer { gateway.close() }

        var order = ["code": text, "amount": "\(units)"]
        let offer = try await JSON.decode(Offer.self, from: gateway.call(.POST, "/v1/quotes", order))
        let quoted = Money(UInt64(offer.price) ?? 0, currency: paidIn)
        Terminal.note(
            "\(offer.name), \(offer.city): \(Money(units, currency: number)) cost \(quoted), with a fee of "
                + "\(Money(UInt64(offer.fee) ?? 0, currency: paidIn))")
        order["price"] = try (sourceAmount?.minorUnits(in: paidIn, flag: "--source-amount") ?? earlier).map { "\($0)" }
        order.merge(["price": offer.price, "priceCurrency": offer.priceCurrency]) { given, _ in given }
        Terminal.note("\(id)  paying; to retry, give this --id")
        var status = "unknown"
        do {
            let bytes = try await gateway.call(.PUT, "/v1/exchanges/\(id)", order)
            let result = try JSON.decode(Result.self, from: bytes)
            status = result.status
            let more =
                status == "accepted"
                ? "the merchant is paid with \(result.destinationLeg ?? "")" : result.reason ?? result.sourceLeg.outcome
            let line = "\(id)  \(status): \(more ?? "no reply in time")\n"
            Terminal.out(lines: options.output.json ? bytes : Array(line.utf8))
        } catch {
            // Only a refusal says that this try has paid nothing.
            if (error as? Failure)?.code == .refused { throw error }
            Terminal.note("\(error)")
        }
        if status == "accepted" { return }
        if status != "rejected" { Terminal.note("run the command again with --id \(id), and nobody is paid twice") }
        throw ExitCode(status == "rejected" ? ExitStatus.failed : ExitStatus.unknown)
    }
}
