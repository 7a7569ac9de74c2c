import Glibc
import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanNode
import SuanpanService
import SuanpanTLS
import Testing

private let cluster = ClusterID(high: 1, low: 2)

/// Sends back what it gets; keeps what it saw where other threads can look.
private final class Echo: SecureConnectionDelegate {
    let events: Collector<String>
    let echoes: Bool
    var handshake: [UInt8] = []
    var reads = true
    var onClosed: () -> Void = {}

    init(_ events: Collector<String>, echoes: Bool) {
        self.events = events
        self.echoes = echoes
    }

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        events.add("established \(peer.roles(in: cluster)[0])")
        let from = connection.remoteAddress.prefix { $0 != ":" }
        if echoes { events.add("from \(from)") }
        // No queue is that short, so the connection stops reading.
        if !reads { connection.queueLimit = -2 }
        connection.send([.bytes(handshake)])
        connection.flush()
    }
    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        if echoes { connection.send([.bytes(Array(bytes))]) } else { events.add("received \(bytes.count)") }
    }
    func connectionReadComplete(_ connection: SecureConnection) { connection.flush() }
    func connectionInputEnded(_ connection: SecureConnection) { connection.close() }
    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        events.add("closed \(reason)")
        onClosed()
    }
}

/// Everything that lives on the loop of a test.
private final class World {
    let buffers = TLSBuffers()
    let loop: any EventLoop
    let server: TLSContext
    let client: TLSContext
    var listener: Listener?
    var connector: Connector?
    var accepted: [SecureConnection] = []

    init(loop: any EventLoop) throws {
        self.loop = loop
        let validity = CertificateValidity(
            notBefore: WallTime(milliseconds: 1_577_836_800_000), notAfter: WallTime(milliseconds: 5_364_662_400_000))
        let authority = try CertificateAuthority(name: "test", validity: validity)
        let node = try authority.issue([.node(NodeID(1))], cluster: cluster, validity: validity)
        let peer = try authority.issue([.node(NodeID(2))], cluster: cluster, validity: validity)
        server = try TLSContext(role: .server, credentials: TLSCredentials(authority: authority, issued: node))
        client = try TLSContext(role: .client, credentials: TLSCredentials(authority: authority, issued: peer))
    }

    func listen(
        _ address: String, _ port: Int, handshake: [UInt8] = [], timeout: TimeAmount = socketTimeout,
        _ events: Collector<String>
    ) {
        Listener.bind(
            on: loop, address: address, port: port, timeout: timeout,
            accept: { [self] _ in
                let echo = Echo(events, echoes: true)
                echo.handshake = handshake
                let made = try SecureConnection(context: server, buffers: buffers, delegate: echo)
                accepted.append(made)
                return made
            },
            done: { [self] result in
                switch result {
                case .success(let listener):
                    self.listener = listener
                    events.add("listening \(listener.port)")
                case .failure(let error): events.add("no listener: \(error)")
                }
            })
    }

    func connect(
        _ address: String, _ port: Int, from local: String, handshake: [UInt8] = [], reads: Bool = true,
        _ events: Collector<String>
    ) {
        connector = Connector(
            on: loop, address: address, port: port, from: local, seed: 1,
            make: { [self] in
                let echo = Echo(events, echoes: false)
                echo.handshake = handshake
                echo.reads = reads
                echo.onClosed = { [weak self] in self?.connector?.ended() }
                return try SecureConnection(context: client, buffers: buffers, delegate: echo)
            },
            failed: { events.add("failed \($0)") })
        connector?.want()
    }
}

