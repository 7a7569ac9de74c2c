import Configuration
import Faults
import LocalCluster
import NIOCore
import NIOPosix
import Reports
import Text

/// The threads on which calls of the source may wait.
struct ConsoleThreads: Sendable {
    /// The watch needs two of them at most.
    let queries = NIOThreadPool(numberOfThreads: 4)
    /// One thread, so that commands run one after the other.
    let commands = NIOThreadPool(numberOfThreads: 1)

    func start() {
        queries.start()
        commands.start()
    }

    /// Waits for calls that are under way.
    func stop() {
        try? queries.syncShutdownGracefully()
        try? commands.syncShutdownGracefully()
    }
}

/// Serves the requests of all connections. Belongs to the event loop.
final class ConsoleService {
    private let source: any ConsoleSource
    private let gate: ConsoleGate
    private let limits: ConsoleLimits
    private let watch: ConsoleWatch
    private let loop: any EventLoop
    private let threads: ConsoleThreads
    /// The oldest comes first.
    private var connections: [ConsoleConnection] = []

    init(
        _ source: any ConsoleSource, _ gate: ConsoleGate, _ limits: ConsoleLimits, loop: any EventLoop,
        threads: ConsoleThreads
    ) {
        self.source = source
        self.gate = gate
        self.limits = limits
        self.loop = loop
        self.threads = threads
        watch = ConsoleWatch(
            source, isReadOnly: gate.isReadOnly, limits: limits, loop: loop, threads: threads.queries)
        watch.run()
    }

    // MARK: - Connections

    func accept(_ channel: any Channel) throws {
        let unsent = limits.unsentBytes
        try channel.syncOptions?.setOption(.writeBufferWaterMark, value: .init(low: unsent, high: unsent))
        // Otherwise the system keeps megabytes more for a browser that does not read.
        try channel.syncOptions?.setOption(.socketOption(.so_sndbuf), value: unsent)
        try channel.pipeline.syncOperations.addHandler(ConsoleConnection(self, timeout: limits.timeout))
    }

    /// If there are too many connections, the oldest one without a request is closed. So idle callers cannot keep the
    /// user out.
    func opened(_ connection: ConsoleConnection) {
        connections.append(connection)
        if connections.count > limits.connections { connections.first { $0.isIdle }?.close() }
    }

    func closed(_ connection: ConsoleConnection) {
        connections.removeAll { $0 === connection }
        watch.remove(connection)
    }

    func close() { for connection in connections { connection.close() } }

    // MARK: - Responses

    func respond(to request: HTTPRequest, port: Int, to connection: ConsoleConnection) {
        do throws(ConsoleRefusal) {
            switch try gate.admit(request, port: port) {
            case .page: connection.send(ConsoleResponse("text/html", ConsolePage.html))
            case .style: connection.send(ConsoleResponse("text/css", ConsolePage.css))
            case .script: connection.send(ConsoleResponse("text/javascript", ConsolePage.script))
            case .events: watch.add(connection)
            case .payment(let id):
                runQuery(for: connection) { ConsoleResponse("text/html", try $0.payment(id).markup.html.utf8) }
            case .report(let run): runQuery(for: connection) { ConsoleResponse(report: try $0.report(of: run)) }
            case .preview:
                let fault = try fault(request.body)
                runQuery(for: connection) { ConsoleResponse(["effects": try $0.preview(fault)]) }
            case .begin:
                let fault = try fault(request.body)
                let before = watch.status
                command(for: connection) {
                    try $0.begin(fault)
                } response: { [watch] begun in
                    watch.began(begun, before: before)
                    return ConsoleResponse(["number": begun.number, "text": begun.text])
                }
            case .heal(let numbers):
                command(for: connection) {
                    try $0.heal(numbers)
                } response: { [watch] ended in
                    watch.ended(ended)
                    return ConsoleResponse(["ended": ended.map(\.text)])
                }
            }
        } catch {
            connection.send(ConsoleResponse(error))
        }
    }

    private func fault(_ body: ByteBuffer) throws(ConsoleRefusal) -> Fault {
        do throws(ConfigurationError) {
            return try Fault(json: String(buffer: body))
        } catch {
            // The user has pressed a button. The position in the text would not help.
            throw ConsoleRefusal(.badRequest, "\(error.problem); \(error.remedy)")
        }
    }

    private func runQuery(
        for connection: ConsoleConnection, _ query: @escaping @Sendable (any ConsoleSource) throws -> ConsoleResponse
    ) {
        threads.queries.runIfActive(eventLoop: loop) { [source] in try query(source) }
            .assumeIsolated().whenComplete { connection.send(ConsoleResponse($0)) }
    }

    /// Runs a command after all earlier ones.
    ///
    /// - Parameter response: runs on the event loop if the command has succeeded.
    private func command<Done: Sendable>(
        for connection: ConsoleConnection, _ command: @escaping @Sendable (any ConsoleSource) throws -> Done,
        response: @escaping (Done) -> ConsoleResponse
    ) {
        threads.commands.runIfActive(eventLoop: loop) { [source] in try command(source) }
            .assumeIsolated().whenComplete { connection.send(ConsoleResponse($0.map(response))) }
    }
}
