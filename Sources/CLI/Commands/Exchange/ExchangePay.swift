import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanWorkspace

struct ExchangePay: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Pay in one currency, and let the payee get another one.",
        discussion: """
            A foreign wallet pays a merchant's QR code at the gateway: it scans the code, requests a quote, and pays \
            its price. The rates are in rates.csv.

            The FX provider authorises the source leg, after it has reserved the destination leg for the payee. So the \
            payer's bank gets no authorisation request. If the bank must approve, it submits the payment itself.

            Exit codes: 0 both legs are accepted, 1 the payee gets nothing, 2 unknown. After 2 or Ctrl-C, run the \
            command again with --id and the id that it has shown first. So nobody pays twice.

            Examples:
              suanpan exchange pay --merchant 5005 --amount 88.00
              suanpan exchange pay --merchant 5006 --amount 10.00 --debtor 3001
              suanpan qr make --merchant 5005 --amount 250.00 --json > code.json
              suanpan exchange pay "$(cut -d'"' -f4 code.json)"
            """)
    @Argument(help: "The text of a merchant's QR code, in quotes.") var code: String?
    @Option(help: "Instead of a code: the merchant whose static code is paid.") var merchant: MerchantID?
    @Option(help: "What the payee gets, as in 88.00, unless the code has it.") var amount: MoneyOption?
    @Option(help: "Its ISO 4217 code, as in CNY (default: the payee's currency).") var currency: CurrencyOption?
    @Option(help: "Who pays: an id, name, BIC or member id (default: the foreign wallet, usually 3003).")
    var debtor: ParticipantOption?
    @Option(help: "Who submits the payment: a participant with a certificate in the workspace (default: the debtor).")
    var instructing: ParticipantOption?
    @Option(help: "What the payer pays, as in 11.36 (default: the quote).") var sourceAmount: MoneyOption?
    @Option(help: "Its ISO 4217 code, as in EUR (default: the debtor's currency).") var sourceCurrency: CurrencyOption?
    @Option(help: "To try again: the id of the source leg, as the first try has shown it.") var id: PaymentID?
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }
    var workspace: Workspace { options.workspace }

    func run() async throws {
        guard (code == nil) != (merchant == nil) else {
            throw Failure.usage("give either a QR code or --merchant: who is paid?")
        }
        guard let debtor = try await debtor?.id(in: workspace, flag: "--debtor") ?? workspace.state().foreign?.wallet
        else { throw Failure.usage("missing: --debtor, because this cluster has no foreign wallet") }
        let institution = try await instructing?.id(in: workspace, flag: "--instructing") ?? debtor
        let reader = try options.anybody()
        defer { reader.close() }
        let sourceID = try await reader.id(given: id, debtor: debtor, instructing: institution)
        // A retry has the price of the first try, even if the rate has changed.
        let earlier = isRepeated && sourceAmount == nil ? try await reader.payment(sourceID)?.instruction : nil
        let price = earlier?.order == nil ? nil : earlier?.amount
        try await payCode(as: sourceID, earlier: price, reader)
    }
}
