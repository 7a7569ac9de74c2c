import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import SuanpanCommandSupport
import SuanpanHTTP
import SuanpanText

/// The limits and intervals of the console's server.
package struct ConsoleLimits: Sendable {
    package var http = HTTPLimits()
    package var pollInterval = Duration.milliseconds(500)
    /// Between the polls of windows and metrics, and between two samples of payments.
    package var clearingInterval = Duration.seconds(2)
    /// After so many notifications in that interval, a sample ends.
    package var sampledLines = 1_000

    package init() {}
}

/// The web page on which people watch payments and inject faults. `ConsoleRoute` lists the requests.
///
/// ```
///  browser ──▶ HTTPServer ──▶ ConsoleGate ──▶ ConsoleService ──queries, commands──▶ ConsoleSource
///     ▲                                                                                  │
///     └────────────────────events──────────── ConsoleWatch ◀──────────polls──────────────┘
/// ```
package struct ConsoleServer: Sendable {
    /// Security headers: the page loads nothing from elsewhere, and no other page can use a response.
    private static let headers: HTTPHeaders = [
        "Content-Security-Policy":
            "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
        "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer",
        "Cross-Origin-Resource-Policy": "same-origin",
    ]

    package static let usualHost = "127.0.0.1"

    /// What the user opens. Browsers keep the part behind the `#` to themselves.
    package let address: String
    private let service: ConsoleService
    private let http: NIOLoopBound<HTTPServer>
    private let listener: any Channel
    private let requests: AsyncStream<(Result<HTTPRequest, HTTPError>, HTTPConnection)>

    /// Begins to listen. Requests wait for `run`.
    ///
    /// - Parameters:
    ///   - host: the IP address to listen on.
    ///   - port: with 0, the system chooses one.
    ///   - isReadOnly: whether the page only shows the cluster.
    package init(
        source: any ConsoleSource, host: String = ConsoleServer.usualHost, port: Int, isReadOnly: Bool,
        limits: ConsoleLimits = ConsoleLimits()
    ) async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (requests, arrived) = AsyncStream.makeStream(of: (Result<HTTPRequest, HTTPError>, HTTPConnection).self)
        let http = try await loop.submit {
            let server = HTTPServer(limits: limits.http, headers: Self.headers) { arrived.yield(($0, $1)) }
            return NIOLoopBound(server, eventLoop: loop)
        }.get()
        do {
            listener = try await ServerBootstrap(group: loop)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { channel in loop.makeCompletedFuture { try http.value.accept(channel) } }
                .bind(host: host, port: port).get()
        } catch let error as IOError where error.errnoCode == EADDRINUSE {
            throw Failure(
                .portInUse,
                "port \(port) is in use: another process listens there. 'suanpan console --port 0' takes any free port")
        } catch {
            throw Failure(.portInUse, "cannot listen on port \(port) of \(host): \(error)")
        }
        let gate = ConsoleGate(
            host: listener.localAddress?.ipAddress ?? host, port: listener.localAddress?.port ?? port,
            token: UInt128.random(in: 0...UInt128.max).zeroPadded(32, radix: 16), isReadOnly: isReadOnly)
        let watch = ConsoleWatch(source, isReadOnly: isReadOnly, limits: limits)
        service = ConsoleService(source: source, gate: gate, watch: watch)
        address = "http://\(gate.urlHost):\(gate.port)/#\(gate.token)"
        self.http = http
        self.requests = requests
    }

    /// Polls the cluster and serves requests until the task is cancelled. Then it closes all connections.
    package func run() async {
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await service.watch.run() }
            for await (request, connection) in requests {
                tasks.addTask { await service.respond(to: request, on: connection) }
            }
        }
        // No request can start another load now.
        await service.watch.stopLoad()
        try? await listener.close()
        try? await http.eventLoop.submit { http.value.close() }.get()
    }
}
