import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanHTTP
import SuanpanTLS

extension ByteBuffer {
    /// Each message follows its length in two bytes, big endian. So a malformed message leaves the next one readable.
    ///
    /// - Throws: if the length is above 2 KiB. A message with all fields is shorter.
    package mutating func readCardFrame() throws -> [UInt8]? {
        guard getInteger(at: readerIndex, as: UInt16.self) ?? 0 <= 2_048 else {
            throw CardMessage.FormatError(description: "the message is longer than 2 KiB")
        }
        return readLengthPrefixedSlice(as: UInt16.self).map { Array(buffer: $0) }
    }
}

private struct FrameDecoder: ByteToMessageDecoder {
    typealias InboundOut = [UInt8]

    func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws -> DecodingState {
        guard let frame = try buffer.readCardFrame() else { return .needMoreData }
        context.fireChannelRead(wrapInboundOut(frame))
        return .continue
    }
}

private final class FrameReader: ChannelInboundHandler {
    typealias InboundIn = [UInt8]

    private let receive: ([UInt8]) -> Void

    init(_ receive: @escaping ([UInt8]) -> Void) { self.receive = receive }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { receive(unwrapInboundIn(data)) }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}

extension Channel {
    /// Lets a new TCP channel carry ISO 8583 over mutual TLS. Call it on the event loop.
    ///
    /// - Parameter issuer: the name that the issuer's certificate must have; `nil` = this side is the issuer.
    func carryCardMessages(
        with credentials: TLSCredentials, issuer: String?, report: @escaping (Result<PeerIdentity, TLSError>) -> Void,
        receive: @escaping ([UInt8]) -> Void
    ) throws {
        let context = try TLSContext(role: issuer == nil ? .server : .client, credentials: credentials)
        try syncOptions?.setOption(.writeBufferWaterMark, value: .init(low: 4 << 20, high: 4 << 20))
        try pipeline.syncOperations.addHandlers(
            TLSHandler(context: context, buffers: TLSBuffers(), host: issuer, report: report),
            ByteToMessageHandler(FrameDecoder()), FrameReader(receive))
    }

    /// Closes the channel instead if the other side has stopped reading.
    func send(_ messages: [[UInt8]]) {
        guard isWritable else { return close(promise: nil) }
        var buffer = ByteBuffer()
        for bytes in messages {
            buffer.writeInteger(UInt16(bytes.count))
            buffer.writeBytes(bytes)
        }
        writeAndFlush(buffer, promise: nil)
    }
}

/// An IP address or a name, and a port.
package struct CardAddress: Sendable, CustomStringConvertible {
    package let host: String
    package let port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    package var description: String { "\(host):\(port)" }

    func listen(on loop: any EventLoop, accept: @escaping @Sendable (any Channel) throws -> Void) async throws
        -> any Channel
    {
        do {
            return try await ServerBootstrap(group: loop).serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { channel in loop.makeCompletedFuture { try accept(channel) } }
                .bind(host: host, port: port).get()
        } catch {
            throw SocketError(error, address: host, port: port, local: host)
        }
    }
}

extension SimulatedIssuer {
    /// Serves the link of this network, and nobody else, until the task is cancelled.
    ///
    /// - Parameter credentials: reads the files, for each connection.
    package static func serve(
        _ network: ParticipantID, of cluster: ClusterID, at address: CardAddress,
        credentials: @escaping @Sendable () throws -> TLSCredentials, ready: (CardAddress) -> Void
    ) async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let issuer = NIOLoopBoundBox.makeBoxSendingValue(SimulatedIssuer(), eventLoop: loop)
        let socket = try await address.listen(on: loop) { channel in
            let stranger = loop.scheduleTask(in: .seconds(10)) { channel.close(promise: nil) }
            try channel.carryCardMessages(with: credentials(), issuer: nil) { result in
                guard let peer = try? result.get() else { return }
                peer.authority(in: cluster).mayInstruct(network) ? stranger.cancel() : channel.close(promise: nil)
            } receive: { bytes in
                let response = try? issuer.value.respond(to: CardMessage(decoding: bytes))?.encoded()
                if let response { channel.send([response]) }
            }
        }
        defer { socket.close(promise: nil) }
        ready(CardAddress(host: address.host, port: socket.localAddress?.port ?? address.port))
        while true { try await Task.sleep(for: .seconds(3_600)) }
    }
}
