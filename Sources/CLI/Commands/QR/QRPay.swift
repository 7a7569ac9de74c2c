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
            A payer scans a merchant's QR code (--from). A code for one bill is paid once, by whichever wallet and \
            account. Or a merchant scans a payer's QR code (--merchant), which pays only once, within a minute.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. After 2 or Ctrl-C, run \
            the command again with --id and the id that it has shown. So nobody pays twice.

            Examples:
              suanpan qr make --merchant 5001 --json | cut -d'"' -f4 > code.txt
              suanpan qr pay "$(cat code.txt)" --from 17:9001 --amount 19.99
            """)
    @Argument(help: "The QR code's text, in quotes.") var code: String
    @Option(help: "With a merchant's code: the payer's bank and account, BANK:ACCOUNT.") var from: CustomerAccount?
    @Option(help: "With a merchant's code: the institution that runs the payer's wallet (default: 1).")
    var wallet: ParticipantOption?
    @Option(help: "With a payer's code: the merchant's number in the directory.") var merchant: MerchantID?
    @Option(help: "The amount, as in 19.99, unless the merchant's code has it.") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the merchant's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the payment, as the first try has shown it.") var id: PaymentID?
    @Flag(help: "Request authorisation from the payer's bank.") var authorise = false
    @Option(in: DurationOption.waits, help: "With --authorise: how long to wait for the outcome, as in 5s.")
    var wait = DurationOption(seconds: 10)
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }

    func run() async throws {
        switch try Code(code) {
        case .merchant(let code): try await pay(code)
        case .payer(let code): try await pay(code)
        case .foreign: throw CodeError.otherWallets
        }
    }

    private func pay(_ code: MerchantCode) async throws {
        if merchant != nil { throw Failure.usage("--merchant goes with a payer's code, and this is a merchant's code") }
        guard let from else { throw Failure.usage("missing: --from BANK:ACCOUNT, the account that pays") }
        let bank = try await from.bank.id(in: options.workspace, flag: "--from")
        let entered = try amount?.minorUnits(in: code.currency.number)
        let institution = try await WalletGroup(flag: wallet, in: options.workspace).institution
        let client = try options.client(of: institution)
        defer { client.close() }
        let id = try await client.id(given: id, debtor: bank, instructing: institution)
        let payment: Instruction
        let shop: Merchant
        do {
            (payment, shop) = try await client.payment(
                id, of: code, amount: entered, currency: currency?.code, wait: wait.duration
            ) { payment in
                payment.debtorAccount = try from.account.token(at: bank, in: options.workspace)
                if authorise { payment.requestAuthorisation() }
                if code.bill(paidBy: payment) != nil { Terminal.note("\(id)  claiming the bill") }
            }
        } catch let refusal as BillRefusal {
            throw Failure(.billRefused, "nothing was paid now, because \(refusal)")
        } catch let error as ClientError {
            Terminal.note("nothing was paid now: run the command again with --id \(id)")
            throw error
        }
        var report = try await send(payment, to: shop, client)
        if payment.paysBill { report.resumedBy = "suanpan qr pay CODE --from BANK:ACCOUNT" }
        try options.finish(report)
    }

    private func pay(_ code: PayerCode) async throws {
        if from != nil || wallet != nil {
            throw Failure.usage("--from and --wallet go with a merchant's code, and this is a payer's code")
        }
        guard let merchant, let amount else {
            throw Failure.usage("missing: --merchant and --amount, because a payer's code does not say them")
        }
        let reader = try options.regulator()
        defer { reader.close() }
        let shop = try await reader.payee(merchant)
        let currency = try await reader.currency(of: shop)
        try self.currency?.require(currency.number, of: "merchant \(shop.id)")
        let minorUnits = try amount.minorUnits(in: currency.number)
        guard let issued = try options.workspace.issuedCode(code.text) else {
            throw Failure(
                .invalidQRCode,
                "the wallets of institution \(code.wallet.institution) have not issued this code: the payer's wallet "
                    + "must make a new one")
        }
        let client = try options.client(of: code.wallet.institution)
        defer { client.close() }
        var payment = shop.payment(
            issued.payment, kind: .qrConsumerPresented, amount: minorUnits, currency: currency.number,
            from: issued.account)
        payment.acceptBy = issued.acceptBy
        if let id, id.transaction != payment.id {
            throw Failure.usage("--id \(id) belongs to another code: give that of the first try")
        }
        if authorise { payment.requestAuthorisation() }
        let conflict = "the payer's wallet must make a new code, because this one was used for another payment"
        let report = try await send(payment, to: shop, client, conflict: conflict)
        if report.result == .expired || report.outcome == .acceptByPassed || report.outcome == .dayClosed {
            Terminal.note("this code is too old: the payer's wallet must make a new one")
        }
        try options.finish(report)
    }

    /// - Parameter conflict: what another payment under this id means, if the id follows from the code.
    private func send(
        _ payment: Instruction, to shop: Merchant, _ client: SuanpanClient, conflict: String? = nil
    ) async throws -> PaymentReport {
        try await options.payOnce(
            payment, as: id, "submitting \(payment.money) to \(shop.name), \(shop.city)", with: client,
            isRepeated: conflict != nil || isRepeated, wait: wait.duration, conflict: conflict)
    }
}
