import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanText

struct AgreementCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agreement", abstract: "Manage the agreements (mandates) by which an institution debits a payer.",
        discussion: """
            Each command calls a gateway with the key of one participant, which must be its member.

            Examples:
              suanpan gateway add 16
              suanpan agreement show --as 16
            """,
        subcommands: [AgreementSign.self, AgreementShow.self, AgreementEnd.self])
}

struct AgreementShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the agreements of a bank or an institution.",
        discussion: """
            Example:
              suanpan agreement show --as 3001
            """)

    @Option(name: .customLong("as"), help: "The bank or the institution: an id, name, BIC or member id.")
    var party = ParticipantOption.first
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    func run() async throws {
        let party = try await party.id(in: options.workspace, flag: "--as")
        let gateway = try GatewayClient(as: party, options, address: gateway)
        defer { gateway.close() }
        let path = "/v1/agreements?participant=\(party)"
        var page = try await JSON.decode(AgreementPage.self, from: gateway.call(.GET, path))
        var rows = page.agreements
        while options.output.json, let next = page.next {
            page = try await JSON.decode(AgreementPage.self, from: gateway.call(.GET, "\(path)&after=\(next)"))
            rows += page.agreements
        }
        let cells = rows.map { [$0.id, maximum(of: $0), $0.validUntil ?? "-", $0.status] }
        let table = Table(["bank-institution-number", "maximum", "until", "status"], rows: cells, right: [1])
        options.output.render(rows, text: table.text + (page.next == nil ? "" : "\n… --json shows all"))
    }

    private func maximum(of row: AgreementPage.Row) -> String {
        guard let amount = row.maximumAmount.flatMap({ UInt64($0) }), let currency = CurrencyCode(text: row.currency)
        else { return "-" }
        return "\(Money(amount, currency: currency.number))"
    }
}

struct AgreementEnd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end", abstract: "End an agreement for ever, as its institution or its bank.",
        discussion: """
            The other side gets a notice, and gateways refuse new debits under the agreement. It does no harm to run \
            the command twice.

            Examples:
              suanpan gateway add 16
              suanpan agreement sign --debtor 17 --account 42 --instructing 16
              suanpan agreement end $(suanpan agreement show --as 16 | awk 'END{print $1}')
            """)

    @Argument(help: "BANK-INSTITUTION-NUMBER, as 'suanpan agreement show' has it.") var agreement: String
    @Option(name: .customLong("as"), help: "The side that ends it (default: the institution).")
    var party: ParticipantOption?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    private struct Sent: Decodable { let status: String }

    func run() async throws {
        guard let ended = AgreementID(agreement) else {
            throw Failure.usage("'\(agreement)' is no agreement: give BANK-INSTITUTION-NUMBER, as in 17-1-78")
        }
        let party = try await party?.id(in: options.workspace, flag: "--as") ?? ended.institution
        let gateway = try GatewayClient(as: party, options, address: gateway)
        defer { gateway.close() }
        let id = try await gateway.newID(debtor: party, instructing: party)
        let bytes = try await gateway.call(.PUT, "/v1/agreement-ends/\(id)", ["ends": agreement])
        let status = try JSON.decode(Sent.self, from: bytes).status
        guard status == "sent" else {
            throw Failure(.outcomeUnknown, "the notice \(id) is \(status): run the command again")
        }
        options.output.render(["id": "\(ended)", "status": "ended"], text: "agreement \(ended) has ended")
    }
}
