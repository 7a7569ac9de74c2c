import NIOCore

/// Stands before the decoder, and gives it bytes in small portions. So a caller cannot make the event loop decode an
/// endless head, or thousands of requests after the first.
final class RequestIntake: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = NIOAny

    /// The connection keeps reading while a request is open, because only then can it see that the caller has left. It
    /// stops when it holds this many bytes of later requests.
    private static let heldBytes = 16 << 10

    private let reader: RequestReader
    private var context: ChannelHandlerContext?
    private var held = ByteBuffer()
    private var wantsToRead = false

    init(_ reader: RequestReader) {
        self.reader = reader
        reader.intake = self
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        held.discardReadBytes()
        if held.readableBytes == 0 {
            held = unwrapInboundIn(data)
        } else {
            held.writeImmutableBuffer(unwrapInboundIn(data))
        }
        resume()
    }

    func read(context: ChannelHandlerContext) {
        wantsToRead = held.readableBytes >= Self.heldBytes
        if !wantsToRead { context.read() }
    }

    /// Sends bytes past the encoder.
    func send(_ bytes: ByteBuffer) { context?.writeAndFlush(NIOAny(bytes), promise: nil) }

    /// Passes on as much as the reader takes now.
    func resume() {
        guard let context else { return }
        while reader.isReceiving, held.readableBytes > 0,
            let portion = held.readSlice(length: min(512, held.readableBytes))
        {
            reader.count(portion.readableBytes) { context.fireChannelRead(wrapInboundOut(portion)) }
        }
        if held.readableBytes == 0 || reader.phase == .ending || reader.server.limits.keepAlive == nil {
            held = .init()
        }
        if wantsToRead { read(context: context) }
    }
}
