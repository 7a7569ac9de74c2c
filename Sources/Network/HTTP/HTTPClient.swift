import NIOCore
import NIOHTTP1
import NIOPosix
import SuanpanTLS

/// Sends requests to one server. It waits for a limited time, and for a limited number of bytes.
///
/// Each request in flight has a connection of its own, which later requests use again.
package final class HTTPClient: Sendable {
    private struct State {
        var tls: (context: TLSContext, buffers: TLSBuffers)?
        var idle: [ResponseReader] = []
        var isClosed = false
    }

    private let host: String
    private let port: Int
    private let credentials: TLSCredentials?
    private let bodyBytes: Int
    private let loop = MultiThreadedEventLoopGroup.singleton.next()
    private let state: NIOLoopBoundBox<State?>

    /// - Parameter credentials: for HTTPS. Then the server needs a certificate of the same authority that names `host`.
    package init(host: String, port: Int, credentials: TLSCredentials? = nil, bodyBytes: Int = 8 << 20) {
        self.host = host
        self.port = port
        self.credentials = credentials
        self.bodyBytes = bodyBytes
        state = .makeEmptyBox(eventLoop: loop)
    }

    /// Gets a page from a port of 127.0.0.1.
    package static func get(_ path: String, port: UInt16, timeout: Duration) async throws -> HTTPResponse {
        let client = HTTPClient(host: "127.0.0.1", port: Int(port))
        defer { client.close() }
        return try await client.send(HTTPRequest(.GET, path), timeout: timeout)
    }

    /// Sends a request once.
    ///
    /// - Throws: if no complete response arrives within `timeout`. The server may have carried out the request.
    package func send(_ request: HTTPRequest, timeout: Duration) async throws -> HTTPResponse {
        let response = loop.makePromise(of: HTTPResponse.self)
        let timeout = TimeAmount(timeout)
        let timer = loop.scheduleTask(in: timeout) { response.fail(ChannelError.connectTimeout(timeout)) }
        response.futureResult.whenComplete { _ in timer.cancel() }
        loop.execute { [self] in
            do { try start(request, response, timeout) } catch { response.fail(error) }
        }
        return try await withTaskCancellationHandler {
            try await response.futureResult.get()
        } onCancel: {
            response.fail(CancellationError())
        }
    }

    /// Closes each connection as soon as it is idle.
    package func close() {
        loop.execute { [self] in
            for reader in state.value?.idle ?? [] { reader.channel.close(promise: nil) }
            state.value = State(isClosed: true)
        }
    }

    private func start(_ request: HTTPRequest, _ response: EventLoopPromise<HTTPResponse>, _ time: TimeAmount) throws {
        while let reader = state.value?.idle.popLast() {
            if reader.channel.isActive { return roundTrip(request, response, on: reader) }
        }
        if state.value == nil {
            state.value = State(tls: try credentials.map { (try TLSContext(role: .client, credentials: $0), .init()) })
        }
        guard state.value?.isClosed == false else { throw ChannelError.ioOnClosedChannel }
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(time).channelInitializer { [self] channel in
            loop.makeCompletedFuture { try prepare(channel) }
        }
        // A look-up would need a thread.
        let address = try? SocketAddress(ipAddress: host, port: port)
        let connected = address.map { bootstrap.connect(to: $0) } ?? bootstrap.connect(host: host, port: port)
        connected.flatMapThrowing { [self] channel in
            roundTrip(request, response, on: try channel.pipeline.syncOperations.handler(type: ResponseReader.self))
        }.cascadeFailure(to: response)
    }

    private func prepare(_ channel: any Channel) throws {
        let pipeline = channel.pipeline.syncOperations
        let reader = ResponseReader(channel)
        if let tls = state.value?.tls {
            let handler = try TLSHandler(context: tls.context, buffers: tls.buffers, host: host) { result in
                if case .failure(let error) = result { reader.response?.fail(error) }
            }
            try pipeline.addHandler(handler)
        }
        try pipeline.addHandlers(
            HTTPRequestEncoder(), ByteToMessageHandler(HTTPResponseDecoder()),
            NIOHTTPClientResponseAggregator(maxContentLength: bodyBytes), reader)
    }

    private func roundTrip(
        _ request: HTTPRequest, _ response: EventLoopPromise<HTTPResponse>, on reader: ResponseReader
    ) {
        var head = request.head
        head.headers.add(name: "Host", value: "\(host.contains(":") ? "[\(host)]" : host):\(port)")
        if head.method != .GET { head.headers.add(name: "Content-Length", value: "\(request.body.readableBytes)") }
        reader.response = response
        reader.channel.write(HTTPClientRequestPart.head(head), promise: nil)
        reader.channel.write(HTTPClientRequestPart.body(.byteBuffer(request.body)), promise: nil)
        reader.channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        response.futureResult.assumeIsolated().whenComplete { [self] result in
            // After a failure, a late response would be taken for the response to the next request.
            guard let headers = try? result.get().headers, !headers["Connection"].contains("close"),
                state.value?.isClosed == false
            else { return reader.channel.close(promise: nil) }
            state.value?.idle.append(reader)
        }
    }
}

/// Completes a promise with whatever comes first: the response, an error, or the end of the connection.
private final class ResponseReader: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPClientResponseFull

    let channel: any Channel
    var response: EventLoopPromise<HTTPResponse>?

    init(_ channel: any Channel) { self.channel = channel }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let full = unwrapInboundIn(data)
        response?.succeed(
            HTTPResponse(status: full.head.status, headers: full.head.headers, body: full.body ?? .init()))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { response?.fail(error) }
    func channelInactive(context: ChannelHandlerContext) { response?.fail(ChannelError.eof) }
}
