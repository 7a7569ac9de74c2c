import NIOCore
import NIOHTTP1

/// Collects the requests of a connection within the server's limits, one at a time, and passes each to the server's
/// handler. It looks at the next request only when the response has left.
final class RequestReader: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    enum Phase {
        /// A response has left, and no byte of the next request is there.
        case idle
        case receiving
        case responding
        /// No further request counts.
        case ending
    }

    let server: HTTPServer
    let channel: any Channel
    private(set) var phase = Phase.receiving
    var isReceiving: Bool { phase == .idle || phase == .receiving }
    var isIdle: Bool { isReceiving && head == nil && headBytes == 0 }
    weak var intake: RequestIntake?

    /// `nil` while the handler has the request.
    private var deadline: NIODeadline?
    private var timer: Scheduled<Void>?
    private var head: HTTPRequestHead?
    private var headBytes = 0
    private var body = ByteBuffer()
    /// How much of the body has come, kept or not.
    private var bodyBytes = 0
    private var isChunked = false
    /// Why the request is refused when its body has passed.
    private var refusal: HTTPError?
    private var bodyLimit = 0
    private var staysOpen = false
    /// What the decoder has found behind the request, in the same portion of bytes.
    private var early: [Result<HTTPServerRequestPart, HTTPError>] = []
    private var limits: HTTPLimits { server.limits }

    init(_ server: HTTPServer, _ channel: any Channel) {
        self.server = server
        self.channel = channel
    }

    func close() { channel.close(promise: nil) }

    func channelActive(context: ChannelHandlerContext) {
        deadline = .now() + limits.timeout
        checkDeadline()
        server.opened(self)
        context.read()
    }

    func channelInactive(context: ChannelHandlerContext) {
        phase = .ending
        timer.take()?.cancel()
        server.closed(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { take(.success(unwrapInboundIn(data))) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // The caller sends nothing more. It may still wait for the response to a complete request.
        if isReceiving, event as? ChannelEvent == .inputClosed { close() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard error is HTTPParserError, channel.isActive else { return close() }
        take(.failure(HTTPError(.badRequest, "this port takes HTTP requests: \(error)")))
    }

    // MARK: Requests

    /// Calls `decode`, which gives so many bytes to the decoder.
    func count(_ bytes: Int, decode: () -> Void) {
        begin()
        headBytes += bytes
        decode()
        guard head == nil, headBytes >= limits.headBytes else { return }
        let text = "the headers of the request are too long; in a browser, delete this address's cookies"
        refuseAndEnd(HTTPError(.requestHeaderFieldsTooLarge, text))
    }

    private func begin() {
        if phase == .idle {
            phase = .receiving
            deadline = .now() + limits.timeout
        }
    }

    private func take(_ part: Result<HTTPServerRequestPart, HTTPError>) {
        guard isReceiving else { return early.append(part) }
        begin()
        switch part {
        case .failure(let error): refuseAndEnd(error)
        case .success(.head(let head)): take(head)
        case .success(.body(let bytes)): take(bytes)
        case .success(.end):
            if let head { finish(refusal.map { .failure($0) } ?? .success(HTTPRequest(head: head, body: body))) }
        }
    }

    private func take(_ bytes: ByteBuffer) {
        bodyBytes += bytes.readableBytes
        do throws(HTTPError) {
            if let refusal { throw refusal }
            guard bodyBytes <= bodyLimit else {
                // Without keep-alive, the response ends the connection. A browser that still sends would lose it.
                if limits.keepAlive == nil { throw tooLarge }
                return refuseAndEnd(tooLarge)
            }
            if isChunked { try server.admitChunk?(bodyBytes) }
            body.writeImmutableBuffer(bytes)
            deadline = deadline.map { $0 + limits.time(for: bytes.readableBytes) }
        } catch {
            refuse(error, withBodyOf: bodyBytes)
        }
    }

    private func take(_ head: HTTPRequestHead) {
        self.head = head
        let length = head.bodyLength
        isChunked = length == nil
        bodyBytes = 0
        bodyLimit = limits.bodyBytes
        guard limits.keepAlive != nil else {
            if bodyLimit == 0 { finish(.success(HTTPRequest(head: head))) }
            return
        }
        // The decoder stops after a request for another protocol.
        staysOpen =
            head.version == .http1_1 && head.isKeepAlive && head.method != .CONNECT
            && !head.headers.contains(name: "Upgrade")
        let waits = head.version == .http1_1 && head.headers.first(name: "Expect")?.lowercased() == "100-continue"
        do throws(HTTPError) {
            if let admit = server.admit { bodyLimit = try admit(head) }
            if length ?? 0 > bodyLimit { throw tooLarge }
            guard waits else { return }
            let continueHead = HTTPResponseHead(version: .http1_1, status: .continue)
            channel.writeAndFlush(HTTPServerResponsePart.head(continueHead), promise: nil)
        } catch {
            if waits { refuseAndEnd(error) } else { refuse(error, withBodyOf: length ?? 0) }
        }
    }

    /// To skip a short body costs less than the caller's next handshake.
    ///
    /// - Parameter length: in bytes, as far as it is known.
    private func refuse(_ error: HTTPError, withBodyOf length: Int) {
        if length > limits.bodyBytes, limits.keepAlive != nil { refuseAndEnd(error) } else { refusal = error }
    }

    private var tooLarge: HTTPError {
        HTTPError(.payloadTooLarge, "the body of a request has at most \(bodyLimit) bytes")
    }

    /// For errors after which nobody knows where the next request begins.
    private func refuseAndEnd(_ error: HTTPError) {
        guard isReceiving else { return }
        staysOpen = false
        finish(.failure(error))
    }

    private func finish(_ request: Result<HTTPRequest, HTTPError>) {
        phase = .responding
        deadline = nil
        body = ByteBuffer()
        refusal = nil
        let reader = NIOLoopBound(self, eventLoop: channel.eventLoop)
        server.handler(request, HTTPConnection(channel: channel, headers: server.headers, reader: reader))
    }

    // MARK: Responses

    func send(_ response: HTTPResponse) {
        begin(response, ("Content-Length", "\(response.body.readableBytes)"))
        end(after: send(head?.method == .HEAD ? ByteBuffer() : response.body))
    }

    /// - Parameter framing: the header that says where the body ends.
    func begin(_ response: HTTPResponse, _ framing: (name: String, value: String)) {
        var headers = response.headers
        headers.reserveCapacity(8)
        headers.add(name: framing.name, value: framing.value)
        headers.add(contentsOf: server.headers)
        if server.isDraining { staysOpen = false }
        if !staysOpen { headers.add(name: "Connection", value: "close") }
        let head = HTTPResponseHead(version: .http1_1, status: response.status, headers: headers)
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
    }

    func send(_ part: ByteBuffer) -> EventLoopFuture<Void> {
        // Without keep-alive, the kernel limits the time.
        if limits.keepAlive != nil { deadline = .now() + limits.timeout + limits.time(for: part.readableBytes) }
        return channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(part)))
    }

    func sendPart(of response: HTTPResponse, endsInHead: Bool) {
        let length = response.body.readableBytes
        if endsInHead {
            intake?.send(ByteBuffer(string: "HTTP/1.1 \(response.status.code) \(response.status.reasonPhrase)\r\nCont"))
        } else {
            begin(response, ("Content-Length", "\(length)"))
            let half = ByteBuffer(bytes: response.bytes.prefix(length / 2))
            channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(half)), promise: nil)
        }
    }

    func abandon() {
        phase = .ending
        close()
    }

    func endChunks() { if phase == .responding { end(after: channel.writeAndFlush(HTTPServerResponsePart.end(nil))) } }

    private func end(after lastWrite: EventLoopFuture<Void>) {
        lastWrite.assumeIsolated().whenComplete { _ in
            guard self.limits.keepAlive != nil else { return self.close() }
            // Deferred, because pipelined requests that are all answered immediately would otherwise recurse.
            self.channel.eventLoop.assumeIsolated().execute { self.responseHasLeft() }
        }
    }

    private func responseHasLeft() {
        guard phase == .responding, let keepAlive = limits.keepAlive else { return }
        server.responded?()
        if staysOpen, !server.isDraining {
            phase = .idle
            deadline = .now() + keepAlive
            head = nil
            headBytes = 0
            let parts = early
            early = []
            parts.forEach(take)
        } else {
            // The caller may still send its body. A full close would reset the connection, and lose the response.
            phase = .ending
            deadline = .now() + limits.timeout
            channel.close(mode: .output, promise: nil)
        }
        intake?.resume()
    }

    /// One timer serves all deadlines, because NIO searches all timers of the event loop to cancel one. No deadline is
    /// set nearer than `timeout`, so the timer is never late.
    private func checkDeadline() {
        let now = NIODeadline.now()
        if let deadline, deadline <= now {
            guard phase == .receiving, head != nil, limits.keepAlive != nil else { return close() }
            refuseAndEnd(HTTPError(.badRequest, "the body of the request came too slowly; send it again"))
        }
        guard channel.isActive else { return }
        let next = min(deadline ?? .distantFuture, now + limits.timeout)
        timer = channel.eventLoop.assumeIsolated().scheduleTask(deadline: next) { self.checkDeadline() }
    }
}
