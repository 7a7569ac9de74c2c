import ArgumentParser
import SuanpanCards
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanGatewayModel
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

extension CardAddress: ExpressibleByArgument {
    package init?(argument: String) {
        guard let colon = argument.lastIndex(of: ":"), colon != argument.startIndex,
            let port = UInt16(argument[colon...].dropFirst())
        else { return nil }
        self.init(host: String(argument[..<colon]), port: Int(port))
    }
}

/// What the card link and the simulated issuer have in common.
struct CardNetworkOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(
        in: ParticipantID(1)...ParticipantID(.max),
        help: "The card network's participant id (default: that of the cluster).")
    var network: ParticipantID?

    var workspace: Workspace { location.workspace }

    /// The addresses are `nil` unless it is the local cluster's own network.
    func chosen() throws -> (network: ParticipantID, issuer: CardAddress?, admin: CardAddress?) {
        guard FileStore.exists(workspace.topologyFile) else { throw Failure.noCluster(workspace: workspace.root) }
        let own = try workspace.cards()
        guard let id = network ?? own?.network else {
            throw Failure.usage("this cluster has no card network of its own: give --network")
        }
        guard let own, own.network == id else { return (id, nil, nil) }
        return (id, workspace.issuerAddress(of: own), CardAddress(host: Workspace.cardHost, port: own.admin))
    }
}

extension Workspace {
    /// With `--gateway-host`, the gateway may hold its HTTPS port on every address. Its admin port's number stays free.
    func issuerAddress(of cards: (network: ParticipantID, issuer: Int, admin: Int)) -> CardAddress {
        (try? supervision())?.gatewayHost == nil
            ? CardAddress(host: Self.cardHost, port: cards.issuer) : CardAddress(host: "127.0.0.3", port: cards.admin)
    }
}

struct GatewayCardLink: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "card-link", abstract: "Run the link to a card network, and resolve its open rows.",
        discussion: """
            All subcommands but 'run' only use the link's file, also while the link runs.

            Examples:
              suanpan cluster up --card-link --detach
              suanpan gateway card-link list
            """,
        subcommands: [
            CardLinkRun.self, CardLinkList.self, CardLinkClose.self, CardLinkReverse.self, CardLinkCloseGap.self,
        ],
        defaultSubcommand: CardLinkRun.self)
}

struct CardLinkRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Link a card network's issuer over ISO 8583, until Ctrl-C.",
        discussion: """
            The link authorises each debit of the network at its issuer, reverses what the ledger has not accepted, and \
            passes refunds on. 'suanpan cluster up --card-link' runs one. Its file in the folder 'gateway' is no \
            cache: never delete it. See docs/reference/iso8583.md.

            Examples:
              suanpan cluster up --card-link --detach
              suanpan gateway card-link || echo "the cluster's own link runs already"
            """)

    @OptionGroup var options: CardNetworkOptions
    @Option(help: "The issuer, as HOST:PORT (default: the simulated one).") var issuer: CardAddress?
    @Option(help: "Where to serve /metrics and /healthz, as HOST:PORT (default: as in the cluster, or a free port).")
    var admin: CardAddress?
    @Option(help: "What one card may pay in a calendar year (default: 350000.00).") var yearLimit: MoneyOption?

    func run() async throws {
        let chosen = try options.chosen()
        guard let issuer = issuer ?? chosen.issuer else { throw Failure.usage("give --issuer HOST:PORT") }
        let admin = admin ?? chosen.admin ?? CardAddress(host: "127.0.0.1", port: 0)
        try await untilInterrupted {
            try await CardLinkService.run(chosen.network, in: options.workspace, issuer: issuer, admin: admin) {
                client in
                try await yearLimit?.minorUnits(in: client.currency(of: chosen.network), flag: "--year-limit")
                    ?? 35_000_000
            } ready: {
                Supervisor.report(ChildReport(address: "http://\($0)"))
            }
        }
    }
}

struct CardLinkList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show the oldest 1,000 rows that are not finished.",
        discussion: """
            Example:
              suanpan gateway card-link list
            """)

    @OptionGroup var options: CardFileOptions

    func run() throws { try options.show { _ in } }
}

struct CardLinkClose: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "close", abstract: "End an unresolved row, and send nothing.",
        discussion: """
            Example:
              suanpan gateway card-link close 3006-1-20261123-7 || echo "no such row"
            """)

    @Argument(help: "The id of an unresolved row.") var id: PaymentID
    @OptionGroup var options: CardFileOptions

    func run() throws { try options.show { try $0.resolve(id.transaction, reverses: false) } }
}

struct CardLinkReverse: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reverse", abstract: "Reverse an unresolved payment at its issuer.",
        discussion: """
            Example:
              suanpan gateway card-link reverse 3006-1-20261123-7 || echo "no such row"
            """)

    @Argument(help: "The id of an unresolved row.") var id: PaymentID
    @OptionGroup var options: CardFileOptions

    func run() throws { try options.show { try $0.resolve(id.transaction, reverses: true) } }
}

struct CardLinkCloseGap: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "close-gap", abstract: "End the alert about missed events, after you have compared the books.",
        discussion: """
            Example:
              suanpan gateway card-link close-gap
            """)

    @OptionGroup var options: CardFileOptions

    func run() throws { try options.show { try $0.closeGap() } }
}

struct CardFileOptions: ParsableArguments {
    @OptionGroup var link: CardNetworkOptions
    @OptionGroup var output: OutputOptions

    /// Shows the rows that are not finished after a change.
    func show(after change: (CardFile) throws -> Void) throws {
        struct Row: Encodable {
            let id, state, since, currency: String
            let amount: UInt64
            let original: String?
        }
        let path = try link.workspace.cardFile(of: link.chosen().network)
        guard FileStore.exists(path) else { throw Failure(.notFound, "there is no \(path): no link has run here") }
        let file = try CardFile(path: path)
        try change(file)
        let open = try file.unfinished(limit: 1_000)
        let rows = open.map {
            Row(
                id: "\($0.record.id)", state: "\($0.state)", since: $0.time.minute,
                currency: Money.letters($0.record.currency),
                amount: $0.record.amount, original: $0.record.refund?.original.description)
        }
        let cells = zip(rows, open).map {
            [$0.id, $0.state, $0.since, "\($1.record.money)", $0.original ?? "-"]
        }
        let table = Table(["id", "state", "since", "amount", "refund of"], rows: cells)
        let gap = try file.hasGap() ? "the link has missed events: compare the books, and then run 'close-gap'\n" : ""
        output.render(rows, text: gap + (rows.isEmpty ? "all card payments and refunds are finished" : table.text))
    }
}
