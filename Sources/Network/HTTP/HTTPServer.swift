import Glibc
import NIOCore
import NIOHTTP1

/// What a server allows its callers.
package struct HTTPLimits: Sendable {
    /// How long a whole request may take, and how long a caller may leave its response unread.
    package var timeout = TimeAmount.seconds(10)
    /// One more connection closes the oldest that has not sent its request yet. So idle callers keep nobody out.
    package var connections = 64
    /// Whether one more connection closes the oldest of all, even if its response is on the way.
    package var evictsAny = false
    /// The maximum size of the request line and the headers. Browsers also send the cookies of other servers on the
    /// same machine.
    package var headBytes = 64 << 10
    /// With 0, the server ignores bodies, and does not wait for them.
    package var bodyBytes = 16 << 10
    /// How many bytes of events a caller may leave unread.
    package var unsentBytes = 4 << 20
    /// How long a connection may wait for its next request, at least `timeout`. With `nil`, it takes only one request.
    package var keepAlive: TimeAmount?
    /// With keep-alive, a body or a response gets one second more than `timeout` for so many bytes.
    package var slowestBytesPerSecond = 32 << 10

    package init() {}

    func time(for bytes: Int) -> TimeAmount {
        keepAlive == nil ? .zero : .microseconds(Int64(bytes * 1_000_000 / slowestBytesPerSecond))
    }
}

/// Serves HTTP/1.1 on the channels that its owner has accepted. The server belongs to one event loop, and never
/// blocks it.
///
///     channel ──▶ RequestIntake ──▶ NIO's decoder ──▶ RequestReader ──▶ handler
///        ▲                                                                 │
///        └────── NIO's encoder ◀────── HTTPConnection ◀── at any time, from any thread
package final class HTTPServer {
    /// Gets each request, or the reason why some bytes are none. It must respond to both.
    package typealias Handler = (Result<HTTPRequest, HTTPError>, HTTPConnection) -> Void

    /// With keep-alive: gets the head of each request before its body is read, and returns the limit of the body.
    package var admit: ((HTTPRequestHead) throws(HTTPError) -> Int)?
    /// With keep-alive: gets the length that a body in chunks is about to reach, which its head has not told.
    package var admitChunk: ((_ length: Int) throws(HTTPError) -> Void)?
    /// With keep-alive: is called when a response has left, before the connection's next request is admitted.
    package var responded: (() -> Void)?

    let limits: HTTPLimits
    let handler: Handler
    let headers: HTTPHeaders
    private(set) var isDraining = false
    /// The oldest comes first.
    private var readers: [RequestReader] = []

    /// The utilisation of the connection limit.
    package var fill: Double { Double(readers.count) / Double(limits.connections) }

    /// - Parameter headers: every response has them.
    package init(limits: HTTPLimits, headers: HTTPHeaders = [:], handler: @escaping Handler) {
        self.limits = limits
        self.handler = handler
        var headers = headers
        headers.add(name: "Cache-Control", value: "no-store")
        self.headers = headers
    }

    /// Takes a new TCP channel. Its bytes first pass the handlers that it has already.
    package func accept(_ channel: any Channel) throws {
        let options = channel.syncOptions
        // With keep-alive, a caller that ends its side has left.
        try options?.setOption(.allowRemoteHalfClosure, value: limits.keepAlive == nil)
        // The kernel ends the connection if the caller takes no bytes for so many milliseconds (tcp(7)).
        let milliseconds = Int(limits.timeout.nanoseconds / 1_000_000)
        try options?.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: milliseconds)
        try options?.setOption(.writeBufferWaterMark, value: .init(low: limits.unsentBytes, high: limits.unsentBytes))
        // Otherwise the kernel keeps megabytes more for a caller that does not read.
        try options?.setOption(.socketOption(.so_sndbuf), value: limits.unsentBytes)
        var framing = HTTPResponseEncoder.Configuration()
        framing.automaticallySetFramingHeaders = false
        // This limit matters only for trailers: the reader refuses a long head earlier, with its own message.
        var decoding = NIOHTTPDecoderLimitConfiguration()
        decoding.maxHeaderListSize = 2 * limits.headBytes
        let reader = RequestReader(self, channel)
        try channel.pipeline.syncOperations.addHandlers(
            RequestIntake(reader), HTTPResponseEncoder(configuration: framing),
            ByteToMessageHandler(HTTPRequestDecoder(limitConfiguration: decoding)), reader)
    }

    /// For channels without `autoRead`: each connection that lacks a part of its request reads once more.
    package func read() { for reader in readers where reader.isReceiving { reader.channel.read() } }

    /// Closes all connections.
    package func close() { for reader in readers { reader.close() } }

    /// Closes the idle connections. Each other one closes after its response.
    package func drain() {
        isDraining = true
        for reader in readers where reader.isIdle { reader.close() }
    }

    func opened(_ reader: RequestReader) {
        readers.append(reader)
        guard readers.count > limits.connections,
            let oldest = readers.firstIndex(where: { limits.evictsAny || $0.isReceiving })
        else { return }
        readers.remove(at: oldest).close()
    }

    func closed(_ reader: RequestReader) { readers.removeAll { $0 === reader } }
}

