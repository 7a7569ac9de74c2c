import NIOCore
import NIOHTTP1
import NIOPosix
import SuanpanHTTP
import Testing

/// The admin port and the console test the limits of time and connections, each with its own values.
struct HTTPTests {
    private static let routes = HTTPRoutes([
        "GET /": "page", "GET /items/*": "item", "DELETE /items/*": "delete", "POST /items/new": "new",
        "GET /silent": "silent", "GET /large": "large", "PUT /items/*/parts/*": "part",
    ])

    private static func respond(_ request: Result<HTTPRequest, HTTPError>, _ connection: HTTPConnection) {
        do throws(HTTPError) {
            let request = try request.get()
            switch try routes.match(request) {
            case ("silent", _): break
            case ("large", _): connection.send(HTTPResponse(String(repeating: "x", count: 9 << 20)))
            case (let route, let parameters):
                let text = parameters.joined(separator: ",") + (request.query("q") ?? "") + String(buffer: request.body)
                connection.send(HTTPResponse("\(route) \(text)"))
            }
        } catch {
            connection.send(HTTPResponse(error, text: "\(error)"))
        }
    }

    /// Runs `test` with the port of a server that takes heads of 1,024 bytes and bodies of 5.
    private func withServer<Value>(_ test: (UInt16) async throws -> Value) async throws -> Value {
        let listener = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .childChannelInitializer { channel in
                var limits = HTTPLimits()
                (limits.headBytes, limits.bodyBytes) = (1_024, 5)
                return channel.eventLoop.makeCompletedFuture { [limits] in
                    try HTTPServer(limits: limits, handler: Self.respond).accept(channel)
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        defer { listener.close(promise: nil) }
        return try await test(UInt16(try #require(listener.localAddress?.port)))
    }

    /// Sends the texts one after the other, ends its own side of the connection, and returns all that comes back.
    private func roundTrip(_ texts: String...) async throws -> String {
        try await withServer { port in
            let caller = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
                .connect(host: "127.0.0.1", port: Int(port)) { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                            wrappingChannelSynchronously: channel,
                            configuration: .init(isOutboundHalfClosureEnabled: true))
                    }
                }
            var response = ""
            // A server that has not read everything resets the connection after its response.
            try? await caller.executeThenClose { inbound, outbound in
                for text in texts { try await outbound.write(ByteBuffer(string: text)) }
                outbound.finish()
                for try await bytes in inbound { response += String(buffer: bytes) }
            }
            return response
        }
    }

    @Test(arguments: [
        ("GET /?x=1", "200", "page "), ("GET /items/%C3%BCbung", "200", "item übung"),
        ("GET /items/a%2Fb", "200", "item a/b"), ("DELETE /items/7", "200", "delete 7"),
        ("POST /items/new", "200", "new "), ("GET /items/new", "405", "only POST"),
        ("PUT /items/7", "405", "only DELETE, GET"), ("GET /items/", "404", "/silent"),
        ("GET /items/a/b", "404", "/silent"), ("GET //", "404", "/silent"),
        ("PUT /items/a+b/parts/%25", "200", "part a+b,%"), ("PUT /items//parts/b", "404", "/silent"),
        ("GET /items/%4", "400", "%25"), ("GET /items/%FF", "400", "%25"), ("GET /?q=%zz", "400", "%25"),
        ("GET /?a&&%71=1+2%2B=?", "200", "page 1 2+=?"), ("GET /?q=1&%71=1", "400", "only once"),
    ])
    func routes(line: String, status: String, end: String) async throws {
        let response = try await roundTrip("\(line) HTTP/1.1\r\n\r\n")
        #expect(response.hasPrefix("HTTP/1.1 \(status)") && response.hasSuffix(end))
    }

    @Test(arguments: [
        "\u{16}", "garbage\r\n\r\n", "GET /\r\n\r\n", "GET / HTTP/2.0\r\n\r\n", "GET / HTTP/1.1\r\nHost : a\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: \u{0}\r\n\r\n", "GET / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
        "GET / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
        "GET / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
    ])
    func whatIsNoRequest(text: String) async throws {
        #expect(try await roundTrip(text).hasPrefix("HTTP/1.1 400"))
    }

    @Test func aBodyArrivesInPortionsUpToItsLimit() async throws {
        let head = "POST /items/new HTTP/1.1\r\nEmpty:\r\nCookie: 余额\u{2028}\r\n"
        #expect(try await roundTrip(head, "Content-Length: 5\r\n\r\nhe", "llo").hasSuffix("new hello"))
        #expect(try await roundTrip(head, "Content-Length: 6\r\n\r\nhe", "llo!").hasPrefix("HTTP/1.1 413"))
        let chunks = "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n3\r\nabc\r\n0\r\n\r\n"
        #expect(try await roundTrip(head, chunks).hasPrefix("HTTP/1.1 413"))
    }

    /// The decoder itself does not count empty lines.
    @Test(arguments: [
        "GET / HTTP/1.1\r\nA: " + String(repeating: "x", count: 1_024), String(repeating: "\r\n", count: 512),
    ])
    func aHeadHasALimit(text: String) async throws {
        #expect(try await roundTrip(text).hasPrefix("HTTP/1.1 431"))
    }

    @Test func theClientHasLimits() async throws {
        try await withServer { port in
            let response = try await HTTPClient.get("/items/7", port: port, timeout: .seconds(300))
            #expect(response.status == .ok && response.text == "item 7")
            await #expect(throws: ChannelError.self) {
                try await HTTPClient.get("/silent", port: port, timeout: .milliseconds(50))
            }
            await #expect(throws: NIOHTTPObjectAggregatorError.self) {
                try await HTTPClient.get("/large", port: port, timeout: .seconds(300))
            }
        }
        // Another test can get the port that is free now. None gets port 1.
        await #expect(throws: (any Error).self) { try await HTTPClient.get("/", port: 1, timeout: .seconds(300)) }
    }
}
