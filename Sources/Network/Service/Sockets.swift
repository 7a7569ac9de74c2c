import Glibc
import NIOCore
import NIOPosix
import SuanpanTLS

/// The kernel ends a connection if the other side does not respond for this long. This covers two cases. A machine that
/// lost its power cannot close its connections. And a client that never reads would keep its replies in memory for
/// ever.
package let socketTimeout = TimeAmount.seconds(30)

extension Channel {
    /// Sets the options of a new connection. Called on the event loop.
    package func configure(timeout: TimeAmount) throws {
        let options = try SecureConnection.setOptions(of: self)
        // How many milliseconds the other side may leave sent bytes unacknowledged, or refuse to receive more. The
        // limit also applies to keep-alive probes, where it replaces their maximum number (tcp(7)).
        let milliseconds = Int(timeout.nanoseconds / 1_000_000)
        try options.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: milliseconds)
        // Seconds without traffic before the first probe, and between two probes.
        try options.setOption(.socketOption(.so_keepalive), value: 1)
        try options.setOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: max(1, milliseconds / 2_000))
        try options.setOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: max(1, milliseconds / 6_000))
    }
}

/// Accepts connections on one address. All of them use the same event loop.
package final class Listener {
    /// The address to bind. `0.0.0.0` stands for all addresses of this machine, also those of IPv6 if it has that.
    package static func bound(_ address: String) -> String {
        guard address == "0.0.0.0" else { return address }
        let probe = socket(AF_INET6, Int32(SOCK_STREAM.rawValue), 0)
        guard probe >= 0 else { return address }
        Glibc.close(probe)
        return "::"
    }

    package let port: Int
    private let channel: any Channel

    private init(port: Int, channel: any Channel) {
        self.port = port
        self.channel = channel
    }

    /// Listens for TLS connections. `accept` makes the handler for each new one, and receives the caller's address.
    package static func bind(
        on loop: any EventLoop, address: String, port: Int, timeout: TimeAmount = socketTimeout,
        accept: @escaping (_ address: SocketAddress?) throws -> SecureConnection,
        done: @escaping (Result<Listener, SocketError>) -> Void
    ) {
        bind(
            on: loop, address: address, port: port, backlog: 1_024,
            prepare: { channel in
                try channel.configure(timeout: timeout)
                try channel.pipeline.syncOperations.addHandler(try accept(channel.remoteAddress))
            }, done: done)
    }

    /// Listens on `address` and `port`; with port 0 the system chooses a port. Call it on the event loop.
    ///
    /// - Parameters:
    ///   - backlog: how many new connections may wait until the node accepts them.
    ///   - acceptedAtOnce: if set, connections wait until somebody calls `accept`, which accepts at most this many.
    ///   - prepare: sets up each new connection.
    ///   - done: called on the event loop with the listener, or with the reason why the node cannot listen.
    static func bind(
        on loop: any EventLoop, address: String, port: Int, backlog: Int32, acceptedAtOnce: UInt? = nil,
        prepare: @escaping (any Channel) throws -> Void, done: @escaping (Result<Listener, SocketError>) -> Void
    ) {
        loop.preconditionInEventLoop()
        let prepare = NIOLoopBound(prepare, eventLoop: loop)
        ServerBootstrap(group: loop)
            .serverChannelOption(.backlog, value: backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.autoRead, value: acceptedAtOnce == nil)
            .serverChannelOption(.maxMessagesPerRead, value: acceptedAtOnce ?? 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try prepare.value(channel) }
            }
            .bind(host: bound(address), port: port)
            .assumeIsolated()
            .whenComplete { result in
                done(
                    result.map { Listener(port: $0.localAddress?.port ?? port, channel: $0) }
                        .mapError { SocketError($0, address: address, port: port, local: address) })
            }
    }

    /// Accepts the connections that wait, or the next one if none waits.
    func accept() { channel.read() }

    /// Accepts no more connections. Open connections stay open.
    package func close() { channel.close(promise: nil) }
}
