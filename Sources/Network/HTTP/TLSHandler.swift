import NIOCore
import SuanpanTLS
import SuanpanWire

/// Puts a `TLSSession` into a pipeline: it decrypts for the handlers behind it, and encrypts what they write.
/// `SecureConnection` cannot do that, because it is the end of its pipeline.
///
/// It has no time limit. The handlers behind it must close a connection that stays silent.
package final class TLSHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private static let plainTextReply = {
        let text = "this port takes only HTTPS with a client certificate: use https://\n"
        return "HTTP/1.1 400 Bad Request\r\nContent-Length: \(text.utf8.count)\r\nConnection: close\r\n\r\n\(text)"
    }()

    private let session: TLSSession
    private let isServer: Bool
    private let report: (Result<PeerIdentity, TLSError>) -> Void
    private var queue = PlaintextQueue()
    /// The promise of the writes in `queue`.
    private var promise: EventLoopPromise<Void>?

    /// - Parameters:
    ///   - host: what a server's certificate must name.
    ///   - report: gets the peer before any of its bytes pass, and the error if the session fails.
    package init(
        context: TLSContext, buffers: TLSBuffers, host: String? = nil,
        report: @escaping (Result<PeerIdentity, TLSError>) -> Void
    ) throws(TLSError) {
        session = try TLSSession(context: context, buffers: buffers, host: host)
        isServer = context.role == .server
        self.report = report
    }

    package func channelActive(context: ChannelHandlerContext) {
        if !isServer { receive(ByteBuffer(), context) }
        context.fireChannelActive()
    }

    package func handlerRemoved(context: ChannelHandlerContext) { promise.take()?.fail(ChannelError.ioOnClosedChannel) }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) { receive(unwrapInboundIn(data), context) }

    private func receive(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        var reply = ByteBuffer()
        var plaintext = ByteBuffer()
        var peer: PeerIdentity?
        let wasHandshaking = session.state == .handshaking
        let failure: TLSError? = bytes.withUnsafeReadableBytes { bytes in
            do throws(TLSError) {
                try session.receive(bytes, into: &reply) { event in
                    if case .established(let identity) = event { peer = identity }
                    if case .plaintext(let part) = event { plaintext.writeBytes(part) }
                }
                return nil
            } catch { return error }
        }
        if isServer, case .plainText = failure { reply.writeString(Self.plainTextReply) }
        if reply.readableBytes > 0 { context.writeAndFlush(wrapOutboundOut(reply), promise: nil) }
        if let failure {
            report(.failure(failure))
            // A full close with unread input would send a TCP reset, which may overtake the alert that says why.
            return context.close(mode: isServer && wasHandshaking ? .output : .all, promise: nil)
        }
        if let peer {
            report(.success(peer))
            flush(context: context)
        }
        if plaintext.readableBytes > 0, context.channel.isActive { context.fireChannelRead(wrapInboundOut(plaintext)) }
        if session.state == .inputEnded { close(context: context, mode: .all, promise: nil) }
    }

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        queue.append(.bytes(Array(buffer: unwrapOutboundIn(data))))
        self.promise.setOrCascade(to: promise)
    }

    package func flush(context: ChannelHandlerContext) {
        guard session.state != .handshaking, !queue.isEmpty || promise != nil else { return }
        var ciphertext = ByteBuffer()
        do {
            guard session.canSend else { throw ChannelError.outputClosed }
            while !queue.isEmpty { try session.encrypt(&queue, into: &ciphertext, limit: .max) }
            context.writeAndFlush(wrapOutboundOut(ciphertext), promise: promise.take())
        } catch {
            promise.take()?.fail(error)
            context.close(promise: nil)
        }
    }

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        var goodbye = ByteBuffer()
        session.finish(into: &goodbye)
        if goodbye.readableBytes > 0 { context.writeAndFlush(wrapOutboundOut(goodbye), promise: nil) }
        context.close(mode: mode, promise: promise)
    }
}
