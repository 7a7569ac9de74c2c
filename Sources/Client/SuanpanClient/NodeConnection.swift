import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire

/// Why a request to one node has no reply.
package enum NodeError: Error, Hashable, Sendable, CustomStringConvertible {
    /// No connection was made, so nothing was sent.
    case unreachable(String)
    /// One side refuses the other's certificate, or the certificate cannot be read.
    case certificate(String)
    /// The connection ended after the request was sent.
    case lost(String)
    case timeout
    case refused(Refusal)

    /// Whether the same request may succeed later.
    package var isTransient: Bool {
        switch self {
        case .unreachable, .lost, .timeout: true
        case .refused(let refusal): refusal.code.isTransient
        case .certificate: false
        }
    }

    package var description: String {
        switch self {
        case .unreachable(let text), .certificate(let text), .lost(let text): text
        case .timeout: "no reply in time"
        case .refused(let refusal): refusal.message.isEmpty ? refusal.code.reason : refusal.message
        }
    }
}

/// A connection to one node. Unlike a client, it needs no map, and fails at once if the node is down. A shared one
/// stays open while it is used, so polling needs no handshakes. All connections belong to one event loop.
private final class NodeConnection: SecureConnectionDelegate {
    typealias Reply = Result<[UInt8], NodeError>

    private static let loop = MultiThreadedEventLoopGroup.singleton.next()
    private static let all = NIOLoopBoundBox.makeBoxSendingValue([String: NodeConnection](), eventLoop: loop)
    /// Requests wait at least until the connection is this old, because a handshake takes several round trips.
    private static let handshakeTime = TimeAmount.seconds(1)
    /// A connection ends when it has been idle for this long, or when its node has not replied for this long.
    private static let silence = TimeAmount.seconds(3)

    private let endpoint: NodeEndpoint
    private let opened = NIODeadline.now()
    /// When something arrived last, or when the first request after that was sent.
    private var silentSince = NIODeadline.now()
    private var isReplyDue = true
    private var link: SecureConnection?
    private var isOpen = true
    private var isEstablished = false
    private var unsent = WireWriter()
    private var decoder = FrameDecoder()
    private var waiters: [UInt64: (reply: CheckedContinuation<Reply, Never>, timer: Scheduled<Void>)] = [:]
    private var lastRequest: UInt64 = 0

    private init(_ endpoint: NodeEndpoint) {
        self.endpoint = endpoint
        Hello(cluster: endpoint.cluster, side: .client, name: "suanpan").encode(request: 0, into: &unsent)
    }

    static func send<Sent: Request>(_ request: Sent, to endpoint: NodeEndpoint, within time: Duration) async -> Reply {
        await withCheckedContinuation { reply in
            loop.execute {
                let known = endpoint.key.flatMap { all.value[$0] }
                let connection = known ?? NodeConnection(endpoint)
                if let key = endpoint.key { all.value[key] = connection }
                connection.send(request, within: TimeAmount(time), reply)
                if known == nil { connection.open() }
            }
        }
    }

    private func send(_ request: some Request, within time: TimeAmount, _ reply: CheckedContinuation<Reply, Never>) {
        if !isReplyDue {
            isReplyDue = true
            silentSince = .now()
        }
        lastRequest += 1
        let number = lastRequest
        let deadline = max(.now() + time, opened + Self.handshakeTime)
        let timer = Self.loop.assumeIsolated().scheduleTask(deadline: deadline) { [self] in
            finish(number, .failure(.timeout))
        }
        waiters[number] = (reply, timer)
        request.encode(request: number, into: &unsent)
        flush()
    }

    private func flush() {
        guard isEstablished, let link else { return }
        link.send([.bytes(unsent.bytes)])
        unsent = WireWriter()
        link.flush()
    }

    private func finish(_ number: UInt64, _ reply: Reply) {
        guard let waiter = waiters.removeValue(forKey: number) else { return }
        waiter.timer.cancel()
        waiter.reply.resume(returning: reply)
        if endpoint.key == nil { end(.lost("its only request has ended")) }
    }

    // MARK: - Beginning and end

