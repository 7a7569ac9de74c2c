import NIOCore
import NIOHTTP1

/// Collects the one request of a connection within the server's limits, and passes it to the server's handler.
final class RequestReader: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    /// Stands before the decoder, and gives it bytes in small portions. So a caller cannot make the event loop decode
    /// an endless head, or thousands of requests after the first.
    final class Intake: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias InboundOut = ByteBuffer

        private let reader: RequestReader
        private var received = 0

        init(_ reader: RequestReader) { self.reader = reader }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            var bytes = unwrapInboundIn(data)
            while reader.isReceiving, bytes.readableBytes > 0,
                let portion = bytes.readSlice(length: min(512, bytes.readableBytes))
            {
                received += portion.readableBytes
                context.fireChannelRead(wrapInboundOut(portion))
                if reader.head == nil, received >= reader.server.limits.headBytes {
                    let text = "the headers of the request are too long; in a browser, delete this address's cookies"
                    reader.finish(.failure(HTTPError(.requestHeaderFieldsTooLarge, text)))
                }
            }
        }
    }

    let connection: HTTPConnection
    private(set) var isReceiving = true
    private let server: HTTPServer
    /// Closes the connection if the request takes too long.
    private var timer: Scheduled<Void>?
    private var head: HTTPRequestHead?
    /// `nil` if it is too long.
    private var body: ByteBuffer? = ByteBuffer()

    init(_ server: HTTPServer, _ connection: HTTPConnection) {
        self.server = server
        self.connection = connection
    }

    func channelActive(context: ChannelHandlerContext) {
        timer = context.eventLoop.scheduleTask(in: server.limits.timeout) { [connection] in connection.close() }
        server.opened(self)
        context.read()
    }

    func channelInactive(context: ChannelHandlerContext) {
        isReceiving = false
        timer?.cancel()
        server.closed(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard isReceiving else { return }
        let limit = server.limits.bodyBytes
        switch unwrapInboundIn(data) {
        case .head(let head):
            self.head = head
            if limit == 0 { finish(.success(HTTPRequest(head: head, body: ByteBuffer()))) }
        case .body(let part):
            if let kept = body?.readableBytes, kept + part.readableBytes > limit { body = nil }
            body?.writeImmutableBuffer(part)
        case .end:
            // A long body is refused only when all of it has arrived. A browser does not listen before.
            guard let head, let body else {
                return finish(.failure(HTTPError(.payloadTooLarge, "the body of a request has at most \(limit) bytes")))
            }
            finish(.success(HTTPRequest(head: head, body: body)))
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // The caller sends nothing more. It may still wait for the response to a whole request.
        if isReceiving, event as? ChannelEvent == .inputClosed { connection.close() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard error is HTTPParserError else { return connection.close() }
        finish(.failure(HTTPError(.badRequest, "this port takes HTTP requests: \(error)")))
    }

    private func finish(_ request: Result<HTTPRequest, HTTPError>) {
        guard isReceiving else { return }
        isReceiving = false
        timer?.cancel()
        server.handler(request, connection)
    }
}
