import ArgumentParser
import SuanpanClearingModel
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanProducts
import SuanpanText

struct QRPay: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Pay with a QR code.",
        discussion: """
            It calls a gateway with the wallet's key. A merchant's code for one bill is paid once, by whichever wallet \
            and account. With a payer's code, the wallet waits up to --timeout until a till sends this code, and \
            pays its bill.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. After 2 or Ctrl-C, run \
            the command again with --id and the id that it has shown. So nobody pays twice.

            Examples:
              suanpan qr make --merchant 5005 --json | cut -d'"' -f4 > code.txt
              suanpan qr pay "$(cat code.txt)" --from 3001:9001 --amount 19.99
            """)
    @Argument(help: "The QR code's text, in quotes.") var code: String
    @Option(help: "The payer's bank and account, BANK:ACCOUNT.") var from: CustomerAccount?
    @Option(help: "With a merchant's code: who runs the payer's wallet (default: the payer's bank).")
    var wallet: ParticipantOption?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @Option(help: "The amount, as in 19.99. A code or a bill with another one is refused.") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the merchant's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the payment, as the first try has shown it.") var id: PaymentID?
    @Flag(help: "Request authorisation from the payer's bank.") var authorise = false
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
        let (order, money) = try order(for: self.code, from: account)
        let wallet = try await wallet?.id(in: options.workspace, flag: "--wallet") ?? bank
        try id?.require(debtor: bank, instructing: wallet)
        let gateway = try GatewayClient(as: wallet, options, address: gateway)
        defer { gateway.close() }
        let shop = try await gateway.merchant(code.merchant)
        let id = if let id { "\(id)" } else { try await gateway.newID(debtor: bank, instructing: wallet) }
        // Ctrl-C may end the command at any time, so the user must know the id before the payment is sent.
        Terminal.note("\(id)  submitting \(money) to \(shop.name), \(shop.city); to retry, give this --id")
        try await gateway.submit(order, to: "payments", as: id, wait: options.timeout.duration).finish(options.output)
    }

    /// The order that pays a merchant's code, and its amount.
    func order(for text: String, from account: AccountOption) throws -> (GatewayOrder, Money) {
        let code = try MerchantCode(text)
        let units = try code.amount(entered: amount?.minorUnits(in: code.currency.number), in: currency?.code)
        var order = GatewayOrder(units, currency: code.currency.number)
        order.code = text
        order.debtor = Party(account: account.text)
        order.authorisedBy = authorise ? "debtor" : "nobody"
        return (order, Money(units, currency: code.currency.number))
    }
}
