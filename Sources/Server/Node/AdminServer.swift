import NIOCore
import TLS

/// Serves the node's status and metrics over plain HTTP. Nobody can change anything through it.
///
/// The node's event loop has more important work. So the server works in rounds, and the work of a round is limited
/// whatever the callers do: the server accepts a few connections, reads each connection once, and makes each page once.
/// All requests that wait for the same page get the same bytes.
package final class AdminServer {
    private static let round = TimeAmount.milliseconds(100)
    private static let maximumConnections = 32

    private let pages: [String: () -> AdminPage]
    private let timeout: TimeAmount
    private var listener: Listener?
    private var rounds: RepeatedTask?
    /// The oldest comes first.
    private var connections: [AdminConnection] = []
    /// Whether the server has made pages in this round.
    private var hasResponded = false

    package var port: Int { listener?.port ?? 0 }
    /// The utilisation of the connection limit.
    var fill: Double { Double(connections.count) / Double(Self.maximumConnections) }

    private init(_ pages: [String: () -> AdminPage], timeout: TimeAmount) {
        self.pages = pages
        self.timeout = timeout
    }

    /// Call it on the event loop.
    ///
    /// - Parameters:
    ///   - timeout: the time that a whole request may take, and the time that a caller may leave its response unread.
    ///   - pages: has a function for each path, which makes the page.
    package static func bind(
        on loop: any EventLoop, address: String, port: Int, timeout: TimeAmount = .seconds(10),
        pages: [String: () -> AdminPage], done: @escaping (Result<AdminServer, SocketError>) -> Void
    ) {
        let server = AdminServer(pages, timeout: timeout)
        Listener.bind(
            on: loop, address: address, port: port, backlog: 128, acceptedAtOnce: 16,
            prepare: { channel in
                try channel.configure(timeout: timeout)
                try channel.syncOptions?.setOption(.autoRead, value: false)
                try channel.pipeline.syncOperations.addHandler(AdminConnection(server))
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
        for connection in connections { connection.close() }
    }

    private func beginRound() {
        hasResponded = false
        respond()
        for connection in connections { connection.read(timeout: timeout) }
        listener?.accept()
    }

    /// Makes room for the new connection by closing the oldest. So idle callers cannot keep others out.
    func opened(_ connection: AdminConnection) {
        connections.append(connection)
        if connections.count > Self.maximumConnections { connections.removeFirst().close() }
    }

    func closed(_ connection: AdminConnection) { connections.removeAll { $0 === connection } }

    /// Serves the first request of a round at once. All others wait for the next round.
    func requestArrived() {
        if !hasResponded { respond() }
    }

    private func respond() {
        var made: [AdminRequest?: ByteBuffer] = [:]
        for connection in connections {
            connection.respond { request in
                hasResponded = true
                let response = made[request] ?? page(request).response
                made[request] = response
                return response
            }
        }
    }

    private func page(_ request: AdminRequest?) -> AdminPage {
        guard let request else { return .text(status: 400, "this port takes HTTP requests\n") }
        guard let page = pages[request.path] else {
            let known = pages.keys.sorted().joined(separator: ", ")
            return .text(status: 404, "no such page; there are \(known)\n")
        }
        guard request.method == "GET" else {
            return .text(status: 405, "GET only: changes are made over TLS, as an operator\n")
        }
        return page()
    }
}
