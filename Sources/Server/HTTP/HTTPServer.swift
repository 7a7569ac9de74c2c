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
    /// Of the request line and the headers. Browsers also send the cookies of other servers on the same machine.
    package var headBytes = 64 << 10
    /// With 0, the server ignores bodies, and does not wait for them.
    package var bodyBytes = 16 << 10
    /// How many bytes of events a caller may leave unread.
    package var unsentBytes = 4 << 20

    package init() {}
}

/// Serves HTTP/1.1 on the channels that its owner has accepted. A connection takes one request, and ends with the
/// response. The server belongs to one event loop, and never blocks it.
///
///     channel ──▶ Intake ──▶ NIO's decoder ──▶ RequestReader ──▶ handler
///        ▲                                                          │
///        └────── NIO's encoder ◀────── HTTPConnection ◀── at any time, from any thread
package final class HTTPServer {
    /// Gets each request, or the reason why some bytes are none. It must respond to both.
    package typealias Handler = (Result<HTTPRequest, HTTPError>, HTTPConnection) -> Void

    let limits: HTTPLimits
    let handler: Handler
    private let headers: HTTPHeaders
    /// The oldest comes first.
    private var readers: [RequestReader] = []

    /// The utilisation of the connection limit.
    package var fill: Double { Double(readers.count) / Double(limits.connections) }

    /// - Parameter headers: every response has them.
    package init(limits: HTTPLimits, headers: HTTPHeaders = [:], handler: @escaping Handler) {
        self.limits = limits
        self.handler = handler
        var headers = headers
        headers.add(contentsOf: [("Cache-Control", "no-store"), ("Connection", "close")])
        self.headers = headers
    }

    /// Takes a new TCP channel. Its bytes first pass the handlers that it has already.
    package func accept(_ channel: any Channel) throws {
        let options = channel.syncOptions
        try options?.setOption(.allowRemoteHalfClosure, value: true)
        // The kernel ends the connection if the caller takes no bytes for so many milliseconds (tcp(7)).
        let milliseconds = Int(limits.timeout.nanoseconds / 1_000_000)
        try options?.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: milliseconds)
        try options?.setOption(.writeBufferWaterMark, value: .init(low: limits.unsentBytes, high: limits.unsentBytes))
        // Otherwise the kernel keeps megabytes more for a caller that does not read.
        try options?.setOption(.socketOption(.so_sndbuf), value: limits.unsentBytes)
        var framing = HTTPResponseEncoder.Configuration()
        framing.automaticallySetFramingHeaders = false
        let reader = RequestReader(self, HTTPConnection(channel: channel, headers: headers))
        try channel.pipeline.syncOperations.addHandlers(
            RequestReader.Intake(reader), HTTPResponseEncoder(configuration: framing),
            ByteToMessageHandler(HTTPRequestDecoder()), reader)
    }

    /// For channels without `autoRead`: each connection that lacks a part of its request reads once more.
    package func read() { for reader in readers where reader.isReceiving { reader.connection.channel.read() } }

    /// Closes all connections.
    package func close() { for reader in readers { reader.connection.close() } }

    func opened(_ reader: RequestReader) {
        readers.append(reader)
        guard readers.count > limits.connections,
            let oldest = readers.firstIndex(where: { limits.evictsAny || $0.isReceiving })
        else { return }
        readers.remove(at: oldest).connection.close()
    }

    func closed(_ reader: RequestReader) { readers.removeAll { $0 === reader } }
}

/// The way back to the caller of one request. Any thread may use it.
package struct HTTPConnection: Sendable {
    let channel: any Channel
    let headers: HTTPHeaders

    package var isOpen: Bool { channel.isActive }

    /// Sends the response, and then closes.
    package func send(_ response: HTTPResponse) {
        var own = response.headers
        own.add(name: "Content-Length", value: "\(response.body.readableBytes)")
        writeHead(response.status, own)
        channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(response.body))).whenComplete { _ in close() }
    }

    /// Responds with server-sent events. They last as long as the connection.
    package func beginEvents() {
        // A browser that closes its side has left.
        _ = channel.setOption(.allowRemoteHalfClosure, value: false)
        writeHead(.ok, ["Content-Type": "text/event-stream; charset=utf-8"])
    }

    /// Sends one event. Closes instead if the caller has left too much of the earlier ones unread.
    ///
    /// - Parameter data: one line.
    package func send(event data: String) {
        guard channel.isWritable else { return close() }
        let event = ByteBuffer(string: "data: \(data)\n\n")
        channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(event)), promise: nil)
    }

    func close() { channel.close(promise: nil) }

    private func writeHead(_ status: HTTPResponseStatus, _ own: HTTPHeaders) {
        var head = HTTPResponseHead(version: .http1_1, status: status, headers: own)
        head.headers.add(contentsOf: headers)
        channel.writeAndFlush(HTTPServerResponsePart.head(head), promise: nil)
    }
}
