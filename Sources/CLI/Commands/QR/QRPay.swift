import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanLocalCluster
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
    @Option(help: "With a payer's code: the merchant's number in the directory.") var merchant: UInt64?
    @Option(help: "The amount, as in 19.99, unless the merchant's code has it.") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the merchant's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the payment, as the first try has shown it.") var id: TransactionID?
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
        if merchant != nil { throw FlagError("--merchant goes with a payer's code, and this is a merchant's code") }
        guard let from else { throw FlagError("missing: --from BANK:ACCOUNT, the account that pays") }
        let bank = try await from.bank.id(in: options.workspace, flag: "--from")
        try currency?.require(code.currency.number, of: "the QR code")
        let entered = try self.amount?.minorUnits(in: code.currency.number)
        if let wanted = code.amount, let entered, entered != wanted {
            throw FlagError("the QR code says \(Money(wanted, currency: code.currency.number)): leave out --amount")
        }
        guard let amount = code.amount ?? entered else {
            throw FlagError("missing: --amount, because the code leaves it to the payer")
        }
        let institution = try await WalletGroup(flag: wallet, in: options.workspace).institution
        let client = try options.client(of: institution)
        defer { client.close() }
        let shop = try await payee(code.merchant, client)
        let id = try await client.id(given: id, debtor: bank, instructing: institution)
        var payment = shop.payment(
            id, kind: .qrMerchantPresented, amount: amount, currency: code.currency.number,
            from: try from.account.token(at: bank, in: options.workspace))
        payment.reference = code.reference
        if authorise { payment.requestAuthorisation() }
        if let bill = code.bill(paidBy: payment) {
            Terminal.note("\(id)  claiming the bill")
            do {
                payment = try await client.claim(bill, for: payment, timeout: min(wait.duration, .seconds(2)))
            } catch let refusal as BillRefusal {
                throw NotPaid("nothing was paid now, because \(refusal)")
            } catch {
                Terminal.note("nothing was paid now: run the command again with --id \(id)")
                throw error
            }
        }
        var report = try await send(payment, to: shop, client)
        if payment.paysBill { report.resumedBy = "suanpan qr pay CODE --from BANK:ACCOUNT" }
        try options.finish(report)
    }

    private func pay(_ code: PayerCode) async throws {
        if from != nil || wallet != nil {
            throw FlagError("--from and --wallet go with a merchant's code, and this is a payer's code")
        }
        guard let merchant, let amount else {
            throw FlagError("missing: --merchant and --amount, because a payer's code does not say them")
        }
        let reader = try options.regulator()
        defer { reader.close() }
        let shop = try await payee(MerchantID(merchant), reader)
        let currency = try await reader.currency(of: shop)
        try self.currency?.require(currency.number, of: "merchant \(shop.id)")
        let minorUnits = try amount.minorUnits(in: currency.number)
        guard let issued = try options.workspace.issuedCode(code.text) else {
            throw LaunchError.failed(
                "the wallets of institution \(code.wallet.institution) have not issued this code: the payer's wallet "
                    + "must make a new one")
        }
        let client = try options.client(of: code.wallet.institution)
        defer { client.close() }
        var payment = shop.payment(
            issued.payment, kind: .qrConsumerPresented, amount: minorUnits, currency: currency.number,
            from: issued.account)
        payment.acceptBy = issued.acceptBy
        if let id, id != payment.id {
            throw FlagError("--id \(id) belongs to another code: give that of the first try")
        }
        if authorise { payment.requestAuthorisation() }
        let conflict = "the payer's wallet must make a new code, because this one was used for another payment"
        let report = try await send(payment, to: shop, client, conflict: conflict)
        if report.result == .expired || report.outcome == .acceptByPassed || report.outcome == .dayClosed {
            Terminal.note("this code is too old: the payer's wallet must make a new one")
        }
        try options.finish(report)
    }

    private func payee(_ id: MerchantID, _ client: SuanpanClient) async throws -> Merchant {
        let shop = try await client.known(id, in: options.workspace)
        guard shop.status == .active else {
            throw LaunchError.failed("merchant \(id) is \(shop.status), so nobody may pay it")
        }
        return shop
    }

    /// - Parameter conflict: what another payment under this id means, if the id follows from the code.
    private func send(
        _ payment: Instruction, to shop: Merchant, _ client: SuanpanClient, conflict: String? = nil
    ) async throws -> PaymentReport {
        try await options.payOnce(
            payment, "submitting \(payment.money) to \(shop.name), \(shop.city)", with: client,
            isRepeated: conflict != nil || isRepeated, wait: wait.duration, conflict: conflict)
    }
}