    /// The certificate is read for each connection, because it may have been renewed.
    private func open() {
        let context: TLSContext
        do {
            TLSContext.keepLibraryAtExit()
            context = try TLSContext(role: .client, credentials: endpoint.credentials())
        } catch {
            return end(.certificate("\(error)"))
        }
        if endpoint.key != nil { watch() }
        ClientBootstrap(group: Self.loop).connectTimeout(Self.silence * 2)
            .connect(toHost: endpoint.host, port: endpoint.port, names: .system, on: Self.loop) { [self] result in
                do {
                    let channel = try result.get()
                    guard isOpen else { return channel.close(promise: nil) }
                    try SecureConnection.setOptions(of: channel)
                    let link = try SecureConnection(context: context, buffers: TLSBuffers(), delegate: self)
                    self.link = link
                    try channel.pipeline.syncOperations.addHandler(link)
                } catch {
                    try? result.get().close(promise: nil)
                    end(.unreachable("\(error)"))
                }
            }
    }

    private func watch() {
        Self.loop.assumeIsolated().scheduleTask(in: .seconds(1)) { [self] in
            if .now() - silentSince > Self.silence { end(.timeout) }
            if isOpen { watch() }
        }
    }

    private func end(_ error: NodeError) {
        guard isOpen else { return }
        isOpen = false
        if let key = endpoint.key { Self.all.value[key] = nil }
        for number in waiters.keys { finish(number, .failure(error)) }
        // Close the link later, because this call may come from inside its TLS session.
        Self.loop.assumeIsolated().execute { [self] in link.take()?.close() }
    }

    // MARK: - Events

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        // Every participant has a certificate from the same authority.
        guard let node = peer.authority(in: endpoint.cluster).node else {
            return end(.certificate("\(connection.remoteAddress) is no node of cluster \(endpoint.cluster)"))
        }
        if let expected = endpoint.node, expected != node {
            return end(.certificate("\(connection.remoteAddress) is node \(node), not node \(expected)"))
        }
        isEstablished = true
        flush()
    }

    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        isReplyDue = false
        silentSince = .now()
        let error = decoder.feed(bytes) { header, body in
            guard header.type == .refusal else { return finish(header.request, .success(Array(body))) }
            let refusal = NodeError.refused((try? Refusal.decode(body)) ?? Refusal(.malformed))
            if header.request == 0 { end(refusal) } else { finish(header.request, .failure(refusal)) }
        }
        if let error { end(.refused(Refusal(.malformed, message: "its reply cannot be read: \(error)"))) }
    }

    func connectionReadComplete(_ connection: SecureConnection) {}
    func connectionInputEnded(_ connection: SecureConnection) { end(.lost("it has closed the connection")) }

    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        // A node checks the certificate only after this side has finished its handshake.
        if case .tls(let error) = reason, error != .truncated { return end(.certificate("\(error)")) }
        end(isEstablished ? .lost("\(reason)") : .unreachable("\(reason)"))
    }
}

/// One node's address, and the certificate with which to call it. It also reaches a node on an empty disk.
package struct NodeEndpoint: Sendable {
    fileprivate let cluster: ClusterID
    fileprivate let host: String
    fileprivate let port: Int
    fileprivate let node: NodeID?
    fileprivate let credentials: @Sendable () throws -> TLSCredentials
    /// Requests with the same key share a connection.
    fileprivate let key: String?

    /// - Parameters:
    ///   - node: the node that must have this address; `nil` allows any node of the cluster.
    ///   - holder: names the certificate, so that its requests share one connection. Without it, each request has a
    ///     connection of its own, and waits for a silent node until its timeout.
    package init(
        host: String, port: Int, node: NodeID? = nil, of cluster: ClusterID, sharedBy holder: String? = nil,
        credentials: @escaping @Sendable () throws -> TLSCredentials
    ) {
        self.cluster = cluster
        self.host = host
        self.port = port
        self.node = node
        self.credentials = credentials
        key = holder.map { "\(cluster) \(node ?? .zero) \(host) \(port) \($0)" }
    }

    /// - Parameter retries: whether to send it again if the connection is lost. A shared connection may have led to the
    ///   node's previous process.
    package func send<Sent: Request>(
        _ request: Sent, within time: Duration, retries: Bool = false
    ) async throws(NodeError) -> Sent.Reply {
        var reply = await NodeConnection.send(request, to: self, within: time)
        if retries, case .failure(.lost) = reply { reply = await NodeConnection.send(request, to: self, within: time) }
        let body = try reply.get()
        guard let decoded = try? Sent.Reply.decode(body) else {
            throw .refused(Refusal(.malformed, message: "its reply cannot be read: is it of another version?"))
        }
        return decoded
    }
}
