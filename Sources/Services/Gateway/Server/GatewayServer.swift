import CSuanpanPlatform
import Logging
import NIOCore
import NIOPosix
import ServiceLifecycle
import SuanpanClearingModel
import SuanpanHTTP
import SuanpanService
import SuanpanTLS

/// Serves a gateway over HTTPS to holders of the cluster's certificates. Its admin port has `/healthz` and `/metrics`.
package final class GatewayServer: Sendable {
    private typealias Listener = NIOLoopBound<GatewayListener>

    /// Where the server gets its certificate, and whom it trusts. It calls each closure every second.
    package struct CredentialSource: Sendable {
        let read: @Sendable () throws -> TLSCredentials
        let isComplete: @Sendable () -> Bool
        let fetchRevocations: @Sendable () async throws -> Void

        /// - Parameters:
        ///   - read: reads the files, and adds the revocation lists that were fetched.
        ///   - isComplete: whether lists were ever fetched. Until then a caller may have a revoked key, and gets 503.
        package init(
            read: @escaping @Sendable () throws -> TLSCredentials,
            isComplete: @escaping @Sendable () -> Bool = { true },
            fetchRevocations: @escaping @Sendable () async throws -> Void = {}
        ) {
            self.read = read
            self.isComplete = isComplete
            self.fetchRevocations = fetchRevocations
        }
    }

    package static let lacksRevocations = "no node has said yet which certificates are revoked"

    /// How long a stop waits for open requests. Then it cancels them, and they respond with what they know.
    private static let grace = Duration.seconds(5)
    /// Behind a slower store, authorisations time out. So the gateway is not healthy.
    private static let slowestStore = Duration.seconds(2)

    private let service: GatewayService
    private let hosts: [String]
    private let adminHost: String
    private let port, adminPort: Int
    private let credentials: CredentialSource
    private let cluster: ClusterID
    private let limits: GatewayLimits
    private let log: Logger
    private let loop = MultiThreadedEventLoopGroup.singleton.next()

    /// - Parameters:
    ///   - hosts: the IP addresses for HTTPS, at least one.
    ///   - port: with 0, the system chooses one. So it does for `adminPort`.
    package init(
        service: GatewayService, hosts: [String], port: Int, adminHost: String = "127.0.0.1", adminPort: Int,
        credentials: CredentialSource, cluster: ClusterID, limits: GatewayLimits, log: Logger
    ) {
        self.service = service
        self.hosts = hosts
        self.port = port
        self.adminPort = adminPort
        self.adminHost = adminHost
        self.credentials = credentials
        self.cluster = cluster
        self.log = log
        self.limits = limits
    }

    package convenience init(
        gateway: Gateway, hosts: [String], port: Int, adminHost: String, adminPort: Int,
        credentials: CredentialSource, cluster: ClusterID, requestsPerSecond: Int, log: Logger, requestLog: Logger?
    ) {
        var service = GatewayService(gateway)
        service.requestLog = requestLog
        var limits = GatewayLimits(descriptors: Int(clamping: suanpan_raise_descriptor_limit()))
        limits.requestsPerSecond = Double(requestsPerSecond)
        self.init(
            service: service, hosts: hosts, port: port, adminHost: adminHost, adminPort: adminPort,
            credentials: credentials, cluster: cluster, limits: limits, log: log)
    }

    /// Serves until a graceful shutdown or a cancellation, and then stops cleanly.
    ///
    /// - Throws: `SocketError` if it cannot listen, or why the credentials cannot be used.
    package func run(ready: @Sendable (_ port: Int, _ adminPort: Int) -> Void = { _, _ in }) async throws {
        // A gateway that has fetched the lists before also starts while the cluster is down.
        try? await credentials.fetchRevocations()
        let isComplete = credentials.isComplete()
        let first = try credentials.read()
        try first.check()
        let listener = try await loop.submit { [self] in
            let made = try GatewayListener(
                service: service, limits: limits, credentials: first, cluster: cluster, log: log, on: loop)
            made.knowsRevocations = isComplete
            return Listener(made, eventLoop: loop)
        }.get()
        let pages: [String: @Sendable () -> HTTPResponse] = [
            GatewayListener.healthRoute: { listener.value.healthForOperators },
            "GET /metrics": { listener.value.metrics },
        ]
        try await AdminServer.serve(pages, address: adminHost, port: adminPort, on: loop) { adminPort in
            try await serve(listener, adminPort: adminPort, ready: ready)
        }
    }

    private func serve(_ listener: Listener, adminPort: Int, ready: @Sendable (Int, Int) -> Void) async throws {
        var sockets: [any Channel] = []
        for host in hosts {
            let port = sockets.first?.localAddress?.port ?? port
            sockets.append(try await bind(host, port) { try listener.value.accept($0) })
        }
        await withDiscardingTaskGroup { group in
            group.addTask { await self.service.follow() }
            group.addTask { await Self.returnFreedMemory() }
            for check in GatewayService.Check.allCases {
                // The members may be thousands, and the start does not wait for them.
                if check != .members, check != .revocations { await run(check, for: listener) }
                group.addTask {
                    while (try? await Task.sleep(for: .seconds(1))) != nil { await self.run(check, for: listener) }
                }
            }
            let port = sockets[0].localAddress?.port ?? port
            let host = hosts.joined(separator: ",")
            log.write(.listening, ["host": "\(host)", "port": "\(port)", "admin_port": "\(adminPort)"])
            ready(port, adminPort)
            try? await gracefulShutdown()
            log.write(.stopping)
            for socket in sockets { socket.close(promise: nil) }
            await stop(listener)
            group.cancelAll()
        }
    }

    /// Gives the system back what a flood of large requests has freed, until the task is cancelled.
    private static func returnFreedMemory() async {
        while (try? await Task.sleep(for: .milliseconds(500))) != nil {
            guard suanpan_resident_bytes() > 180 << 20 else { continue }
            try? await NIOThreadPool.singleton.runIfActive { suanpan_return_freed_memory() }
        }
    }

    private func bind(
        _ host: String, _ port: Int, accept: @escaping @Sendable (any Channel) throws -> Void
    ) async throws -> any Channel {
        do {
            return try await ServerBootstrap(group: loop)
                .serverChannelOption(.backlog, value: 1_024)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { channel in channel.eventLoop.makeCompletedFuture { try accept(channel) } }
                .bind(host: SuanpanService.Listener.bound(host), port: port).get()
        } catch {
            throw SocketError(error, address: host, port: port, local: host)
        }
    }

    private func run(_ check: GatewayService.Check, for listener: Listener) async {
        var failure: String?
        do {
            switch check {
            case .store:
                let time = try await ContinuousClock().measure { try await service.checkStore() }
                if time > Self.slowestStore { failure = "a read has taken \(time.components.seconds) s" }
            case .cluster: try await service.checkCluster()
            case .members: try await service.checkMembers()
            case .rates: try service.checkRates()
            case .revocations: try await credentials.fetchRevocations()
            case .certificates:
                let isComplete = credentials.isComplete()
                let files = try await NIOThreadPool.singleton.runIfActive(credentials.read)
                try await loop.submit {
                    try listener.value.use(files)
                    listener.value.knowsRevocations = isComplete
                }.get()
            }
        } catch {
            failure = "\(error)"
        }
        if !Task.isCancelled { loop.execute { [failure] in listener.value.note(check, failure: failure) } }
    }

    private func stop(_ listener: Listener) async {
        func waitForRequests(atMost time: Duration) async {
            let end = ContinuousClock.now + time
            while .now < end, (try? await loop.submit { listener.value.requests.used }.get()) != 0 {
                try? await loop.scheduleTask(in: .milliseconds(10)) {}.futureResult.get()
            }
        }
        loop.execute { listener.value.drain() }
        await waitForRequests(atMost: Self.grace)
        loop.execute { listener.value.cancelRequests() }
        await waitForRequests(atMost: .seconds(1))
        try? await loop.submit { listener.value.close() }.get()
    }
}
