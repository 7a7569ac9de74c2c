import NIOCore

/// One HTTP connection. It takes one request, and ends with the response.
final class ConsoleConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let service: ConsoleService
    private let timeout: TimeAmount
    private var context: ChannelHandlerContext?
    /// Closes the connection if the browser takes too long.
    private var timer: Scheduled<Void>?
    /// A command that is too long is refused only when all of it has arrived: then the browser listens.
    private var reader = HTTPReader(maximumBodyBytes: ConsoleGate.maximumBodyBytes)
    /// Whether no whole request has arrived yet.
    private(set) var isIdle = true

    init(_ service: ConsoleService, timeout: TimeAmount) {
        self.service = service
        self.timeout = timeout
    }

    // MARK: What the service calls

    /// Sends the response, and then closes. If events follow, the connection stays open.
    func send(_ response: ConsoleResponse) {
        guard let context else { return }
        context.write(wrapOutboundOut(response.head), promise: nil)
        guard let body = response.body else { return context.flush() }
        startTimer()
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { [self] _ in close() }
        context.writeAndFlush(wrapOutboundOut(body), promise: sent)
    }

    /// Sends one event. Closes instead if the browser has left too much of the earlier ones unread.
    func send(event: ByteBuffer) {
        guard let context, context.channel.isWritable else { return close() }
        context.writeAndFlush(wrapOutboundOut(event), promise: nil)
    }

    func close() { context?.close(promise: nil) }

    // MARK: What the channel calls

    func channelActive(context: ChannelHandlerContext) {
        self.context = context
        startTimer()
        service.opened(self)
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        timer?.cancel()
        service.closed(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard isIdle else { return }
        do throws(HTTPError) {
            guard let request = try reader.read(unwrapInboundIn(data)) else { return }
            guard let port = context.localAddress?.port else { return close() }
            isIdle = false
            timer?.cancel()
            service.respond(to: request, port: port, to: self)
        } catch {
            isIdle = false
            send(ConsoleResponse(ConsoleRefusal(.badRequest, error.rawValue)))
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { close() }

    private func startTimer() {
        timer?.cancel()
        timer = context?.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [self] in close() }
    }
}
