import ClearingModel
import FoundationEssentials
import NIOCore
import NIOPosix
import TLS
import Wire

extension SuanpanClient {
    /// Connects with the files that a participant gets. The first node that replies supplies the topology.
    ///
    /// If a node refuses the certificate later, the client reads the files again. So a renewal needs no restart.
    ///
    /// - Parameters:
    ///   - addresses: one or more nodes, each as `HOST:PORT`.
    ///   - authority: the path of the cluster's CA certificates, in PEM.
    ///   - certificate: the path of your certificate, in PEM.
    ///   - key: the path of its private key, in PEM.
    ///   - revocations: the path of the revocation lists, in PEM; `nil` = trust revoked nodes too.
    ///   - timeout: how long to try the addresses, and the client's ``timeout``.
    /// - Throws: ``ClientError/misconfigured(_:)`` if a file or an address cannot be used, or a node rejects the
    ///   certificate; ``ClientError/refused(_:)`` with `unavailable` if no node replies in time.
    public static func connect(
        to addresses: [String], authority: String, certificate: String, key: String, revocations: String? = nil,
        timeout: Duration = .seconds(10)
    ) async throws(ClientError) -> SuanpanClient {
        TLSContext.keepLibraryAtExit()
        let load = { @Sendable in
            try TLSCredentials(
                authorityPEM: read(authority), certificatePEM: read(certificate), keyPEM: read(key),
                revokedPEM: revocations.map(read))
        }
        let credentials: TLSCredentials
        do {
            credentials = try load()
            try credentials.check()
        } catch {
            throw error as? ClientError ?? .misconfigured("\(certificate): \(error)")
        }
        let topology = try await topology(from: addresses.map(endpoint), credentials, until: .now + timeout)
        return try SuanpanClient(
            topology: topology, identities: [ClientIdentity(credentials: credentials, renew: load)], timeout: timeout)
    }

    private static func read(_ path: String) throws(ClientError) -> [UInt8] {
        guard let data = FileManager.default.contents(atPath: path) else {
            throw .misconfigured("\(path) cannot be read")
        }
        return Array(data)
    }

    private static func endpoint(_ address: String) throws(ClientError) -> (host: String, port: Int) {
        guard let colon = address.lastIndex(of: ":"), let port = UInt16(address[colon...].dropFirst()) else {
            throw .misconfigured("'\(address)' is no address: give HOST:PORT")
        }
        return (address[..<colon].filter { $0 != "[" && $0 != "]" }, Int(port))
    }

    private static func topology(
        from nodes: [(host: String, port: Int)], _ credentials: TLSCredentials, until end: ContinuousClock.Instant
    ) async throws(ClientError) -> ClusterTopology {
        guard !nodes.isEmpty else { throw .misconfigured("give the address of at least one node") }
        let clusters = credentials.uris.compactMap { $0.split(separator: "/").dropFirst().first }
        guard let cluster = clusters.compactMap({ ClusterID(String($0)) }).first else {
            throw .misconfigured("the certificate names no cluster")
        }
        var failure = ""
        for attempt in 0... {
            let (host, port) = nodes[attempt % nodes.count]
            do {
                return try await TopologyRequest.send(to: host, port: port, of: cluster, credentials).get()
            } catch {
                guard error.isTransient else { throw error }
                if case .refused(let refusal) = error { failure = refusal.message }
            }
            guard .now < end else { break }
            guard (try? await Task.sleep(for: .milliseconds(100))) != nil else { throw .outcomeUnknown(.cancelled) }
        }
        throw .refused(Refusal(.unavailable, message: "no node replies: \(failure)"))
    }
}

/// One connection that only requests the topology. A `ClientCore` cannot, because it needs the topology first.
private final class TopologyRequest: SecureConnectionDelegate {
    typealias Reply = Result<ClusterTopology, ClientError>

    private let cluster: ClusterID
    private var waiter: CheckedContinuation<Reply, Never>?
    private var decoder = FrameDecoder()

    private init(_ cluster: ClusterID, _ waiter: CheckedContinuation<Reply, Never>) {
        self.cluster = cluster
        self.waiter = waiter
    }

    static func send(to host: String, port: Int, of cluster: ClusterID, _ credentials: TLSCredentials) async -> Reply {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        return await withCheckedContinuation { waiter in
            loop.execute {
                let request = TopologyRequest(cluster, waiter)
                ClientBootstrap(group: loop).connectTimeout(.seconds(1))
                    .connect(toHost: host, port: port, names: .system, on: loop) { result in
                        do { try request.begin(on: result.get(), credentials) } catch { request.fail("\(error)") }
                    }
            }
        }
    }

    private func begin(on channel: any Channel, _ credentials: TLSCredentials) throws {
        // This also ends the wait for a node that accepts connections and says nothing.
        channel.eventLoop.scheduleTask(in: .seconds(2)) { channel.close(promise: nil) }
        try SecureConnection.setOptions(of: channel)
        let context = try TLSContext(role: .client, credentials: credentials)
        try channel.pipeline.syncOperations.addHandler(
            SecureConnection(context: context, buffers: TLSBuffers(), delegate: self))
    }

    private func end(_ reply: Reply) { waiter.take()?.resume(returning: reply) }
    private func fail(_ why: String) { end(.failure(.refused(Refusal(.unavailable, message: why)))) }

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        // Every participant has a certificate from the same authority.
        guard peer.authority(in: cluster).node != nil else {
            return end(.failure(.misconfigured("\(connection.remoteAddress) is no node of cluster \(cluster)")))
        }
        var writer = WireWriter()
        Hello(cluster: cluster, side: .client, name: "suanpan").encode(request: 0, into: &writer)
        ClusterRequest().encode(request: 1, into: &writer)
        connection.send([.bytes(writer.bytes)])
        connection.flush()
    }

    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        _ = decoder.feed(bytes) { header, body in
            if header.type == .clusterReply, let reply = try? ClusterReply.decode(body) {
                end(.success(reply.topology))
            } else if header.type == .refusal, let refusal = try? Refusal.decode(body) {
                end(.failure(refusal.code.isTransient ? .refused(refusal) : .misconfigured(refusal.message)))
            }
        }
    }

    func connectionReadComplete(_ connection: SecureConnection) { if waiter == nil { connection.close() } }
    func connectionInputEnded(_ connection: SecureConnection) { connection.close() }

    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        let text = "\(connection.remoteAddress): \(reason)"
        if case .tls(let error) = reason, error != .truncated { end(.failure(.misconfigured(text))) }
        fail(text)
    }
}
