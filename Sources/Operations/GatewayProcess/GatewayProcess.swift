import CSuanpanMalloc
import Glibc
import Logging
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFX
import SuanpanFiles
import SuanpanGateway
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022
import SuanpanSQL
import SuanpanService
import SuanpanText
import SuanpanWorkspace

/// Assembles a gateway from the files of a workspace, and runs it.
package struct GatewayProcess: Sendable {
    private let workspace: Workspace
    private let number: Int
    private let host, adminHost: String
    /// The HTTPS and admin ports. By default, the ports that the cluster has reserved for this gateway.
    package var port, adminPort: Int?
    /// Overrides the store of `gateway.yaml`.
    package var store: String?
    /// The folder with ISO's XSD files.
    package var schemas: String?
    /// Whether a supervisor has chosen the options, so that no error should tell the user to change them. Only
    /// such a gateway, of a local cluster, obeys test accounts, takes injected faults and logs its requests.
    package var isSupervised = false

    package init(_ workspace: Workspace, number: Int, host: String, adminHost: String) {
        self.workspace = workspace
        self.number = number
        self.host = host
        self.adminHost = adminHost
    }

    /// Serves until a graceful shutdown.
    ///
    /// - Parameter ready: gets the gateway's address when it listens.
    package func run(ready: @escaping @Sendable (String) -> Void) async throws {
        suanpan_share_arenas()
        // A gateway's own machine has no cluster.json.
        guard FileStore.exists(workspace.topologyFile) else { throw Failure.noCluster(workspace: workspace.root) }
        if try workspace.gatewayFile().participants.isEmpty {
            try await cancelWhenGracefulShutdown { try await awaitParticipant() }
        }
        let file = try workspace.gatewayFile()
        try await file.withLog { log in
            var log = log
            log[metadataKey: "gateway"] = "\(number)"
            try await serve(file, log: log, ready: ready)
        }
    }

    /// Without a participant, the gateway has no certificate for the nodes, and nobody can call it. It is healthy all
    /// the same: a new cluster is installed before it has participants.
    private func awaitParticipant() async throws {
        Terminal.note(
            "\(workspace.gatewayPath) has no participant. Waiting until 'suanpan gateway add PARTICIPANT' adds one")
        let pages: [String: @Sendable () -> HTTPResponse] = [
            "GET /healthz": { HTTPResponse("no participant yet\n") }, "GET /metrics": { HTTPResponse("") },
        ]
        let participants = GatewayParticipants(workspace)
        try await AdminServer.serve(pages, address: adminHost, port: ports().admin) { _ in
            ServiceManager.notifyReady()
            while participants.now.isEmpty { try await Task.sleep(for: .milliseconds(100)) }
        }
    }

    /// Connects to the store that a gateway would use, and says so.
    package static func checkStore(_ given: String?, of workspace: Workspace) throws -> String {
        guard let url = try given ?? workspace.gatewayFile().store else { return "the store is SQLite" }
        do { try MessageStore.connect(to: url) } catch { throw Failure.configuration("\(error)") }
        return "PostgreSQL accepts the gateway"
    }

    private func serve(_ file: GatewayFile, log: Logger, ready: @escaping @Sendable (String) -> Void) async throws {
        let topology = try TopologyFile.topology(path: workspace.topologyFile)
        var roster = GatewayRoster(workspace, topology)
        let members = try roster.members(of: file)
        guard let reader = members.min(by: { $0.key < $1.key })?.value.client else {
            throw Failure.configuration(
                "\(workspace.gatewayPath) has no participant: 'suanpan gateway add PARTICIPANT' adds one"
            )
        }
        _ = try Access.identity(Certificates.gatewayServer, workspace)
        let lock = try await GatewayLock(workspace, number: number)
        let ports = try ports()
        let location = store ?? file.store ?? workspace.messageDirectory
        let inbox = workspace.inbox(ofGateway: number)
        let exchange = file.exchange.map {
            let rates = RateFile(path: workspace.path($0.rates), copy: workspace.ratesInForce) {
                log.write(.ratesKept, ["error": "\($0)"])
            }
            return ExchangeSettings(participants: $0.participants, rates: rates, file: workspace.path($0.file))
        }
        let gateway = try await onThread {
            try StoreVersion.check([location, inbox] + (file.exchange.map { [workspace.path($0.file)] } ?? []))
            return Gateway(
                members: members, reader: reader, key: try workspace.accountKey(),
                messages: try MessageStore(
                    location: location, share: file.messageGiBPerDay << 30, isUpgraded: file.storeVersion > 1),
                inbox: try Inbox(path: inbox, topology: topology),
                schemas: try schemas.map(Schemas.init(folder:)), exchange: exchange, cardNetworks: file.cardNetworks,
                hasTestAccounts: isSupervised,
                faults: isSupervised ? SupervisedFaults(workspace) : nil, log: log)
        }
        let requests = isSupervised ? requestSink(format: file.logFormat) : nil
        defer { requests?.flush() }
        var requestLog = requests.map { sink in Logger(label: "suanpan") { _ in AsyncLogHandler(sink: sink) } }
        requestLog?[metadataKey: "gateway"] = "\(number)"
        // The commands of a local cluster call its gateways on loopback.
        var hosts = try isSupervised && !GatewayHost(host).includesLoopback ? [host, "127.0.0.1"] : [host]
        // The gateway's URL names localhost, and some clients try only its IPv6 address.
        if hosts.contains("127.0.0.1"), !hosts.contains("::1"), PortProbe.blocker("::1", UInt16(ports.https)) == 0 {
            hosts.append("::1")
        }
        let revocations = try RevocationFollower(
            workspace, certificate: Certificates.gatewayServer, process: "gateway-\(number)", isLocal: isSupervised)
        let source = GatewayServer.CredentialSource(
            read: revocations.credentials, isComplete: { revocations.hasFetched },
            fetchRevocations: { try await revocations.fetch(with: reader) })
        let server = GatewayServer(
            gateway: gateway, hosts: hosts, port: ports.https, adminHost: adminHost, adminPort: ports.admin,
            credentials: source, cluster: topology.cluster, requestsPerSecond: file.requestsPerSecond, log: log,
            requestLog: requestLog)
        let (listening, sink) = AsyncStream.makeStream(of: Int.self)
        try await withThrowingTaskGroup { [roster] group in
            group.addTask {
                for await port in listening {
                    ServiceManager.notifyReady()
                    var roster = roster
                    try await roster.follow(
                        for: gateway, at: file.address(port: port), lock: lock, log: log, ready: ready)
                }
            }
            defer { group.cancelAll() }
            try await server.run { port, _ in sink.yield(port) }
        }
    }

    /// Requests have a file of their own, so that they push no warning out. `nil` = it cannot be opened.
    private func requestSink(format: LogFormat) -> LogSink? {
        var options = LogSink.Options()
        options.format = format
        options.fileBytes = 16 << 20
        // The server limits the rate itself, before it has paid for a line.
        options.burst = .max
        options.limit = .max
        let file = open(workspace.requestLog(ofGateway: number), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        return file < 0 ? nil : LogSink(descriptor: file, options: options)
    }

    /// The gateway's ports. Throws if one of them is in use.
    private func ports() throws -> (https: Int, admin: Int) {
        let kept =
            try port == nil && workspace.hasCluster ? workspace.state().gateways.dropFirst(number - 1).first : nil
        let https = port ?? Int(kept?.port ?? PortBlock.firstBase)
        let admin = adminPort ?? kept.map { Int($0.admin) } ?? (https == 0 ? 0 : https + 10)
        for (address, port, flag) in [(host, https, "--port"), (adminHost, admin, "--admin-port")] {
            let code = PortProbe.blocker(address, UInt16(port))
            guard code != 0 else { continue }
            let remedy =
                isSupervised
                ? "'ss -ltnp sport = :\(port)' shows the process, and 'cluster up --ports BASE' takes other ports"
                : "give another \(code == EADDRNOTAVAIL ? flag.replacing("port", with: "host") : flag)"
            throw Failure.configuration(
                "gateway \(number) cannot listen on \(address):\(port): \(String(cString: strerror(code))): \(remedy)")
        }
        return (https, admin)
    }
}

extension GatewayFile {
    func address(port: Int) -> String { "https://\(hosts[0].contains(":") ? "[\(hosts[0])]" : hosts[0]):\(port)" }

    /// Runs `body` with a log on standard error, in the format that this file names.
    func withLog(_ body: (Logger) async throws -> Void) async rethrows {
        var options = LogSink.Options()
        options.format = logFormat
        let sink = LogSink(descriptor: STDERR_FILENO, options: options)
        defer { sink.flush() }
        try await body(Logger(label: "suanpan") { _ in AsyncLogHandler(sink: sink) })
    }
}
