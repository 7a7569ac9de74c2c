import ArgumentParser
import Glibc
import Logging
import NIOCore
import NIOPosix
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFX
import SuanpanGateway
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022
import SuanpanLocalCluster
import SuanpanService
import SuanpanTLS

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
    @Option(help: "Validate ISO 20022 messages against ISO's XSD files in this folder.", completion: .directory)
    var schemas: String?

    func run() async throws {
        // The value may have a password.
        if let store, !GatewayFile.isStore(store) { throw FlagError("--store: give \(GatewayFile.storeForm)") }
        for (flag, host) in [("--host", host), ("--admin-host", adminHost)] where !TopologyFile.isNumericAddress(host) {
            throw FlagError("\(flag) '\(host)': give an IP address of this machine. Names belong in gateway.yaml")
        }
        let workspace = location.workspace
        // A gateway's own machine has no cluster.json.
        guard FileStore.exists(workspace.topologyFile) else { throw LaunchError.noCluster(workspace: workspace.root) }
        let file = try workspace.gatewayFile()
        var options = LogSink.Options()
        options.format = file.logFormat
        let sink = LogSink(descriptor: STDERR_FILENO, options: options)
        defer { sink.flush() }
        var log = Logger(label: "suanpan") { _ in AsyncLogHandler(sink: sink) }
        log[metadataKey: "gateway"] = "\(number)"
        if file.participants.isEmpty { try await untilInterrupted { try await awaitParticipant(in: workspace) } }
        try await interruptible { [log] in try await serve(workspace.gatewayFile(), in: workspace, log: log) }
    }

    /// Without a participant, the gateway has no certificate for the nodes, and nobody can call it. It is healthy all the
    /// same: a new cluster is installed before it has participants.
    private func awaitParticipant(in workspace: Workspace) async throws {
        Terminal.note(
            "\(workspace.gatewayPath) has no participant. Waiting until 'suanpan gateway add PARTICIPANT' adds one")
        let (loop, port) = (MultiThreadedEventLoopGroup.singleton.next(), try ports(in: workspace).admin)
        let bound = loop.makePromise(of: NIOLoopBound<AdminServer>.self)
        loop.execute {
            let pages = [
                "GET /healthz": { HTTPResponse("no participant yet\n") }, "GET /metrics": { HTTPResponse("") },
            ]
            AdminServer.bind(on: loop, address: adminHost, port: port, pages: pages) { result in
                bound.completeWith(result.map { NIOLoopBound($0, eventLoop: loop) }.mapError { $0 as any Error })
            }
        }
        let server = try await bound.futureResult.get()
        let participants = GatewayParticipants(workspace)
        while participants.now.isEmpty { try await Task.sleep(for: .milliseconds(100)) }
        try await loop.submit { server.value.close() }.get()
    }

    private func serve(_ file: GatewayFile, in workspace: Workspace, log: Logger) async throws {
        let topology = try TopologyFile.topology(path: workspace.topologyFile)
        var roster = GatewayRoster(workspace, topology)
        let members = try roster.members(of: file)
        guard let reader = members.min(by: { $0.key < $1.key })?.value.client else {
            throw LaunchError.configuration(
                "\(workspace.gatewayPath) has no participant: 'suanpan gateway add PARTICIPANT\(workspace.flag)' adds one"
            )
        }
        _ = try Access.identity(Certificates.gatewayServer, workspace)
        let lock = try await GatewayLock(workspace, number: number)
        let ports = try ports(in: workspace)
        let (location, inbox) = (store ?? file.store ?? workspace.messageDirectory, workspace.inbox(ofGateway: number))
        let exchange = file.exchange.map {
            let rates = RateFile(path: workspace.path($0.rates)) { log.write(.ratesKept, ["error": "\($0)"]) }
            return ExchangeSettings(participants: $0.participants, rates: rates, file: workspace.path($0.file))
        }
        let gateway = try await onThread {
            Gateway(
                members: members, reader: reader, key: try workspace.accountKey(),
                messages: try MessageStore(location: location), inbox: try Inbox(path: inbox, topology: topology),
                schemas: try schemas.map(Schemas.init(folder:)), exchange: exchange, cardNetworks: file.cardNetworks,
                log: log)
        }
        let server = GatewayServer(
            gateway: gateway, host: host, port: ports.https, adminHost: adminHost, adminPort: ports.admin,
            credentials: { try workspace.credentials(Certificates.gatewayServer, of: "gateway-\(number)") },
            cluster: topology.cluster, log: log)
        let (listening, sink) = AsyncStream.makeStream(of: Int.self)
        try await withThrowingTaskGroup { [roster] group in
            group.addTask {
                for await port in listening {
                    var roster = roster
                    try await roster.follow(for: gateway, at: file.address(port: port), lock: lock, log: log)
                }
            }
            defer { group.cancelAll() }
            try await server.run { port, _ in sink.yield(port) }
        }
    }

    /// Throws an error if one of them is in use.
    private func ports(in workspace: Workspace) throws -> (https: Int, admin: Int) {
        let kept =
            try port == nil && workspace.hasCluster ? workspace.state().gateways.dropFirst(number - 1).first : nil
        let https = port ?? Int(kept?.port ?? PortBlock.firstBase)
        let admin = adminPort ?? kept.map { Int($0.admin) } ?? (https == 0 ? 0 : https + 10)
        for (address, port, flag) in [(host, https, "--port"), (adminHost, admin, "--admin-port")] {
            let code = address.contains(":") ? 0 : PortProbe.blocker(address, UInt16(port))
            guard code != 0 else { continue }
            let remedy =
                Supervisor.isChild
                ? "'ss -ltnp sport = :\(port)' shows the process, and 'cluster up --ports BASE' takes other ports"
                : "give another \(code == EADDRNOTAVAIL ? flag.replacing("port", with: "host") : flag)"
            throw LaunchError.configuration(
                "gateway \(number) cannot listen on \(address):\(port): \(String(cString: strerror(code))): \(remedy)")
        }
        return (https, admin)
    }
}

extension GatewayFile {
    func address(port: Int) -> String { "https://\(hosts[0].contains(":") ? "[\(hosts[0])]" : hosts[0]):\(port)" }
}
