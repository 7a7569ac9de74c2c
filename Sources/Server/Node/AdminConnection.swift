import NIOCore

/// A request to the admin port.
struct AdminRequest: Hashable {
    let method: String
    /// Without the query.
    let path: String

    /// Returns `nil` if this is not an HTTP request.
    init?(_ bytes: [UInt8]) {
        let words = String(decoding: bytes.prefix { $0 != 13 }, as: UTF8.self).split(separator: " ")
        guard words.count == 3, words[2].hasPrefix("HTTP/1.") else { return nil }
        method = String(words[0])
        path = String(words[1].prefix { $0 != "?" })
    }
}

/// One HTTP connection. It takes one request, sends one response, and closes.
///
/// It reads only when the server allows it, and nothing after the request.
final class AdminConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum State {
        case receiving
        /// The request is `nil` if the caller has sent something else.
        case waiting(AdminRequest?)
        case answering
    }

    /// The connection ignores the rest of a longer request.
    private static let maximumRequestBytes = 16 << 10
    private static let emptyLine = Array("\r\n\r\n".utf8)

    private let server: AdminServer
    private var context: ChannelHandlerContext?
    private let opened = NIODeadline.now()
    private var state = State.receiving
    private var received: [UInt8] = []

    init(_ server: AdminServer) { self.server = server }

    // MARK: What the server calls

    /// Reads once, now or when bytes arrive. Closes if the request has not arrived within `timeout`.
    func read(timeout: TimeAmount) {
        guard case .receiving = state else { return }
        if NIODeadline.now() - opened > timeout { close() } else { context?.read() }
    }

    /// If a request waits, sends the response that `make` returns for it.
    func respond(_ make: (AdminRequest?) -> ByteBuffer) {
        guard case .waiting(let request) = state, let context else { return }
        state = .answering
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { [self] _ in close() }
        context.writeAndFlush(wrapOutboundOut(make(request)), promise: sent)
    }

    func close() { context?.close(promise: nil) }

    // MARK: What the channel calls

    func channelActive(context: ChannelHandlerContext) {
        self.context = context
        server.opened(self)
        context.read()
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        server.closed(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        for byte in unwrapInboundIn(data).readableBytesView {
            guard case .receiving = state else { return }
            received.append(byte)
            let isWhole = byte == 10 && received.suffix(4) == Self.emptyLine[...]
            // A TLS client sends no empty line. It gets a response at its first byte, which is not a letter.
            if isWhole || received.count == Self.maximumRequestBytes || received[0] < 32 {
                state = .waiting(AdminRequest(received))
                server.requestArrived()
            }
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // The caller sends nothing more. It may still wait for the response to a complete request.
        if case .receiving = state, event as? ChannelEvent == .inputClosed { close() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { close() }
}
