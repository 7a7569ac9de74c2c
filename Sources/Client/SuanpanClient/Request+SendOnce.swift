import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire

extension Request {
    /// Sends the request to one address, on a connection of its own. Unlike a client, this needs no topology, and also
    /// reaches a node on an empty disk.
    ///
    /// - Parameters:
    ///   - node: the node that must have this address; `nil` = any node of the cluster.
    ///   - timeout: for the handshake and the reply.
    /// - Throws: `misconfigured` if the address belongs to another cluster or node, or the request can never succeed;
    ///   `refused` if nobody replies, or the node cannot serve the request now.
    package func sendOnce(
        to host: String, port: Int, node: NodeID? = nil, of cluster: ClusterID, _ credentials: TLSCredentials,
        timeout: Duration = .seconds(2)
    ) async throws(ClientError) -> Reply {
        var writer = WireWriter()
        Hello(cluster: cluster, side: .client, name: "suanpan").encode(request: 0, into: &writer)
        encode(request: 1, into: &writer)
        let (frames, replyType, loop) = (writer.bytes, Reply.frameType, MultiThreadedEventLoopGroup.singleton.next())
        let body = try await withCheckedContinuation { (waiter: CheckedContinuation<SingleCall.Reply, Never>) in
            loop.execute {
                let call = SingleCall(frames, replyType, node: node, of: cluster, waiter)
                ClientBootstrap(group: loop).connectTimeout(.seconds(1))
                    .connect(toHost: host, port: port, names: .system, on: loop) { result in
                        do { try call.begin(on: result.get(), credentials, timeout) } catch { call.fail("\(error)") }
                    }
            }
        }.get()
        do {
            return try Reply.decode(body)
        } catch {
            throw .outcomeUnknown(.noReply("a reply that cannot be read: \(error)"))
        }
    }
}

private final class SingleCall: SecureConnectionDelegate {
    typealias Reply = Result<[UInt8], ClientError>

    private let frames: [UInt8]
    private let replyType: FrameType
    private let node: NodeID?
    private let cluster: ClusterID
    private var waiter: CheckedContinuation<Reply, Never>?
    private var decoder = FrameDecoder()

    init(
        _ frames: [UInt8], _ replyType: FrameType, node: NodeID?, of cluster: ClusterID,
        _ waiter: CheckedContinuation<Reply, Never>
    ) {
        self.frames = frames
        self.replyType = replyType
        self.node = node
        self.cluster = cluster
        self.waiter = waiter
    }

    func begin(on channel: any Channel, _ credentials: TLSCredentials, _ timeout: Duration) throws {
        // This also ends the wait for a node that accepts connections and says nothing.
        channel.eventLoop.scheduleTask(in: TimeAmount(timeout)) { channel.close(promise: nil) }
        try SecureConnection.setOptions(of: channel)
        let context = try TLSContext(role: .client, credentials: credentials)
        try channel.pipeline.syncOperations.addHandler(
            SecureConnection(context: context, buffers: TLSBuffers(), delegate: self))
    }

    private func end(_ reply: Reply) { waiter.take()?.resume(returning: reply) }
    func fail(_ why: String) { end(.failure(.refused(Refusal(.unavailable, message: why)))) }

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        // Every participant has a certificate from the same authority.
        guard let found = peer.authority(in: cluster).node else {
            return end(.failure(.misconfigured("\(connection.remoteAddress) is no node of cluster \(cluster)")))
        }
        if let node, found != node {
            return end(.failure(.misconfigured("\(connection.remoteAddress) is node \(found), not node \(node)")))
        }
        connection.send([.bytes(frames)])
        connection.flush()
    }

    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        _ = decoder.feed(bytes) { header, body in
            if header.type == replyType {
                end(.success(Array(body)))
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
