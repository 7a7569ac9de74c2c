import FoundationEssentials
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire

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

    /// How long an address is tried before the next one is tried beside it, as in Happy Eyeballs (RFC 8305).
    private static let headStart = Duration.milliseconds(150)

    private static func topology(
        from nodes: [(host: String, port: Int)], _ credentials: TLSCredentials, until end: ContinuousClock.Instant
    ) async throws(ClientError) -> ClusterTopology {
        guard !nodes.isEmpty else { throw .misconfigured("give the address of at least one node") }
        guard let cluster = credentials.cluster else { throw .misconfigured("the certificate names no cluster") }
        let (replies, sink) = AsyncStream.makeStream(of: (address: String, Result<ClusterReply, NodeError>).self)
        // A task group would wait for a silent node, because a request to one node cannot be cancelled.
        let callers = nodes.enumerated().map { place, node in
            Task {
                let endpoint = NodeEndpoint(host: node.host, port: node.port, of: cluster) { credentials }
                let address = "\(node.host):\(node.port)"
                var pause = headStart * place
                while (try? await Task.sleep(for: pause)) != nil {
                    do throws(NodeError) {
                        sink.yield((address, .success(try await endpoint.send(ClusterRequest(), within: .seconds(2)))))
                    } catch {
                        sink.yield((address, .failure(error)))
                    }
                    pause = headStart
                }
            }
        }
        defer { for caller in callers { caller.cancel() } }
        for await (address, reply) in replies {
            switch reply {
            case .success(let reply): return reply.topology
            case .failure(let error) where !error.isTransient: throw .misconfigured("\(address): \(error)")
            case .failure(let error) where .now >= end:
                throw .refused(Refusal(.unavailable, message: "no node replies: \(address): \(error)"))
            case .failure: continue
            }
        }
        throw .outcomeUnknown(.cancelled)
    }
}
