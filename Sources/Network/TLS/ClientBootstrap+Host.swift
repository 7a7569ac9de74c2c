import NIOCore
import NIOPosix

extension ClientBootstrap {
    /// Connects to a host. Call it on the event loop.
    ///
    /// A name is looked up for each connection, because a node may move to another address. The addresses of a name are
    /// tried one after the other. The peer is not authenticated before the TLS handshake.
    ///
    /// - Parameters:
    ///   - host: a name or an IP address.
    ///   - local: the IP address of this machine from which to connect; `nil` = any.
    ///   - done: called on the event loop. If the loop ends first, it may never be called.
    package func connect(
        toHost host: String, port: Int, from local: String? = nil, names: HostNames, on loop: any EventLoop,
        done: @escaping (Result<any Channel, SocketError>) -> Void
    ) {
        names.find(host, on: loop) { [self] answer in
            do {
                let own = try local.map { try SocketAddress(ipAddress: $0, port: 0) }
                if let own { _ = bind(to: own) }
                let all = try answer.get()
                // From an IPv4 address, nobody reaches an IPv6 address.
                let reachable = all.filter { $0.protocol == own?.protocol }
                let found = reachable.isEmpty ? all : reachable
                connect(toOneOf: found[...], port: port) { result in
                    let addresses = found.compactMap(\.ipAddress).sorted().joined(separator: ", ")
                    let target = addresses == host ? host : "\(host) (\(addresses))"
                    done(result.mapError { SocketError($0, address: target, port: port, local: local) })
                }
            } catch {
                done(.failure(SocketError(error, address: host, port: port, local: local)))
            }
        }
    }

    /// - Parameter first: why the first address was not reached. The system puts the best address first, so this error
    ///   says most if all of them fail.
    private func connect(
        toOneOf addresses: ArraySlice<SocketAddress>, port: Int, after first: (any Error)? = nil,
        done: @escaping (Result<any Channel, any Error>) -> Void
    ) {
        var address = addresses[addresses.startIndex]
        address.port = port
        connect(to: address).assumeIsolated().whenComplete { [self] result in
            guard case .failure(let error) = result else { return done(result) }
            let others = addresses.dropFirst()
            if others.isEmpty { return done(.failure(first ?? error)) }
            connect(toOneOf: others, port: port, after: first ?? error, done: done)
        }
    }
}
