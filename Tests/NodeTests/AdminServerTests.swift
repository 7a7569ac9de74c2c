import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import SuanpanHTTP
import SuanpanService
import Testing

/// An admin server on a loop of its own.
private final class Server: Sendable {
    let port: Int
    /// The paths of all pages that were made.
    let made = Collector<String>()
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    init(timeout: TimeAmount = .minutes(10), pages: [String: @Sendable () -> HTTPResponse]) throws {
        let loop = group.next()
        let (made, ports) = (made, Collector<Int>())
        try loop.submit {
            var counted: [String: () -> HTTPResponse] = [:]
            for (path, page) in pages {
                counted["GET \(path)"] = {
                    made.add(path)
                    return page()
                }
            }
            AdminServer.bind(on: loop, address: "127.0.0.1", port: 0, timeout: timeout, pages: counted) {
                if case .success(let server) = $0 { ports.add(server.port) }
            }
        }.wait()
        port = try #require(ports.wait(for: 1).first)
    }

    deinit { try? group.syncShutdownGracefully() }

    /// Sends one request, and returns the whole response.
    func fetch(_ request: String) -> String {
        let caller = Caller(port)
        caller.send(request)
        return caller.receiveAll()
    }
}

/// A socket that is connected to a port of this machine. It waits ten seconds at most.
private final class Caller {
    private let file = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)

    init(_ port: Int) {
        var limit = timeval(tv_sec: 600, tv_usec: 0)
        setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        // Otherwise the kernel takes a whole page for a caller that reads slowly.
        var buffer: Int32 = 256 << 10
        setsockopt(file, SOL_SOCKET, SO_RCVBUF, &buffer, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port)).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        let result = withUnsafeBytes(of: &address) { raw in
            connect(file, raw.assumingMemoryBound(to: sockaddr.self).baseAddress!, socklen_t(raw.count))
        }
        #expect(result == 0)
    }

    deinit { close(file) }

    /// Returns false if the server has closed the connection.
    @discardableResult func send(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        return Glibc.send(file, bytes, bytes.count, Int32(MSG_NOSIGNAL)) > 0
    }

    /// Returns how many bytes have arrived: 0 at the end of the connection, and less after an error.
    func receive(into buffer: inout [UInt8]) -> Int { recv(file, &buffer, buffer.count, 0) }

    func receiveAll() -> String {
        var response: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while case let count = receive(into: &buffer), count > 0 { response += buffer[..<count] }
        return String(decoding: response, as: UTF8.self)
    }
}

/// Serialised: real ports.
@Suite(.serialized)
struct AdminServerTests {
    private static let request = "GET /healthz HTTP/1.1\r\nhost: a\r\n\r\n"
    private static let health: [String: @Sendable () -> HTTPResponse] = ["/healthz": { HTTPResponse("ok\n") }]
    /// A page of 16 MiB, which is more than the sockets hold.
    private static let large: [String: @Sendable () -> HTTPResponse] = [
        "/healthz": { HTTPResponse(String(repeating: String(repeating: "x", count: 1 << 10), count: 16 << 10)) }
    ]

    @Test func pagesAndRefusals() throws {
        let server = try Server(pages: [
            "/healthz": { HTTPResponse("recovering\n", status: .serviceUnavailable) },
            "/metrics": { HTTPResponse("syncs 1\n", type: "text/plain; version=0.0.4") },
        ])
        let metrics = server.fetch("GET /metrics?x=1 HTTP/1.1\r\nhost: a\r\n\r\n")
        #expect(metrics.hasPrefix("HTTP/1.1 200 OK\r\n") && metrics.contains("Connection: close"))
        #expect(metrics.hasSuffix("\r\n\r\nsyncs 1\n"))
        #expect(metrics.contains("Content-Type: text/plain; version=0.0.4"))
        let health = server.fetch(Self.request)
        #expect(health.hasPrefix("HTTP/1.1 503") && health.hasSuffix("\r\n\r\nrecovering\n"))
        #expect(server.fetch("GET / HTTP/1.0\r\n\r\n").hasPrefix("HTTP/1.1 404"))
        let post = server.fetch("POST /metrics HTTP/1.1\r\nhost: a\r\ncontent-length: 100000\r\n\r\nabc")
        #expect(post.hasPrefix("HTTP/1.1 405") && post.contains("Allow: GET"))
        #expect(server.fetch("garbage\r\n\r\n").hasPrefix("HTTP/1.1 400"))
        // The first bytes of TLS.
        #expect(server.fetch("\u{16}\u{3}\u{1}").hasPrefix("HTTP/1.1 400"))
    }

    @Test func aConnectionGetsOneResponse() throws {
        let server = try Server(pages: Self.health)
        let response = server.fetch(String(repeating: Self.request, count: 10_000))
        #expect(response.hasPrefix("HTTP/1.1 200") && response.hasSuffix("\r\n\r\nok\n"))
        #expect(server.made.all.count == 1)
    }

    @Test func silentCallersKeepNobodyOut() throws {
        let server = try Server(pages: Self.health)
        let silent = (0..<40).map { _ in Caller(server.port) }
        #expect(server.fetch(Self.request).hasSuffix("ok\n"))
        // The oldest has given way.
        #expect(silent[0].receiveAll().isEmpty)
    }

    @Test func aRequestMustArriveInTime() throws {
        let server = try Server(timeout: .milliseconds(200), pages: Self.health)
        let caller = Caller(server.port)
        caller.send("GET /healthz HTTP/1.1\r\nhost:")
        var buffer: [UInt8] = [0]
        #expect(caller.receive(into: &buffer) == 0)
    }

    @Test func aRequestIsReadOnlyToItsLimit() throws {
        let server = try Server(pages: Self.health)
        let response = server.fetch("GET /healthz HTTP/1.1\r\nhost: " + String(repeating: "a", count: 1 << 20))
        #expect(response.hasPrefix("HTTP/1.1 431") && server.made.all.isEmpty)
    }

    /// The event loop makes pages, and it has payments to decide.
    @Test func manyCallersShareOnePage() throws {
        let server = try Server(pages: Self.health)
        let responses = Collector<String>()
        let start = NIODeadline.now()
        let callers = (0..<32).map { _ in
            PosixThread.start(name: "caller") { for _ in 0..<4 { responses.add(server.fetch(Self.request)) } }
        }
        for caller in callers { caller.join() }
        #expect(responses.all.filter { $0.hasSuffix("ok\n") }.count == 128)
        let rounds = (NIODeadline.now() - start).nanoseconds / 100_000_000
        #expect(server.made.all.count <= rounds + 2)
    }

    @Test func aSlowReaderGetsItsWholeResponse() throws {
        let timeout = TimeAmount.seconds(2)
        let server = try Server(timeout: timeout, pages: Self.large)
        let caller = Caller(server.port)
        caller.send(Self.request)
        let start = NIODeadline.now()
        var buffer = [UInt8](repeating: 0, count: 256 << 10)
        var received = 0
        while case let count = caller.receive(into: &buffer), count > 0 {
            received += count
            usleep(50_000)
        }
        #expect(received > 16 << 20)
        #expect(NIODeadline.now() - start > timeout)
    }

    @Test func aCallerThatReadsNothingLosesItsConnection() throws {
        let server = try Server(timeout: .seconds(1), pages: Self.large)
        let caller = Caller(server.port)
        var isOpen = caller.send(Self.request)
        for _ in 0..<300_000 where isOpen {
            usleep(1_000)
            isOpen = caller.send("x")
        }
        #expect(!isOpen)
    }
}
