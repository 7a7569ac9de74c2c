import NIOCore
import SuanpanClearingModel
import SuanpanHTTP
import SuanpanService
import SuanpanTLS
import SuanpanWire

/// What a process runs: first a `StartingNode`, then a `ClearingNode`. Each has its own connections.
protocol NodeStage: SecureConnectionDelegate {
    /// A caller has connected, and its TLS handshake begins.
    func accepted(_ connection: SecureConnection, from address: SocketAddress?)
    /// - Parameter isPublic: whether the caller came through the metrics address.
    func page(_ page: NodePage, isPublic: Bool) -> HTTPResponse
    func completed(_ batch: DiskBatch)
    /// - Parameter isRenewed: whether the node's own certificate is a new one.
    func certificatesReloaded(isRenewed: Bool)
    /// Begins a graceful stop.
    func drain()
    /// Closes its connections, and stops its timers.
    func close()
}

enum NodePage: String, CaseIterable {
    case metrics, status, healthz
}

/// The listeners and certificates of a process. They stay while one stage follows the other. Use it only on the event
/// loop.
final class NodePorts {
    let configuration: NodeConfiguration
    let cluster: ClusterID
    let loop: any EventLoop
    let log: EventLog
    let server: TLSContext
    let client: TLSContext
    let buffers = TLSBuffers()
    /// Gets all new connections, requests for pages, and completions of the disk.
    var stage: (any NodeStage)?
    var certificateReloads = NodeStatus.Certificates()
    private(set) var listener: Listener? { didSet { notifyIfStarted() } }
    /// For the admin port, and for the metrics address if there is one.
    private(set) var pageServers: [AdminServer] = [] { didSet { notifyIfStarted() } }
    /// The credentials of the node's files, with all that other nodes revoke too.
    private var used: TLSCredentials
    /// The lists that were in use after another node had last added to them.
    private var fetched: [UInt8]
    private var ended: ((NodeEnd) -> Void)?
    /// A stage sets this when the node has replayed its log, or has found that it must wait for a map.
    var hasLoadedDisk = false { didSet { notifyIfStarted() } }

    init(
        _ configuration: NodeConfiguration, cluster: ClusterID, server: TLSContext, client: TLSContext,
        credentials: TLSCredentials, fetched: [UInt8], loop: any EventLoop, log: EventLog,
        ended: @escaping (NodeEnd) -> Void
    ) {
        self.configuration = configuration
        self.cluster = cluster
        self.server = server
        self.client = client
        used = credentials
        self.fetched = fetched
        self.loop = loop
        self.log = log
        self.ended = ended
    }

    var isEnding: Bool { ended == nil }

    /// Ends the process. Only the first reason counts.
    func end(_ reason: NodeEnd) { ended.take()?(reason) }

    /// The start needs no peer, because the first node of a cluster that is down must be able to start.
    private func notifyIfStarted() {
        let listens = listener != nil && pageServers.count == (configuration.metrics == nil ? 1 : 2)
        if hasLoadedDisk, listens, !isEnding { ServiceManager.notifyReady() }
    }

    func open() {
        Listener.bind(
            on: loop, address: configuration.ownAddress ?? "0.0.0.0", port: Int(configuration.listen.port),
            accept: { [unowned self] address in
                guard let stage else { throw ChannelError.ioOnClosedChannel }
                let connection = try SecureConnection(context: server, buffers: buffers, delegate: stage)
                stage.accepted(connection, from: address)
                return connection
            },
            done: { [unowned self] result in
                switch result {
                case .success(let listener): self.listener = listener
                case .failure(let error): end(.failed(.init(isConfiguration: error.isLasting, text: "\(error)")))
                }
            })
        serve(at: "127.0.0.1", configuration.adminPort, isPublic: false)
        if let metrics = configuration.metrics { serve(at: metrics.address, metrics.port, isPublic: true) }
    }

    private func serve(at address: String, _ port: UInt16, isPublic: Bool) {
        var pages: [String: () -> HTTPResponse] = [:]
        for page in NodePage.allCases where page != .status || !isPublic {
            pages["GET /\(page)"] = { [unowned self] in
                stage?.page(page, isPublic: isPublic) ?? HTTPResponse("the node stops\n", status: .serviceUnavailable)
            }
        }
        AdminServer.bind(on: loop, address: address, port: Int(port), pages: pages) { [unowned self] result in
            switch result {
            case .success(let server): pageServers.append(server)
            case .failure(let error):
                let what = isPublic ? "metrics address" : "admin port"
                end(.failed(.init(isConfiguration: error.isLasting, text: "\(what): \(error)")))
            }
        }
    }

    /// Reads the certificate files again. After an error, the old certificates stay in use.
    func reload() {
        certificateReloads.reloads += 1
        do {
            let credentials = try configuration.credentials(in: cluster).credentials
            let isRenewed = try use(credentials.revoking([fetched]))
            certificateReloads.error = nil
            // The event loop must not wait for the disk.
            ClearingNode.keeper.async { [configuration, log] in configuration.keepRevocations(of: credentials, log) }
            log.write(.certificatesReloaded)
            stage?.certificatesReloaded(isRenewed: isRenewed)
        } catch {
            certificateReloads.error = "\(error)"
            log.write(.certificateReloadFailed, ["error": "\(error)"])
        }
    }

    /// Also refuses what the lists of other nodes revoke.
    func adopt(_ lists: [RevocationLists]) {
        do throws(TLSError) {
            let merged = try used.revoking(lists.map(\.pem))
            guard merged != used, let pem = merged.revokedPEM else { return }
            _ = try use(merged)
            fetched = pem
            ClearingNode.keeper.async { [configuration, log] in configuration.keepFetchedRevocations(pem, log) }
            log.write(.revocationsFetched)
            stage?.certificatesReloaded(isRenewed: false)
        } catch {
            log.write(.certificateReloadFailed, ["error": "another node's revocation lists: \(error)"])
        }
    }

    /// The lists that this node hands out.
    var revocations: RevocationLists {
        let pem = used.revokedPEM ?? []
        guard pem.count > Limits.maximumRevocationBytes else { return RevocationLists(pem: pem) }
        log.write(.revocationsTooLarge, ["bytes": "\(pem.count)", "limit": "\(Limits.maximumRevocationBytes)"])
        return .blank
    }

    /// Returns whether the node's own certificate is a new one.
    private func use(_ credentials: TLSCredentials) throws(TLSError) -> Bool {
        let isRenewed = try server.reload(credentials)
        try client.reload(credentials)
        used = credentials
        return isRenewed
    }

    func drain() {
        if let stage { stage.drain() } else { end(.stopped) }
    }

    func close() {
        listener?.close()
        for server in pageServers { server.close() }
        stage?.close()
    }
}

extension ConnectionLimits {
    /// Like `begin`. Also logs that a handshake has to make room.
    mutating func evictee(for connection: SecureConnection, isFromNode: Bool, _ log: EventLog) -> SecureConnection? {
        let oldest = begin(connection, isFromNode: isFromNode)
        if oldest != nil { log.write(.handshakeEvicted, ["limit": "\(handshakes)"]) }
        return oldest
    }
}
