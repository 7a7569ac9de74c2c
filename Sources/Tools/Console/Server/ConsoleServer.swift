import Glibc
import LocalCluster
import NIOCore
import NIOPosix
import Text

/// The limits and timeouts of the console's server.
package struct ConsoleLimits: Sendable {
    /// How long a whole request may take, and how long the browser may take to read its response.
    package var timeout = TimeAmount.seconds(10)
    package var connections = 64
    /// How many bytes of events a browser may leave unread.
    package var unsentBytes = 4 << 20
    package var pollInterval = TimeAmount.milliseconds(500)
    package var clearingInterval = TimeAmount.seconds(2)
    /// After this time, all shards have elected new leaders that can.
    package var elections = TimeAmount.seconds(3)

    package init() {}
}

/// The web page on which people watch a cluster and inject faults. docs/internals/decisions/0016-console.md lists the
/// requests.
///
/// ```
///  browser ──▶ ConsoleConnection ──▶ ConsoleService ──queries, commands──▶ ConsoleSource
///     ▲                                                                         │
///     └──events── ConsoleConnection ◀── ConsoleWatch ◀──────────polls───────────┘
/// ```
/// One event loop does everything except for the calls of the source. Those have threads of their own, because they may
/// take seconds.
package final class ConsoleServer {
    private let source: any ConsoleSource
    private let port: Int
    private let limits: ConsoleLimits
    private let gate: ConsoleGate
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let threads = ConsoleThreads()
    private var service: NIOLoopBound<ConsoleService>?
    private var listener: (any Channel)?

    /// - Parameters:
    ///   - port: with 0, the system chooses one.
    ///   - isReadOnly: whether the page only shows the cluster.
    package init(source: any ConsoleSource, port: Int, isReadOnly: Bool, limits: ConsoleLimits = ConsoleLimits()) {
        self.source = source
        self.port = port
        self.limits = limits
        let token = UInt128.random(in: 0...UInt128.max).zeroPadded(32, radix: 16)
        gate = ConsoleGate(token: token, isReadOnly: isReadOnly)
    }

    /// What the user opens. Browsers keep the part behind the `#` to themselves.
    package var address: String { "http://127.0.0.1:\(listener?.localAddress?.port ?? port)/#\(gate.token)" }

    /// Begins to listen, and to poll the cluster. Returns at once.
    package func start() throws(LaunchError) {
        threads.start()
        let loop = group.next()
        do {
            let service = try loop.submit { [source, gate, limits, threads] in
                NIOLoopBound(ConsoleService(source, gate, limits, loop: loop, threads: threads), eventLoop: loop)
            }.wait()
            self.service = service
            listener = try ServerBootstrap(group: loop)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture { try service.value.accept(channel) }
                }
                .bind(host: "127.0.0.1", port: port).wait()
        } catch {
            stop()
            guard (error as? IOError)?.errnoCode == EADDRINUSE else {
                throw .failed("cannot listen on port \(port) of 127.0.0.1: \(error)")
            }
            throw .failed(
                "port \(port) is in use: another process listens there. 'suanpan console --port 0' takes any free port")
        }
    }

    /// Closes all connections, and waits for commands in progress.
    package func stop() {
        if let service {
            try? service.eventLoop.submit { service.value.close() }.wait()
            self.service = nil
        }
        threads.stop()
        try? group.syncShutdownGracefully()
    }
}
