import NIOCore
import NIOPosix
import SuanpanHTTP
import SuanpanTLS

/// Serves the status and metrics of a process over plain HTTP. Nobody can change anything through it.
///
/// The event loop has more important work. So the server works in rounds, and the work of a round is limited
/// whatever the callers do: the server accepts a few connections, reads each connection once, and makes each page once.
/// All requests that wait for the same page get the same bytes.
package final class AdminServer {
    private static let round = TimeAmount.milliseconds(100)

    private let routes: HTTPRoutes<() -> HTTPResponse>
    private var limits = HTTPLimits()
    private lazy var http = HTTPServer(limits: limits) { [weak self] in self?.received($0, on: $1) }
    private var listener: Listener?
    private var rounds: RepeatedTask?
    private var waiting: [(request: Result<HTTPRequest, HTTPError>, connection: HTTPConnection)] = []
    /// Whether the server has made pages in this round.
    private var hasResponded = false

    package var port: Int { listener?.port ?? 0 }
    /// The utilisation of the connection limit.
    package var fill: Double { http.fill }

    private init(_ pages: [String: () -> HTTPResponse], timeout: TimeAmount) {
        routes = HTTPRoutes(pages)
        limits.timeout = timeout
        limits.connections = 32
        limits.evictsAny = true
        limits.headBytes = 16 << 10
        limits.bodyBytes = 0
    }

    /// Call it on the event loop.
    ///
    /// - Parameters:
    ///   - timeout: the time that a whole request may take, and the time that a caller may leave its response unread.
    ///   - pages: has a function for each route, such as `GET /status`, which makes the page.
    package static func bind(
        on loop: any EventLoop, address: String, port: Int, timeout: TimeAmount = .seconds(10),
        pages: [String: () -> HTTPResponse], done: @escaping (Result<AdminServer, SocketError>) -> Void
    ) {
        let server = AdminServer(pages, timeout: timeout)
        Listener.bind(
            on: loop, address: address, port: port, backlog: 128, acceptedAtOnce: 16,
            prepare: { channel in
                try channel.syncOptions?.setOption(.autoRead, value: false)
                try server.http.accept(channel)
            },
            done: { result in
                done(
                    result.map { listener in
                        server.start(listener, on: loop)
                        return server
                    })
            })
    }

    private func start(_ listener: Listener, on loop: any EventLoop) {
        self.listener = listener
        let server = NIOLoopBound(self, eventLoop: loop)
        rounds = loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.round) { _ in server.value.beginRound() }
    }

    /// Closes the listener and all connections.
    package func close() {
        rounds?.cancel()
        listener?.close()
        http.close()
    }

    private func beginRound() {
        hasResponded = false
        respond()
        http.read()
        listener?.accept()
    }

    /// Serves the first request of a round at once. All others wait for the next round.
    private func received(_ request: Result<HTTPRequest, HTTPError>, on connection: HTTPConnection) {
        waiting.append((request, connection))
        if !hasResponded { respond() }
    }

    private func respond() {
        let due = waiting
        waiting = []
        var made: [Substring: HTTPResponse] = [:]
        for (request, connection) in due where connection.isOpen {
            hasResponded = true
            do throws(HTTPError) {
                let request = try request.get()
                let make = try routes.match(request).route
                let page = made[request.path] ?? make()
                made[request.path] = page
                connection.send(page)
            } catch {
                connection.send(HTTPResponse(error, text: "\(error)\n"))
            }
        }
    }
}

extension AdminServer {
    /// Serves the pages while `body` runs.
    ///
    /// - Parameters:
    ///   - pages: are made on the event loop.
    ///   - body: gets the port, which the system chooses if `port` is 0.
    /// - Throws: `SocketError` if it cannot listen, and what `body` throws.
    package static func serve(
        _ pages: [String: @Sendable () -> HTTPResponse], address: String, port: Int,
        on loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next(), while body: (Int) async throws -> Void
    ) async throws {
        let bound = loop.makePromise(of: (NIOLoopBound<AdminServer>, Int).self)
        loop.execute {
            bind(on: loop, address: address, port: port, pages: pages.mapValues { $0 }) { result in
                switch result {
                case .success(let server): bound.succeed((NIOLoopBound(server, eventLoop: loop), server.port))
                case .failure(let error): bound.fail(error)
                }
            }
        }
        let (server, port) = try await bound.futureResult.get()
        var failure: (any Error)?
        do { try await body(port) } catch { failure = error }
        try await loop.submit { server.value.close() }.get()
        if let failure { throw failure }
    }
}
