import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanProducts
import SuanpanText

struct QRPay: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Pay with a QR code.",
        discussion: """
            It needs the wallet's key. A merchant's code for one bill is paid once, by whichever wallet and account. \
            With a payer's code, the wallet waits at the gateway until a till sends this code, and pays its bill.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. After 2 or Ctrl-C, run \
            the command again with --id and the id that it has shown. So nobody pays twice.

            Examples:
              suanpan qr make --merchant 5001 --json | cut -d'"' -f4 > code.txt
              suanpan qr pay "$(cat code.txt)" --from 17:9001 --amount 19.99
            """)
    @Argument(help: "The QR code's text, in quotes.") var code: String
    @Option(help: "The payer's bank and account, BANK:ACCOUNT.") var from: CustomerAccount?
    @Option(help: "With a merchant's code: the institution that runs the payer's wallet (default: 1).")
    var wallet: ParticipantOption?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @Option(help: "The amount, as in 19.99. A code or a bill with another one is refused.") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the merchant's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the payment, as the first try has shown it.") var id: PaymentID?
    @Flag(help: "Request authorisation from the payer's bank.") var authorise = false
    @Option(in: DurationOption.waits, help: "How long to wait for the payer's bank, or for the till, as in 5s.")
    var wait = DurationOption(seconds: 10)
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil || code.allSatisfy(\.isNumber) }

    func run() async throws {
        let code = try Code(code)
        guard let from else { throw Failure.usage("missing: --from BANK:ACCOUNT, the account that pays") }
        let bank = try await from.bank.id(in: options.workspace, flag: "--from")
        switch code {
        case .merchant(let code): try await pay(code, from: from.account, at: bank)
        case .payer(let code): try await payTill(thatScans: code, from: from.account, at: bank)
        case .foreign: throw CodeError.otherWallets
        }
    }

    private func pay(_ code: MerchantCode, from account: AccountOption, at bank: ParticipantID) async throws {
        let units = try code.amount(entered: amount?.minorUnits(in: code.currency.number), in: currency?.code)
        let institution = try await (wallet ?? .first).id(in: options.workspace, flag: "--wallet")
        let client = try options.client(of: institution)
        defer { client.close() }
        let id = try await client.id(given: id, debtor: bank, instructing: institution)
        let scanned = try await client.verified(code, for: id)
        var payment = scanned.payment(id, kind: .qrMerchantPresented, amount: units)
        payment.debtorAccount = try account.token(at: bank, in: options.workspace)
        if authorise { payment.requestAuthorisation() }
        if scanned.bill != nil { Terminal.note("\(id)  claiming the bill") }
        do {
            payment = try await client.claimBill(of: scanned, for: payment, wait: wait.duration)
        } catch let refusal as BillRefusal {
            throw Failure(.billRefused, "nothing was paid now, because \(refusal)")
        } catch let error as ClientError {
            Terminal.note("nothing was paid now: run the command again with --id \(id)")
            throw error
        }
        var report = try await options.payOnce(
            payment, as: self.id, "submitting \(payment.money) to \(scanned.shop.name), \(scanned.shop.city)",
            with: client, isRepeated: isRepeated, wait: wait.duration)
        if payment.paysBill { report.resumedBy = "suanpan qr pay CODE --from BANK:ACCOUNT" }
        try options.finish(report)
    }
}
