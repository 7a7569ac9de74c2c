import CSuanpanPlatform
import Dispatch
import Glibc
import Logging
import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanService
import SuanpanTLS
import SuanpanText

/// Why a node cannot start, or why it stopped without a signal.
package struct NodeFailure: Error, Sendable, CustomStringConvertible {
    /// True if somebody has to correct the data directory, certificates or addresses (exit code 78). All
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
    package static func run(_ configuration: NodeConfiguration, logLevel: Logger.Level, logFormat: LogFormat) throws {
        signal(SIGPIPE, SIG_IGN)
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
        let log = Self.log(of: configuration.node, logLevel, sink)
        defer { sink.stop() }
        func logged(_ failure: NodeFailure) -> NodeFailure {
            sink.flush()
            log.write(.fatal, ["reason": "\(failure)"])
            sink.flush()
            return failure
        }

        let watch = CertificateWatch(configuration.certificates)
        let cluster: ClusterID
        let credentials: TLSCredentials
        let used: TLSCredentials
        let fetched: [UInt8]
        let server: TLSContext
        let client: TLSContext
        let directory: DataDirectory
        do {
            (credentials, cluster) = try configuration.credentials()
            fetched = try configuration.fetchedRevocations()
            used = try credentials.revoking([fetched])
            server = try TLSContext(role: .server, credentials: used)
            client = try TLSContext(role: .client, credentials: used)
            directory = try DataDirectory(path: configuration.dataDirectory)
        } catch {
            throw logged(NodeFailure(error))
        }

        let passes = LoopPasses()
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: passes)
        let loop = group.next()
        let outcome = loop.makePromise(of: NodeEnd.self)
        let diskGate = configuration.faultsFile == nil ? nil : DiskGate()
        let contexts = NIOLoopBoundBox.makeBoxSendingValue(server, eventLoop: loop)
        let callers = NIOLoopBoundBox.makeBoxSendingValue(client, eventLoop: loop)
        let ports = try loop.submit {
            let ports = NodePorts(
                configuration, cluster: cluster, server: contexts.value, client: callers.value, credentials: used,
                fetched: fetched, loop: loop, log: log
            ) { outcome.succeed($0) }
            return NIOLoopBound(ports, eventLoop: loop)
        }.wait()
        // Work on the loop refers to the ports and their stage without retaining them, so they must outlive the loop.
        defer { withExtendedLifetime(ports) { try? group.syncShutdownGracefully() } }
        let disks = DiskThreads(directory: directory, gate: diskGate) { batch in
            loop.execute { ports.value.stage?.completed(batch) }
        }
        defer { disks.stop() }
        let reloadFiles: @Sendable () -> Void = {
            watch.willRead()
            loop.execute { ports.value.reload() }
        }
        let signals =
            Self.handle([SIGINT, SIGTERM]) { loop.execute { ports.value.drain() } }
            + Self.handle([SIGHUP], reloadFiles)
        defer { signals.forEach { $0.cancel() } }
        let timer = watch.start { loop.execute { ports.value.reload() } }
        defer { timer.cancel() }
        loop.execute {
            let starting = StartingNode(ports: ports.value, disks: disks, descriptors: descriptors) { replica, map in
                // Only now is it known that the directory is this node's own. After a reload, the lists are newer.
                if ports.value.certificateReloads.reloads == 0 {
                    keeper.async { configuration.keepRevocations(of: credentials, log) }
                }
                let node = ClearingNode(
                    replica, map, ports: ports.value, descriptors: descriptors, diskGate: diskGate, passes: passes)
                ports.value.stage = node
                node.start(disks: disks)
            }
            ports.value.stage = starting
            starting.start()
            ports.value.open()
        }
        let end = try outcome.futureResult.wait()
        try? loop.submit { ports.value.close() }.wait()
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
        return EventLog(logger: logger, recent: sink.recent)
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
}
