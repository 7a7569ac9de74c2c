import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanText

struct QRClose: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "close", abstract: "Wait until a bill is paid, and close it otherwise.",
        discussion: """
            It calls a gateway with the acquirer's key. Nobody can pay a closed bill.

            Exit codes: 0 paid, 1 closed, 2 pending or unknown. After 2, run the command again.

            Examples:
              suanpan qr make --merchant 5005 --amount 8.00 --bill B-2 --json > bill.json
              suanpan qr pay "$(cut -d'"' -f4 bill.json)" --from 3001:9001
              suanpan qr close "$(cut -d'"' -f4 bill.json)" --after 30s
            """)
    @Argument(help: "The text of the bill's QR code, in quotes.") var code: String
    @Option(in: DurationOption.waits, help: "How long to wait for a payment first, as in 30s.")
    var after = DurationOption(seconds: 0)
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    /// An error must not look like a closed bill.
    var isRepeated: Bool { true }

    func run() async throws {
        let code = try MerchantCode(code)
        guard let link = code.bill else { throw Failure.usage("this QR code is static, so it has no bill to close") }
        let reader = try GatewayClient(as: nil, options, address: gateway)
        defer { reader.close() }
        let acquirer = try await reader.merchant(code.merchant).acquirer
        let gateway = try GatewayClient(as: acquirer, options, address: gateway)
        defer { gateway.close() }
        guard let day = BillToken(link.token, acquirer: acquirer)?.bill.day else { throw CodeError.unregistered }
        let path = GatewayBill.path(link.name.text, at: acquirer, on: day.compactText)
        var bill = try await GatewayBill(gateway.send(.GET, path))
        // The path has only the name. An altered code must neither close that bill, nor pass for paid.
        guard bill.merchant == "\(code.merchant)", bill.amount == code.amount?.description,
            bill.currency == code.currency.letters, bill.code.map({ (try? MerchantCode($0)) == code }) ?? true
        else { throw CodeError.differsFromBill }
        let end = ContinuousClock.now + after.duration
        while !bill.isFinal, .now < end {
            bill = try await GatewayBill(gateway.send(.GET, path, wait: end - .now))
        }
        if !bill.isFinal {
            bill = try await GatewayBill(gateway.send(.PUT, "\(path)/closure", wait: options.timeout.duration))
        }
        options.output.render(bill, text: "\(bill.id)  \(bill.status)" + (bill.payment.map { " by \($0)" } ?? ""))
        if bill.payment == nil { throw ExitCode(bill.isFinal ? ExitStatus.failed : ExitStatus.unknown) }
    }
}

/// A bill as a gateway shows it.
struct GatewayBill: Codable {
    let id, status, merchant, amount, currency, expires: String
    let payment, code: String?

    init(_ json: [UInt8]) throws { self = try JSON.decode(Self.self, from: json) }

    var isFinal: Bool { status == "paid" || status == "closed" }

    static func path(_ name: String, at acquirer: ParticipantID, on day: String) -> String {
        "/v1/bills/\(acquirer)-\(acquirer)-\(day)-\(name.percentEncoded)"
    }
}
