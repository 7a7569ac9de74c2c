import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanService
import SuanpanTLS

/// Keeps one outgoing connection to another node. If the connection fails or ends, the connector tries again. It backs
/// off exponentially. Use it only on the event loop.
///
///     idle ──want()──▶ connecting ──▶ connected ──ended()──▶ waiting ──▶ connecting …
///                          └── failed ──▶ waiting
package final class Connector {
    /// The pause after the first failure. The pause doubles with each further failure.
    private static let firstPause = TimeAmount.milliseconds(10)
    private static let longestPause = TimeAmount.milliseconds(500)
    /// A connection that lasted this long was a success. After it, the pauses start again from `firstPause`.
    private static let steady = TimeAmount.seconds(2)

    package enum State: Hashable, Sendable {
        case idle
        case connecting
        /// The socket is connected. The TLS handshake may not be complete yet.
        case connected
        case waiting
    }

    package private(set) var state = State.idle
    private var isWanted = false
    /// Failures since the last successful connection.
    private(set) var failures = 0

    private let loop: any EventLoop
    private let address: String
    private let port: Int
    private let localAddress: String?
    private let names: HostNames
    /// How long one attempt may take.
    var timeout = TimeAmount.seconds(1)
    private let isNeeded: () -> Bool
    private let make: () throws -> SecureConnection
    private let failed: (SocketError) -> Void
    private var random: SeededRandom
    private var connectedAt = NIODeadline.distantPast
    private var pause: Scheduled<Void>?

    /// - Parameters:
    ///   - address: an IP address or a name, which is looked up for each attempt.
    ///   - localAddress: the IP address from which this node connects; `nil` = any. On one machine every node has its
    ///     own, so that a firewall can isolate a single node.
    ///   - seed: for the jitter of the pauses.
    ///   - isNeeded: called after each pause. While it returns false, the connector only pauses again.
    ///   - make: makes the TLS connection for each attempt that reached the other node.
    ///   - failed: called after each attempt that reached nobody. The connector tries again by itself.
    package init(
        on loop: any EventLoop, address: String, port: Int, from localAddress: String?, seed: UInt64,
        names: HostNames = .system, isNeeded: @escaping () -> Bool = { true },
        make: @escaping () throws -> SecureConnection,
        failed: @escaping (SocketError) -> Void
    ) {
        self.loop = loop
        self.address = address
        self.port = port
        self.localAddress = localAddress
        self.names = names
        self.isNeeded = isNeeded
        self.make = make
        self.failed = failed
        random = SeededRandom(seed: seed)
    }

    /// Connects, and keeps the connection from now on. Further calls change nothing.
    package func want() {
        loop.preconditionInEventLoop()
        isWanted = true
        if state == .idle { connect() }
    }

    /// Connects once more while the current connection stays open. The owner closes that one when the new one works.
    package func renew() {
        loop.preconditionInEventLoop()
        if state == .connected { connect() }
    }

    /// Stops further attempts. The caller has to close an open connection.
    package func unwant() {
        isWanted = false
        pause?.cancel()
        if state == .waiting { state = .idle }
    }

    /// The owner calls this from `connectionClosed`, when the connection from `make` has closed.
    package func ended() {
        guard state == .connected else { return }
        if NIODeadline.now() - connectedAt >= Self.steady { failures = 0 } else { failures += 1 }
        retryLater()
    }

    private func connect() {
        state = .connecting
        ClientBootstrap(group: loop)
            .connectTimeout(timeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try channel.configure(timeout: socketTimeout) }
            }
            .connect(toHost: address, port: port, from: localAddress, names: names, on: loop) { [self] result in
                attemptEnded(result)
            }
    }

    private func attemptEnded(_ result: Result<any Channel, SocketError>) {
        switch result {
        case .success(let channel):
            guard isWanted else {
                state = .idle
                return channel.close(promise: nil)
            }
            do {
                // Made only now, so that failed attempts need no handler. It misses no bytes, because the client sends
                // first.
                let handler = try make()
                state = .connected
                connectedAt = .now()
                try channel.pipeline.syncOperations.addHandler(handler)
            } catch {
                channel.close(promise: nil)
                attemptEnded(.failure(SocketError(error, address: address, port: port, local: localAddress)))
            }
        case .failure(let error):
            failures += 1
            retryLater()
            failed(error)
        }
    }

    private func retryLater() {
        guard isWanted else {
            state = .idle
            return
        }
        wait(nextPause())
    }

    private func wait(_ span: TimeAmount) {
        state = .waiting
        pause = loop.assumeIsolated().scheduleTask(in: span) { [weak self] in
            guard let self, self.state == .waiting else { return }
            if self.isNeeded() { return self.connect() }
            self.failures = 0
            self.wait(Self.longestPause)
        }
    }

    /// A pause with jitter, at least half of the full one, so that nodes do not all connect again at the same time.
    private func nextPause() -> TimeAmount {
        let doublings = min(max(failures - 1, 0), 16)
        let full = min(Self.firstPause.nanoseconds << Int64(doublings), Self.longestPause.nanoseconds)
        return .nanoseconds(full / 2 + Int64(random.below(UInt64(full / 2 + 1))))
    }
}
