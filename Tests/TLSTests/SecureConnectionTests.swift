import NIOCore
import NIOEmbedded
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire
import Testing

/// Records the events of a connection, and replies as configured.
private final class Recorder: SecureConnectionDelegate {
    var events: [String] = []
    var received: [UInt8] = []
    var answered = 0
    var end: ConnectionEnd?
    var onEstablished: (SecureConnection) -> Void = { _ in }
    var onReceived: (SecureConnection) -> Void = { _ in }
    var onReadComplete: (SecureConnection) -> Void = { $0.flush() }
    var onInputEnded: (SecureConnection) -> Void = { _ in }
    /// How many pieces the connection may still handle.
    var budget = Int.max

    func mayReceive(_ connection: SecureConnection) -> Bool {
        guard budget > 0 else { return false }
        budget -= 1
        return true
    }
    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        events.append("established")
        onEstablished(connection)
    }
    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        received.append(contentsOf: bytes)
        onReceived(connection)
    }
    func connectionReadComplete(_ connection: SecureConnection) { onReadComplete(connection) }
    func connectionInputEnded(_ connection: SecureConnection) {
        events.append("inputEnded")
        onInputEnded(connection)
    }
    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        events.append("closed")
        end = reason
    }
}

/// One side: an embedded channel with a `SecureConnection`.
private final class Side {
    let recorder = Recorder()
    let connection: SecureConnection
    let channel: EmbeddedChannel

    init(_ context: TLSContext) throws {
        connection = try SecureConnection(context: context, buffers: TLSBuffers(), delegate: recorder)
        channel = EmbeddedChannel(handler: connection)
    }

    /// An open channel and its handlers keep each other alive.
    deinit { _ = try? channel.finish(acceptAlreadyClosed: true) }

    func activate() throws { try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait() }

    func deliver(to other: Side) throws -> Int {
        var moved = 0
        while let bytes = try channel.readOutbound(as: ByteBuffer.self) {
            moved += bytes.readableBytes
            if other.channel.isActive { try other.channel.writeInbound(bytes) }
        }
        return moved
    }
}

struct SecureConnectionTests {
    private func make() throws -> (client: Side, server: Side) {
        let authority = try makeAuthority()
        let client = try Side(context(.client, credentials(authority, [.participant(ParticipantID(1))])))
        let server = try Side(context(.server, credentials(authority, [.node(NodeID(1))])))
        return (client, server)
    }

    private func joined() throws -> (client: Side, server: Side) {
        let (client, server) = try make()
        try server.activate()
        try client.activate()
        try pump(client, server)
        return (client, server)
    }

    private func pump(_ a: Side, _ b: Side) throws {
        while try a.deliver(to: b) + b.deliver(to: a) > 0 {}
    }

    @Test func bytesSentBeforeAndDuringTheHandshakeArrive() throws {
        let (client, server) = try make()
        client.connection.send([.bytes([1, 2])])
        client.recorder.onEstablished = { $0.send([.bytes([3])]) }
        server.recorder.onReceived = { connection in
            connection.send([.bytes([9])])
            connection.flush()
        }
        try server.activate()
        try client.activate()
        try pump(client, server)
        #expect(server.recorder.received == [1, 2, 3])
        #expect(client.recorder.received == [9])
        #expect(client.recorder.events == ["established"] && server.recorder.events == ["established"])
        #expect(server.connection.peer?.roles(in: cluster) == [.participant(ParticipantID(1))])
    }

    @Test func everythingQueuedInOneIterationIsOneWrite() throws {
        let (client, server) = try joined()
        for index in 0..<100 { client.connection.send([.bytes([UInt8](repeating: UInt8(index), count: 100))]) }
        #expect(client.connection.queuedBytes == 10_000)
        client.connection.flush()
        #expect(client.connection.queuedBytes == 0)
        let first = try #require(try client.channel.readOutbound(as: ByteBuffer.self))
        // One record: header 5, content type 1, tag 16.
        #expect(first.readableBytes == 10_000 + 22)
        #expect(try client.channel.readOutbound(as: ByteBuffer.self) == nil)
        try server.channel.writeInbound(first)
        #expect(server.recorder.received.count == 10_000)
    }