/// The way back to the caller of one request. Any thread may use it.
package struct HTTPConnection: Sendable {
    let channel: any Channel
    let headers: HTTPHeaders
    let reader: NIOLoopBound<RequestReader>

    package var isOpen: Bool { channel.isActive }

    /// Sends the response. Without keep-alive, it then closes.
    package func send(_ response: HTTPResponse) {
        if channel.eventLoop.inEventLoop { return reader.value.send(response) }
        channel.eventLoop.execute { reader.value.send(response) }
    }

    /// Sends a response in chunks, and makes each part only when the one before has left. After an error it closes the
    /// connection without the last chunk, so that the caller cannot take the body for a complete one.
    ///
    /// - Precondition: the request is in HTTP/1.1. The caller calls `endStream` afterwards.
    package func stream(_ response: HTTPResponse) async {
        do {
            try await channel.eventLoop.submit { reader.value.begin(response, ("Transfer-Encoding", "chunked")) }.get()
            var next: ByteBuffer? = response.body
            while let part = next {
                try await channel.eventLoop.flatSubmit { reader.value.send(part) }.get()
                next = try await response.nextPart?()
            }
        } catch {
            channel.eventLoop.execute { reader.value.abandon() }
        }
    }

    /// Sends only the beginning of a response, as a broken network would. Only the connection's event loop may call
    /// it, and must close the connection afterwards.
    ///
    /// - Parameter endsInHead: otherwise the caller gets the head, and half of the body.
    package func sendPart(of response: HTTPResponse, endsInHead: Bool) {
        reader.value.sendPart(of: response, endsInHead: endsInHead)
    }

    /// Sends the last chunk, unless the stream has failed. Only the connection's event loop may call it.
    package func endStream() { reader.value.endChunks() }

    /// Responds with server-sent events. They last as long as the connection.
    package func beginEvents() {
        // A browser that closes its side has left.
        _ = channel.setOption(.allowRemoteHalfClosure, value: false)
        var head = HTTPResponseHead(version: .http1_1, status: .ok, headers: headers)
        head.headers.add(contentsOf: [("Content-Type", "text/event-stream; charset=utf-8"), ("Connection", "close")])
        channel.writeAndFlush(HTTPServerResponsePart.head(head), promise: nil)
    }

    /// Sends one event. Closes instead if the caller has left too much of the earlier ones unread.
    ///
    /// - Parameter data: one line.
    package func send(event data: String) {
        guard channel.isWritable else { return channel.close(promise: nil) }
        let event = ByteBuffer(string: "data: \(data)\n\n")
        channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(event)), promise: nil)
    }
}
