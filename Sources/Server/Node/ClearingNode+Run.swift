import CPlatform
import ClearingModel
import Dispatch
import Glibc
import HTTP
import Logging
import NIOCore
import NIOPosix
import TLS
import Text

/// Why a node cannot start, or why it stopped without a signal.
package struct NodeFailure: Error, Sendable, CustomStringConvertible {
    /// True if somebody has to correct the data directory, certificates, addresses or topology (exit code 78). All
    /// other failures may go away by themselves (exit code 1), so systemd starts the node again.
    package var isConfiguration: Bool
    package var description: String
}

extension NodeFailure {
    init(_ error: any Error) {
        let isConfiguration =
            switch error {
            case let error as NodeFailure: error.isConfiguration
            case let error as DataDirectoryError: error.isLasting
            default: true
            }
        self.init(isConfiguration: isConfiguration, description: "\(error)")
    }
}

extension ClearingNode {
    /// Runs one node until it receives SIGINT or SIGTERM, or cannot continue.
    ///
    /// The first signal makes the node transfer its leadership, reply to open requests, and stop. The second ends it.
    ///
    /// - Parameter configure: reads the configuration. If it cannot be read, the node's log says why, as it does for
    ///   every `NodeFailure`.
    package static func run(
        _ node: NodeID, logLevel: Logger.Level, logFormat: LogFormat, _ configure: () throws -> NodeConfiguration
    ) throws {
        signal(SIGPIPE, SIG_IGN)
        // A node that is still starting reads its faults anyway.
        signal(SIGUSR1, SIG_IGN)
        // A reload during the start must not end the node. It waits until the node can read its certificates again.
        var reload = sigset_t()
        sigemptyset(&reload)
        sigaddset(&reload, SIGHUP)
        pthread_sigmask(SIG_BLOCK, &reload, nil)
        suanpan_keep_large_allocations()
        let descriptors = Int(clamping: suanpan_raise_descriptor_limit())
        var options = LogSink.Options()
        options.format = logFormat
        let sink = LogSink(descriptor: STDERR_FILENO, options: options)
        let log = Self.log(of: node, logLevel, sink)
        defer { sink.stop() }
        func logged(_ failure: NodeFailure) -> NodeFailure {
            sink.flush()
            log.write(.fatal, ["reason": "\(failure)"])
            sink.flush()
            return failure
        }

        let configuration: NodeConfiguration
        let server: TLSContext
        let client: TLSContext
        let directory: DataDirectory
        do {
            configuration = try configure()
            let credentials = try configuration.credentials()
            server = try TLSContext(role: .server, credentials: credentials)
            client = try TLSContext(role: .client, credentials: credentials)
            directory = try DataDirectory(path: configuration.dataDirectory)
            configuration.keepRevocations(of: credentials, log)
        } catch {
            throw logged(NodeFailure(error))
        }

        let passes = LoopPasses()
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: passes)
        let loop = group.next()
        let outcome = loop.makePromise(of: NodeEnd.self)
        let diskGate = configuration.faultsFile == nil ? nil : DiskGate()
        let made = try loop.submit { () -> NIOLoopBound<ClearingNode> in
            let node = ClearingNode(
                configuration: configuration, descriptors: descriptors, diskGate: diskGate, loop: loop, passes: passes,
                log: log)
            node.ended = { outcome.succeed($0) }
            return NIOLoopBound(node, eventLoop: loop)
        }.wait()
        // Work on the loop refers to the node without retaining it, so the node must live longer than the loop.
        defer { withExtendedLifetime(made) { try? group.syncShutdownGracefully() } }
        let disks = DiskThreads(directory: directory, gate: diskGate) { batch in
            loop.execute { made.value.completed(batch) }
        }
        defer { disks.stop() }
        let contexts = NIOLoopBoundBox.makeBoxSendingValue(server, eventLoop: loop)
        let callers = NIOLoopBoundBox.makeBoxSendingValue(client, eventLoop: loop)
        let signals =
            Self.handle([SIGINT, SIGTERM]) { loop.execute { made.value.drain() } }
            + Self.handle([SIGHUP]) {
                loop.execute { made.value.reload(server: contexts.value, client: callers.value) }
            }
            + Self.handle([SIGUSR1]) { loop.execute { made.value.readFaults() } }
        defer { signals.forEach { $0.cancel() } }
        loop.execute {
            made.value.start(disks: disks)
            made.value.listen(server: contexts.value, client: callers.value)
        }
        let end = try outcome.futureResult.wait()
        try? loop.submit { made.value.close() }.wait()
        keeper.sync {}
        if case .failed(let failure) = end {
            throw logged(NodeFailure(isConfiguration: failure.isConfiguration, description: failure.text))
        }
        sink.flush()
        log.write(.stopped)
        sink.flush()
    }

    private static func log(of node: NodeID, _ level: Logger.Level, _ sink: LogSink) -> EventLog {
        var logger = Logger(label: "suanpan") { _ in AsyncLogHandler(sink: sink, level: level) }
        logger[metadataKey: "node"] = "\(node)"
        return EventLog(logger: logger)
    }

    /// Calls `handler` at each of these signals, also for one that waits already.
    private static func handle(
        _ signals: [Int32], _ handler: @escaping @Sendable () -> Void
    ) -> [any DispatchSourceSignal] {
        signals.map { number in
            let source = DispatchSource.makeSignalSource(signal: number)
            source.setEventHandler(handler: handler)
            source.activate()
            return source
        }
    }

    /// Opens the ports, connects to the other nodes, and starts the timers.
    func listen(server: TLSContext, client: TLSContext) {
        let own = configuration.own
        let buffers = TLSBuffers()
        Listener.bind(
            on: loop, address: own.hasName ? Listener.everywhere : own.address, port: Int(own.port),
            accept: { [unowned self] address in
                let connection = try SecureConnection(context: server, buffers: buffers, delegate: self)
                let node = addresses.node(at: address?.plainIPAddress)
                connection.account = FairScheduler.Account.handshake(from: address, node: node).rawValue
                if let oldest = connectionLimits.begin(connection, isFromNode: node != nil) {
                    log.write(
                        .handshakeEvicted,
                        ["limit": "\(connectionLimits.handshakes)"])
                    oldest.abort()
                }
                return connection
            },
            done: { [unowned self] result in
                switch result {
                case .success(let listener): self.listener = listener
                case .failure(let error): end(.failed(.init(isConfiguration: error.isLasting, text: "\(error)")))
                }
            })
        tls = server
        serve(adminPages(), at: "127.0.0.1", own.adminPort, "admin port")
        if let metrics = configuration.metrics {
            serve(publicPages(), at: metrics.address, metrics.port, "metrics address")
        }
        for peer in configuration.topology.nodes where peer.id != configuration.node {
            let dial = Dial(
                peer, from: own.hasName ? nil : own.address, on: loop,
                seed: UInt64(configuration.node.rawValue) << 32 | UInt64(peer.id.rawValue),
                isConnected: { [unowned self] in engine.isConnected(to: peer.id) },
                make: { [unowned self] in
                    let connection = try SecureConnection(context: client, buffers: buffers, delegate: self)
                    connection.account = FairScheduler.Account.node.rawValue
                    return connection
                },
                failed: { [unowned self] reason, isNew in
                    engine.notReached(peer.id, why: reason)
                    guard isNew else { return }
                    log.write(.peerUnreachable, ["peer": "\(peer.id)", "error": "\(reason)"])
                })
            dials.append(dial)
            dial.connector.want()
        }
        let node = NIOLoopBound(self, eventLoop: loop)
        lookUps = loop.scheduleRepeatedTask(initialDelay: .zero, delay: .seconds(1)) { _ in node.value.findCallers() }
        log.write(
            .started,
            [
                "address": "\(own.address):\(own.port)", "admin": "127.0.0.1:\(own.adminPort)",
                "replica": "\(configuration.replica)", "data": "\(configuration.dataDirectory)",
            ])
    }

    /// - Parameter what: the name of the address, for the error.
    private func serve(_ pages: [String: () -> HTTPResponse], at address: String, _ port: UInt16, _ what: String) {
        AdminServer.bind(on: loop, address: address, port: Int(port), pages: pages) { [unowned self] result in
            switch result {
            case .success(let server): pageServers.append(server)
            case .failure(let error):
                end(.failed(.init(isConfiguration: error.isLasting, text: "\(what): \(error)")))
            }
        }
    }

    /// Closes all sockets and stops the timers.
    func close() {
        lookUps?.cancel()
        nextTick?.timer.cancel()
        listener?.close()
        for server in pageServers { server.close() }
        for dial in dials { dial.connector.unwant() }
        for connection in connections.values { connection.abort() }
    }
}
