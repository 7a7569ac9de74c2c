import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import SuanpanClearingModel
import SuanpanHTTP
import SuanpanTLS
import Testing

struct HTTPClientTests {
    private static let timeout = Duration.seconds(300)

    /// Runs `test` with a client of an HTTPS server whose certificate names `host`. The server responds with the
    /// caller's port and the body.
    private func withClient(ofServerNamed host: String, _ test: (HTTPClient) async throws -> Void) async throws {
        let now = WallTime(milliseconds: UInt64(Date().timeIntervalSince1970 * 1_000))
        let validity = CertificateValidity(from: now, days: 1)
        let authority = try CertificateAuthority(name: "test", validity: validity)
        let server = TLSCredentials(
            authority: authority,
            issued: try authority.issue(uris: [], hosts: [host], name: "server", serves: true, validity: validity))
        let caller = try authority.issue(uris: ["test://caller"], name: "caller", serves: false, validity: validity)
        let listener = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try Self.serve(channel, server) }
            }.bind(host: "127.0.0.1", port: 0).get()
        defer { listener.close(promise: nil) }
        let client = HTTPClient(
            host: "127.0.0.1", port: try #require(listener.localAddress?.port),
            credentials: TLSCredentials(authority: authority, issued: caller))
        defer { client.close() }
        try await test(client)
    }

    private static func serve(_ channel: any Channel, _ credentials: TLSCredentials) throws {
        let context = try TLSContext(role: .server, credentials: credentials)
        try channel.pipeline.syncOperations.addHandler(TLSHandler(context: context, buffers: TLSBuffers()) { _ in })
        var limits = HTTPLimits()
        limits.keepAlive = .seconds(60)
        try HTTPServer(limits: limits) { request, connection in
            guard let request = try? request.get(), request.path != "/silent" else { return }
            connection.send(HTTPResponse("\(channel.remoteAddress?.port ?? 0) \(String(buffer: request.body))"))
        }.accept(channel)
    }

    @Test func aConnectionServesRequestsUntilOneFails() async throws {
        try await withClient(ofServerNamed: "127.0.0.1") { client in
            let request = HTTPRequest(.PUT, "/", body: "王")
            let first = try await client.send(request, timeout: Self.timeout).text
            #expect(first.hasSuffix(" 王"))
            #expect(try await client.send(request, timeout: Self.timeout).text == first)
            let silent = Task { try await client.send(HTTPRequest(.GET, "/silent"), timeout: Self.timeout) }
            silent.cancel()
            await #expect(throws: CancellationError.self) { try await silent.value }
            let next = try await client.send(request, timeout: Self.timeout).text
            #expect(next != first && next.hasSuffix(" 王"))
        }
    }

    @Test(arguments: ["127.0.0.2", "localhost"]) func theCertificateMustNameTheHost(other: String) async throws {
        try await withClient(ofServerNamed: other) { client in
            await #expect(throws: TLSError.self) {
                try await client.send(HTTPRequest(.GET, "/"), timeout: Self.timeout)
            }
        }
    }
}