/// Serialised: real ports.
@Suite(.serialized)
struct SocketTests {
    private func onLoop(_ body: (NIOLoopBound<World>, any EventLoop) throws -> Void) throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer { try? group.syncShutdownGracefully() }
        let loop = group.next()
        let world = try loop.submit { NIOLoopBound(try World(loop: loop), eventLoop: loop) }.wait()
        try body(world, loop)
    }

    /// A file of the kernel, which has no size and comes page by page.
    private func kernelTable(_ path: String) -> String {
        let file = open(path, O_RDONLY)
        defer { close(file) }
        var bytes: [UInt8] = []
        var page = [UInt8](repeating: 0, count: 65_536)
        while case let count = read(file, &page, page.count), count > 0 { bytes += page[..<count] }
        return String(decoding: bytes, as: UTF8.self)
    }

    private func port(_ events: Collector<String>) throws -> Int {
        let line = try #require(events.wait(for: 1).first { $0.hasPrefix("listening ") })
        return try #require(Int(line.dropFirst("listening ".count)))
    }

    @Test func bytesGoThereAndBackFromTheGivenAddress() throws {
        try onLoop { world, loop in
            let (atServer, atClient) = (Collector<String>(), Collector<String>())
            try loop.submit { world.value.listen("127.77.1.1", 0, atServer) }.wait()
            let port = try port(atServer)
            let handshake = [UInt8](repeating: 7, count: 3_000_000)
            try loop.submit {
                world.value.connect("127.77.1.1", port, from: "127.77.2.5", handshake: handshake, atClient)
            }.wait()
            func received(_ events: [String]) -> Int {
                events.compactMap { Int($0.dropFirst("received ".count)) }.reduce(0, +)
            }
            let events = atClient.wait { received($0) >= 3_000_000 }
            #expect(events.first == "established node/1")
            #expect(received(events) == 3_000_000)
            #expect(atServer.all.contains("established node/2") && atServer.all.contains("from 127.77.2.5"))
        }
    }

    @Test func aLostConnectionComesBackAndUnwantedOnesDoNot() throws {
        try onLoop { world, loop in
            let (atServer, atClient) = (Collector<String>(), Collector<String>())
            try loop.submit { world.value.listen("127.77.1.1", 0, atServer) }.wait()
            let port = try port(atServer)
            try loop.submit {
                world.value.connect("127.77.1.1", port, from: "127.77.1.2", handshake: [], atClient)
            }.wait()
            _ = atServer.wait { $0.filter { $0.hasPrefix("established") }.count == 1 }
            try loop.submit { world.value.accepted[0].abort(reset: true) }.wait()
            let events = atClient.wait { $0.filter { $0.hasPrefix("established") }.count == 2 }
            #expect(events.filter { $0.hasPrefix("closed") }.count == 1)
            #expect(events.contains { $0.hasPrefix("closed") && $0.contains("close_notify") })
            _ = atServer.wait { $0.filter { $0.hasPrefix("established") }.count == 2 }
            try loop.submit {
                world.value.connector?.unwant()
                world.value.accepted[1].close()
            }.wait()
            _ = atClient.wait { $0.filter { $0.hasPrefix("closed") }.count == 2 }
            // Both sent `close_notify`; neither stream was truncated.
            #expect(atClient.all.last == "closed closed")
            #expect(atServer.wait { $0.last == "closed closed" }.last == "closed closed")
            #expect(try loop.submit { world.value.connector?.state }.wait() == .idle)
        }
    }

    @Test func aNewConnectionIsThereBeforeTheOldOneEnds() throws {
        try onLoop { world, loop in
            let (atServer, atClient) = (Collector<String>(), Collector<String>())
            try loop.submit { world.value.listen("127.77.1.1", 0, atServer) }.wait()
            let port = try port(atServer)
            try loop.submit { world.value.connect("127.77.1.1", port, from: "127.77.1.2", atClient) }.wait()
            _ = atServer.wait { $0.contains { $0.hasPrefix("established") } }
            try loop.submit { world.value.connector?.renew() }.wait()
            let events = atServer.wait { $0.filter { $0.hasPrefix("established") }.count == 2 }
            #expect(!events.contains { $0.hasPrefix("closed") } && !atClient.all.contains { $0.hasPrefix("closed") })
            try loop.submit { world.value.connector?.unwant() }.wait()
        }
    }

    @Test func aPeerThatTakesNothingLosesItsConnection() throws {
        try onLoop { world, loop in
            let (atServer, atClient) = (Collector<String>(), Collector<String>())
            let handshake = [UInt8](repeating: 7, count: 64 << 20)
            try loop.submit {
                world.value.listen("127.77.1.1", 0, handshake: handshake, timeout: .seconds(1), atServer)
            }.wait()
            let port = try port(atServer)
            try loop.submit {
                world.value.connect("127.77.1.1", port, from: "127.77.1.2", reads: false, atClient)
            }.wait()
            let events = atServer.wait { $0.contains { $0.hasPrefix("closed") } }
            #expect(events.last == "closed \(ConnectionEnd.silence)")
            try loop.submit { world.value.connector?.unwant() }.wait()
        }
    }

    @Test func aQuietPeerIsProbed() throws {
        try onLoop { world, loop in
            let (atServer, atClient) = (Collector<String>(), Collector<String>())
            try loop.submit { world.value.listen("127.77.1.1", 0, atServer) }.wait()
            let port = try port(atServer)
            try loop.submit { world.value.connect("127.77.1.1", port, from: "127.77.1.2", atClient) }.wait()
            _ = atServer.wait { $0.contains { $0.hasPrefix("established") } }
            // Timer 2 of an established connection is its next probe, in hundredths of a second (proc_net_tcp.rst).
            let local = "01014D7F:" + String(port, radix: 16, uppercase: true)
            var timer: [Substring] = []
            for _ in 0..<30_000 where timer.first != "02" {
                usleep(10_000)
                let rows = kernelTable("/proc/net/tcp").split(separator: "\n").map { $0.split(separator: " ") }
                timer = rows.first { $0[1] == local && $0[3] == "01" }?[5].split(separator: ":") ?? []
            }
            #expect(timer.first == "02")
            #expect(try #require(timer.last.flatMap { Int($0, radix: 16) }) <= 1_500)
        }
    }

    @Test func attemptsGoOnUntilSomebodyListens() throws {
        try onLoop { world, loop in
            let (atServer, atClient) = (Collector<String>(), Collector<String>())
            // A port that was free a moment ago.
            try loop.submit { world.value.listen("127.77.1.9", 0, atServer) }.wait()
            let port = try port(atServer)
            try loop.submit { world.value.listener?.close() }.wait()
            try loop.submit {
                world.value.connect("127.77.1.9", port, from: "127.77.1.2", handshake: [], atClient)
            }.wait()
            let failures = atClient.wait(for: 3)
            let expected = "failed 127.77.1.9:\(port) refuses connections: no process listens there"
            #expect(failures.allSatisfy { $0 == expected }, "\(failures)")
            try loop.submit { world.value.listen("127.77.1.9", port, atServer) }.wait()
            let events = atClient.wait { $0.contains { $0.hasPrefix("established") } }
            #expect(events.last == "established node/1")
        }
    }

    @Test func theOldestStrangerMakesRoom() throws {
        try onLoop { world, loop in
            try loop.submit { () throws -> Void in
                var places = ConnectionLimits(descriptors: 0, nodes: 2)
                let count = places.handshakes
                var callers: [SecureConnection] = []
                /// Returns the number of the caller that has to go; the first one has the number 0.
                func call(_ account: UInt64, isFromNode: Bool = false) throws -> Int? {
                    let echo = Echo(Collector(), echoes: true)
                    let caller = try SecureConnection(
                        context: world.value.server, buffers: world.value.buffers, delegate: echo)
                    caller.account = account
                    callers.append(caller)
                    let closed = places.begin(caller, isFromNode: isFromNode)
                    if let closed { _ = places.end(closed) }
                    return callers.firstIndex { $0 === closed }
                }
                #expect(try call(1_000, isFromNode: true) == nil)
                for stranger in 1..<count { #expect(try call(UInt64(stranger)) == nil) }
                // Each stranger has one handshake, so the oldest one has to go.
                #expect(try call(1_000) == 1)
                #expect(try call(1_000) == 2)
                // Now one of them has two handshakes, and the same account as the node.
                #expect(try call(1_001) == count)
            }.wait()
        }
    }

    @Test func aPortInUseSaysSo() throws {
        try onLoop { world, loop in
            let (first, second) = (Collector<String>(), Collector<String>())
            try loop.submit { world.value.listen("127.77.1.1", 0, first) }.wait()
            let port = try port(first)
            try loop.submit { world.value.listen("127.77.1.1", port, second) }.wait()
            let event = try #require(second.wait(for: 1).first)
            #expect(event.contains("port \(port) of 127.77.1.1 is in use"))
            let third = Collector<String>()
            try loop.submit { world.value.listen("192.0.2.1", 7_400, third) }.wait()
            #expect(third.wait(for: 1).first?.contains("no address 192.0.2.1") == true)
        }
    }
}

struct MailboxTests {
    @Test func batchesArriveInOrderAndOnce() {
        let mailbox = Mailbox<Int>()
        let received = Collector<Int>()
        let thread = PosixThread.start(name: "receiver") {
            while let batch = mailbox.take() { for value in batch { received.add(value) } }
        }
        for start in stride(from: 0, to: 10_000, by: 10) { mailbox.post(Array(start..<start + 10)) }
        mailbox.close()
        mailbox.post([-1])
        thread.join()
        #expect(received.all == Array(0..<10_000))
    }

    @Test func aLimitRefusesAndATimeoutReturns() {
        let mailbox = Mailbox<Int>()
        #expect(mailbox.post(1, limit: 2) && mailbox.post(2, limit: 2) && !mailbox.post(3, limit: 2))
        #expect(mailbox.take() == [1, 2])
        #expect(mailbox.take(milliseconds: 1) == [])
        mailbox.close()
        #expect(mailbox.take() == nil)
    }
}