    @Test func backpressureLeavesBytesInTheQueue() throws {
        let (client, server) = try joined()
        client.channel.isWritable = false
        let slab = Slab([UInt8](repeating: 8, count: 1 << 20))
        client.connection.send([.slab(slab)])
        client.connection.flush()
        #expect(client.connection.queuedBytes == 1 << 20)
        client.channel.isWritable = true
        client.channel.pipeline.fireChannelWritabilityChanged()
        #expect(client.connection.queuedBytes == 0)
        try pump(client, server)
        #expect(server.recorder.received.count == 1 << 20)
    }

    @Test func aPeerThatNeverReadsIsNotReadEither() throws {
        let (_, server) = try joined()
        server.connection.queueLimit = 1_000
        server.channel.isWritable = false
        server.connection.send([.bytes([UInt8](repeating: 1, count: 1_000))])
        #expect(server.connection.isReading)
        server.connection.send([.bytes([1])])
        #expect(!server.connection.isReading)
        server.channel.isWritable = true
        server.channel.pipeline.fireChannelWritabilityChanged()
        #expect(server.connection.queuedBytes == 0 && server.connection.isReading)
    }

    @Test("bytes wait until they are scheduled, in their order, and the end of the stream waits behind them")
    func waitsForItsTurn() throws {
        let (client, server) = try joined()
        server.recorder.budget = 0
        let sent = (0..<300_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
        client.connection.send([.slab(Slab(sent))])
        client.connection.close()
        try pump(client, server)
        #expect(server.recorder.received.isEmpty && server.connection.waitingBytes >= 300_000)
        #expect(!server.connection.isReading && server.recorder.events == ["established"])
        var pieces = 0
        while server.connection.waitingBytes > 0 {
            let before = server.recorder.received.count
            server.recorder.budget = 1
            server.connection.resume()
            pieces += 1
            #expect(server.recorder.received.count - before <= 80 << 10)
        }
        #expect(server.recorder.received == sent && pieces >= 4)
        #expect(server.recorder.events.last == "inputEnded" && server.connection.isReading)
    }

    /// Each key update makes new keys, and a client can send thousands of them in a few bytes.
    @Test func aPieceHasFewRecordsHoweverSmallTheyAre() throws {
        let (client, server) = try joined()
        var bytes = ByteBuffer()
        for index in 0..<2_000 {
            client.connection.send([.bytes([UInt8(truncatingIfNeeded: index)])])
            client.connection.flush()
            while var record = try client.channel.readOutbound(as: ByteBuffer.self) { bytes.writeBuffer(&record) }
        }
        server.recorder.budget = 10
        try server.channel.writeInbound(bytes)
        #expect(server.recorder.received.count == 80 && server.recorder.budget == 0)
        server.recorder.budget = .max
        server.connection.resume()
        #expect(server.recorder.received.count == 2_000)
    }

    @Test("every byte is answered, in order, whenever it is scheduled and the peer reads", arguments: UInt64(1)...40)
    func nothingIsForgotten(seed: UInt64) throws {
        let (client, server) = try joined()
        var random = SeededRandom(seed: seed)
        server.connection.queueLimit = 20_000
        server.recorder.onReceived = { [unowned server] connection in
            connection.send([.bytes(Array(server.recorder.received.suffix(from: server.recorder.answered)))])
            server.recorder.answered = server.recorder.received.count
        }
        var sent: [UInt8] = []
        func step() throws {
            server.recorder.budget = Int(random.below(3))
            if random.below(3) == 0 {
                server.channel.isWritable.toggle()
                server.channel.pipeline.fireChannelWritabilityChanged()
            }
            if random.below(2) == 0 { server.connection.resume() }
            server.connection.flush()
            try pump(client, server)
        }
        for _ in 0..<60 {
            let bytes = (0..<random.below(40_000)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            sent += bytes
            client.connection.send([.bytes(bytes)])
            client.connection.flush()
            try step()
        }
        // From now on the peer reads, and the connection is scheduled.
        server.recorder.budget = .max
        server.channel.isWritable = true
        server.channel.pipeline.fireChannelWritabilityChanged()
        server.connection.resume()
        server.connection.flush()
        try pump(client, server)
        #expect(server.recorder.received == sent && client.recorder.received == sent)
        #expect(server.connection.waitingBytes == 0 && server.connection.isReading)
    }

    @Test func whoDoesNotReadIsNotHandledFurther() throws {
        let (client, server) = try joined()
        server.connection.queueLimit = 100_000
        server.channel.isWritable = false
        server.recorder.onReceived = { $0.send([.bytes([UInt8](repeating: 1, count: 60_000))]) }
        client.connection.send([.slab(Slab([UInt8](repeating: 2, count: 1 << 20)))])
        client.connection.flush()
        try pump(client, server)
        let handled = server.recorder.received.count
        #expect(handled < 400_000 && server.connection.queuedBytes <= 180_000)
        server.recorder.onReceived = { _ in }
        server.channel.isWritable = true
        server.channel.pipeline.fireChannelWritabilityChanged()
        try pump(client, server)
        #expect(server.recorder.received.count == 1 << 20)
    }

    @Test func closeSendsWhatIsQueuedAndThenCloseNotify() throws {
        let (client, server) = try joined()
        server.recorder.onInputEnded = { connection in
            connection.send([.bytes([7])])
            connection.close()
        }
        client.connection.send([.bytes([1])])
        client.connection.close()
        client.connection.send([.bytes([2])])
        try pump(client, server)
        #expect(server.recorder.received == [1] && server.recorder.events.suffix(2) == ["inputEnded", "closed"])
        #expect(server.recorder.end == .goodbye && client.recorder.end == .goodbye)
        #expect(!server.channel.isActive && !client.channel.isActive)
    }

    /// A socket channel fails an assertion if it is closed between the two events that end its input.
    @Test func theChannelStaysOpenUntilItHasReportedTheEndOfItsInput() throws {
        let (client, server) = try joined()
        server.recorder.budget = 0
        client.connection.close()
        try pump(client, server)
        server.recorder.budget = .max
        server.recorder.onReadComplete = { $0.resume() }
        server.recorder.onInputEnded = { $0.close() }
        server.channel.pipeline.fireChannelReadComplete()
        #expect(server.channel.isActive)
        server.channel.pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        server.connection.resume()
        #expect(server.recorder.end == .goodbye)
    }

    @Test func aVanishedPeerIsNoCleanClose() throws {
        let (_, server) = try joined()
        try server.channel.close().wait()
        #expect(server.recorder.end == .tls(.truncated) && server.connection.isClosed)
    }

    @Test func theHandshakeHasALimitInTime() throws {
        let (_, server) = try make()
        try server.activate()
        server.channel.embeddedEventLoop.advanceTime(by: .milliseconds(4_999))
        #expect(server.recorder.end == nil)
        server.channel.embeddedEventLoop.advanceTime(by: .milliseconds(1))
        #expect(server.recorder.end == .tls(.handshakeTimeout) && !server.channel.isActive)
    }

    @Test func anUndisturbedConnectionHasNoTimeLimit() throws {
        let (client, server) = try joined()
        server.channel.embeddedEventLoop.advanceTime(by: .hours(1))
        client.connection.send([.bytes([1])])
        client.connection.flush()
        try pump(client, server)
        #expect(server.recorder.received == [1])
    }

    @Test func plainTextIsRefusedAndClosed() throws {
        let (_, server) = try make()
        try server.activate()
        try server.channel.writeInbound(ByteBuffer(string: "GET / HTTP/1.1\r\n\r\n"))
        guard case .tls(.plainText)? = server.recorder.end else { throw Unexpected(nil) }
        #expect(server.recorder.events == ["closed"] && !server.channel.isActive)
    }

    @Test func aRefusedClientLearnsWhy() throws {
        let (ours, theirs) = (try makeAuthority(), try makeAuthority("another"))
        let client = try Side(context(.client, credentials(theirs, [.operator("eve")], trusting: ours)))
        let server = try Side(context(.server, credentials(ours, [.node(NodeID(1))])))
        try server.activate()
        try client.activate()
        try pump(client, server)
        guard case .tls(.foreignAuthority)? = server.recorder.end else { throw Unexpected(nil) }
        #expect(client.recorder.end == .tls(.refusedByPeer(alert: 48)))
    }

    @Test func abortInTheMiddleOfDelivery() throws {
        let (client, server) = try joined()
        server.recorder.onReceived = { $0.abort() }
        client.connection.send([.slab(Slab([UInt8](repeating: 1, count: 600_000)))])
        client.connection.flush()
        try pump(client, server)
        #expect(server.recorder.end == .aborted && server.recorder.received.count <= TLSBuffers.plaintextBytes)
        #expect(server.recorder.events.last == "closed")
    }
}
