import ArgumentParser
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanGatewayProcess
import SuanpanSupervisor

struct GatewayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "gateway", abstract: "Let participants take part over HTTPS.",
        discussion: """
            Example:
              suanpan gateway add 28
            """,
        subcommands: [GatewayRun.self, GatewayAdd.self, GatewayCardLink.self], defaultSubcommand: GatewayRun.self)
}

struct GatewayRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a gateway in the foreground, until Ctrl-C.",
        discussion: """
            It acts for the participants in gateway.yaml, and notices when they change. 'suanpan cluster up' runs \
            gateway 1 by itself. The gateways of one workspace share their messages. On several machines they need \
            PostgreSQL: see docs/operating/deployment.md, "Gateways".

            Example:
              suanpan gateway --number 2 --port 0
            """)

    @OptionGroup var location: WorkspaceOptions
    @Option(in: 1...999, help: "Each gateway of a workspace has its own number, and so its own inbox.") var number = 1
    @Option(help: "The IP address to listen on; 0.0.0.0 = all.") var host = "127.0.0.1"
    @Option(in: 0...65_525, help: "The port for HTTPS; 0 = any free port (default: as in the cluster, or 7400).")
    var port: Int?
    @Option(help: "The IP address of /metrics and /healthz, which need no certificate.") var adminHost = "127.0.0.1"
    @Option(in: 0...65_535, help: "The port of /metrics and /healthz (default: --port + 10).")
    var adminPort: Int?
    @Option(
        help: """
            Keep the messages in PostgreSQL: \(GatewayFile.storeForm). 'ps' shows arguments, so a password belongs in \
            ~/.pgpass (default: as in gateway.yaml, or SQLite).
            """)
    var store: String?
    @Flag(help: "Only check that the gateway could connect to PostgreSQL.") var checkStore = false
    @Option(help: "Validate ISO 20022 messages against ISO's XSD files in this folder.", completion: .directory)
    var schemas: String?

    func run() async throws {
        // The error does not quote the value, because it may contain a password.
        if let store, !GatewayFile.isStore(store) { throw Failure.usage("--store: give \(GatewayFile.storeForm)") }
        for (flag, host) in [("--host", host), ("--admin-host", adminHost)] where !TopologyFile.isNumericAddress(host) {
            throw Failure.usage("\(flag) '\(host)': give an IP address of this machine. Names belong in gateway.yaml")
        }
        if checkStore { return try Terminal.out(GatewayProcess.checkStore(store, of: location.workspace)) }
        var process = GatewayProcess(location.workspace, number: number, host: host, adminHost: adminHost)
        process.port = port
        process.adminPort = adminPort
        process.store = store
        process.schemas = schemas
        process.isSupervised = Supervisor.isChild
        try await interruptible { [process] in
            try await process.run { Supervisor.report(ChildReport(address: $0)) }
        }
    }
}
