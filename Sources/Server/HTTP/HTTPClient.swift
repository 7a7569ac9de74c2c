import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix

/// Sends requests to servers on this machine. It waits for a limited time, and for a limited number of bytes.
package enum HTTPClient {
    private static let maximumBodyBytes = 8 << 20

    /// Gets a page from a port of 127.0.0.1.
    ///
    /// - Throws: if nobody listens there, or if no whole response arrives within `timeout`.
    package static func get(_ path: String, port: UInt16, timeout: Duration) async throws -> HTTPResponse {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let response = loop.makePromise(of: HTTPResponse.self)
        let timeout = TimeAmount(timeout)
        let timer = loop.scheduleTask(in: timeout) { response.fail(ChannelError.connectTimeout(timeout)) }
        response.futureResult.whenComplete { _ in timer.cancel() }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        (address.sin_addr.s_addr, address.sin_port) = (INADDR_LOOPBACK.bigEndian, port.bigEndian)
        let connected = ClientBootstrap(group: loop).connectTimeout(timeout).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(
                    HTTPRequestEncoder(), ByteToMessageHandler(HTTPResponseDecoder()),
                    NIOHTTPClientResponseAggregator(maxContentLength: maximumBodyBytes), ResponseReader(response))
            }
        }.connect(to: SocketAddress(address))
        connected.cascadeFailure(to: response)
        connected.whenSuccess { channel in
            response.futureResult.whenComplete { _ in channel.close(promise: nil) }
            let headers: HTTPHeaders = ["Host": "127.0.0.1:\(port)", "Connection": "close"]
            let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path, headers: headers)
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        }
        return try await response.futureResult.get()
    }
}

/// Completes a promise with whatever comes first: the response, an error, or the end of the connection.
private final class ResponseReader: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPClientResponseFull

    private let response: EventLoopPromise<HTTPResponse>

    init(_ response: EventLoopPromise<HTTPResponse>) { self.response = response }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let full = unwrapInboundIn(data)
        response.succeed(HTTPResponse(status: full.head.status, headers: full.head.headers, body: full.body ?? .init()))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { response.fail(error) }
    func channelInactive(context: ChannelHandlerContext) { response.fail(ChannelError.eof) }
}
