import ArgumentParser
import Glibc
import Logging
import SuanpanCards
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanLocalCluster
import SuanpanService
import SuanpanText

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
    @Option(in: 1...Int(UInt32.max), help: "The card network's participant id (default: that of the cluster).")
    var network: Int?

    var workspace: Workspace { location.workspace }

    /// The addresses are `nil` unless it is the local cluster's own network.
    func chosen() throws -> (network: ParticipantID, issuer: CardAddress?, admin: CardAddress?) {
        guard FileStore.exists(workspace.topologyFile) else { throw LaunchError.noCluster(workspace: workspace.root) }
        let own = try workspace.cards()
        guard let id = network.map({ ParticipantID(UInt32($0)) }) ?? own?.network else {
            throw FlagError("this cluster has no card network of its own: give --network")
        }
        guard let own, own.network == id else { return (id, nil, nil) }
        let host = Workspace.cardHost
        return (id, CardAddress(host: host, port: own.issuer), CardAddress(host: host, port: own.admin))
    }
}

struct GatewayCardLink: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "card-link", abstract: "Link a card network's issuer over ISO 8583, until Ctrl-C.",
        discussion: """
            The link authorises each debit of the network at its issuer, reverses what the ledger has not accepted, and \
            passes refunds on. 'suanpan cluster up' runs one by itself. Its file in the folder 'gateway' is no cache: \
            never delete it. See docs/reference/iso8583.md.

            --list, --close, --reverse and --close-gap only use the file, also while the link runs.

            Example:
              suanpan gateway card-link --list
            """)

    @OptionGroup var options: CardNetworkOptions
    @Option(help: "The issuer, as HOST:PORT (default: the simulated one).") var issuer: CardAddress?
    @Option(help: "Where to serve /metrics and /healthz, as HOST:PORT (default: as in the cluster, or a free port).")
    var admin: CardAddress?
    @Option(help: "What one card may pay in a calendar year (default: 350000.00).") var yearLimit: MoneyOption?
    @Flag(help: "Show the oldest 1,000 rows that are not finished.") var list = false
    @Option(help: "End the unresolved row with this id, and send nothing.") var close: TransactionID?
    @Option(help: "Reverse the unresolved payment with this id.") var reverse: TransactionID?
    @Flag(help: "End the alert about missed events, after you have compared the books.") var closeGap = false
    @OptionGroup var output: OutputOptions

    private var workspace: Workspace { options.workspace }

    func run() async throws {
        let chosen = try options.chosen()
        if list || closeGap || close != nil || reverse != nil {
            return try inspect(workspace.cardFile(of: chosen.network))
        }
        guard let issuer = issuer ?? chosen.issuer else { throw FlagError("give --issuer HOST:PORT") }
        let admin = admin ?? chosen.admin ?? CardAddress(host: "127.0.0.1", port: 0)
        var format = LogSink.Options()
        format.format = try workspace.gatewayFile().logFormat
        let sink = LogSink(descriptor: STDERR_FILENO, options: format)
        defer { sink.flush() }
        let log = Logger(label: "suanpan") { _ in AsyncLogHandler(sink: sink) }
        try await untilInterrupted {
            try await service(of: chosen.network, at: issuer, log: log).run(admin: admin) {
                Supervisor.report(ChildReport(address: "http://\($0)"))
            }
        }
    }

    private func service(of network: ParticipantID, at issuer: CardAddress, log: Logger) async throws -> CardLinkService
    {
        let (workspace, name) = (workspace, Certificates.name(of: network))
        // The link may start before the nodes.
        let client = try SuanpanClient(
            topology: TopologyFile.topology(path: workspace.topologyFile),
            identities: [Access.identity(name, workspace)])
        var limit: UInt64 = 35_000_000
        if let yearLimit {
            limit = try await yearLimit.minorUnits(
                in: client.currency(of: network, in: workspace), flag: "--year-limit")
        }
        try await workspace.lockCardFile(of: network)
        return try await onThread { [limit] in
            try workspace.certifyIssuer(of: network)
            let issuer = CardLinkService.Issuer(address: issuer, name: Certificates.issuerName(of: network)) {
                try workspace.credentials(name, of: "card-link-\(network)")
            }
            return try CardLinkService(
                network: network, yearLimit: limit, path: workspace.cardFile(of: network), client: client,
                issuer: issuer,
                log: log)
        }
    }

    private func inspect(_ path: String) throws {
        struct Row: Encodable {
            let id, state, since, currency: String
            let amount: UInt64
            let original: String?
        }
        guard FileStore.exists(path) else { throw LaunchError.failed("there is no \(path): no link has run here") }
        let file = try CardFile(path: path)
        if let close { try file.resolve(close, reverses: false) }
        if let reverse { try file.resolve(reverse, reverses: true) }
        if closeGap { try file.closeGap() }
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
        let gap = try file.hasGap() ? "the link has missed events: compare the books, and then give --close-gap\n" : ""
        output.render(rows, text: gap + (rows.isEmpty ? "all card payments and refunds are finished" : table.text))
    }
}
