import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanProducts

struct QRClose: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "close", abstract: "Wait until a bill is paid, and close it otherwise.",
        discussion: """
            It needs the acquirer's key. Nobody can pay a closed bill.

            Exit codes: 0 paid, 1 closed, 2 pending or unknown. After 2, run the command again.

            Examples:
              suanpan qr make --merchant 5001 --amount 8.00 --bill B-2 --json > bill.json
              suanpan qr pay "$(cut -d'"' -f4 bill.json)" --from 17:9001
              suanpan qr close "$(cut -d'"' -f4 bill.json)" --after 30s
            """)
    @Argument(help: "The text of the bill's QR code, in quotes.") var code: String
    @Option(in: DurationOption.waits, help: "How long to wait for a payment first, as in 30s.")
    var after = DurationOption(seconds: 0)
    @OptionGroup var options: PaymentOptions

    /// An error must not look like a closed bill.
    var isRepeated: Bool { true }

    func run() async throws {
        let code = try MerchantCode(code)
        let reader = try options.anybody()
        defer { reader.close() }
        let acquirer = try await reader.known(code.merchant).acquirer
        let client = try options.client(of: acquirer)
        defer { client.close() }
        guard let name = code.bill?.name, let bill = try await client.bill(of: code, at: acquirer) else {
            throw Failure.usage("this QR code is static, so it has no bill to close")
        }
        var state = try await client.state(of: bill, waiting: after.duration)
        if !state.isFinal { state = try await client.close(bill, waiting: options.timeout.duration) }
        let view = BillView(bill, named: name, state)
        options.output.render(view, text: "\(view.id)  \(view.status)" + (view.payment.map { " by \($0)" } ?? ""))
        if view.payment == nil { throw ExitCode(state.isFinal ? ExitStatus.failed : ExitStatus.unknown) }
    }
}
