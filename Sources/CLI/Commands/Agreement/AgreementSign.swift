import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanText

struct AgreementSign: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "sign", abstract: "Sign an agreement and make its first payment, atomically.",
        discussion: """
            The bank responds with the number of the agreement. 'suanpan pay --agreement NUMBER --authorise' debits \
            the payer under it. With a card network as the debtor, the agreement binds a foreign card.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. After 2 or Ctrl-C, run \
            the command again with --id and the id that it has shown. So nobody signs or pays twice.

            Examples:
              suanpan gateway add 16
              suanpan agreement sign --debtor 17 --account 4 --instructing 16 --amount 5.00
            """)
    @Option(help: "The payer's bank: an id, name, BIC or member id.") var debtor: ParticipantOption
    @Option(help: "The payer's account at this bank, or the token of a card.") var account: String
    @Option(help: "The institution that may debit: a member of the gateway.")
    var instructing = ParticipantOption.first
    @Option(help: "Who gets the first payment (default: the institution).")
    var creditor: ParticipantOption?
    @Option(help: "The first payment, as in 25.00 (default: only sign).") var amount: MoneyOption?
    @Option(help: "The largest amount of a later payment, as in 500.00 (default: no limit).") var maximum: MoneyOption?
    @Option(help: "The last day of the agreement, as in 20271231 (default: it has no end).") var until: BusinessDay?
    @Option(help: "To try again: the id of the signing, as the first try has shown it.") var id: PaymentID?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }

    private struct Order: Encodable {
        let amount, maximumAmount, validUntil: String?
        let currency: String
        let debtor, creditor: Party
    }

    private struct Result: Decodable {
        let status: String
        let outcome, agreement, repairUrl: String?
    }

    func run() async throws {
        let debtor = try await debtor.id(in: options.workspace, flag: "--debtor")
        let institution = try await instructing.id(in: options.workspace, flag: "--instructing")
        try id?.require(debtor: debtor, instructing: institution)
        let gateway = try GatewayClient(as: institution, options, address: gateway)
        defer { gateway.close() }
        let order = try await order(of: institution, at: gateway)
        let id = if let id { "\(id)" } else { try await gateway.newID(debtor: debtor, instructing: institution) }
        Terminal.note("\(id)  signing an agreement; to retry, give this --id")
        let retry = "run the command again with --id \(id.shellWord), and nobody signs or pays twice"
        let bytes: [UInt8]
        do {
            bytes = try await gateway.call(.PUT, "/v1/agreements/\(id.percentEncoded)", order)
        } catch {
            // Only a refusal says that this try has signed nothing.
            throw (error as? Failure)?.code == .refused ? error : Failure(.outcomeUnknown, "\(error)\n\(retry)")
        }
        let result = try JSON.decode(Result.self, from: bytes)
        var text = "\(id)  \(result.outcome ?? result.status)\n"
        if let address = result.repairUrl { text += "the payer can mend the account at \(address)\n" }
        if result.status == "accepted", let number = result.agreement { text += "agreement \(number) is signed\n" }
        Terminal.out(lines: options.output.json ? bytes : Array(text.utf8))
        if result.status == "accepted" { return }
        if result.status != "rejected" { Terminal.note(retry) }
        throw ExitCode(result.status == "rejected" ? ExitStatus.failed : ExitStatus.unknown)
    }

    /// The amounts have the institution's currency.
    private func order(of institution: ParticipantID, at gateway: GatewayClient) async throws -> Order {
        let payee = try await creditor?.id(in: options.workspace, flag: "--creditor") ?? institution
        let currency = try await gateway.currency(of: institution)
        return try Order(
            amount: amount?.minorUnits(in: currency).description,
            maximumAmount: maximum?.minorUnits(in: currency, flag: "--maximum").description,
            validUntil: until?.compactText, currency: Money.letters(currency), debtor: Party(account: account),
            creditor: Party(participant: payee))
    }
}
