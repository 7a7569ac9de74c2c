import Foundation
import Logging
import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanGateway
import SuanpanHTTP
import SuanpanTLS
import Synchronization
import Testing

/// A `GatewayServer` on real sockets, without cluster and store. A request with `?hold` waits until the test sets
/// `holds` to false, or until it is cancelled. One with `?block` keeps its thread meanwhile. Every response repeats
/// the request.
final class RunningServer: Sendable {
    struct State {
        var credentials: TLSCredentials
        var ports = (https: 0, admin: 0)
        var holds = true
        var holding = 0
        var cancelled = 0
        var storeDelay = Duration.zero
        var storeError: (any Error)?
        var requestLog: [[String: String]] = []
        var task: Task<Void, any Error>?
    }

    private struct Recorder: LogHandler {
        let server: RunningServer
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            server.state.withLock { $0.requestLog.append(event.metadata?.mapValues(\.description) ?? [:]) }
        }
    }

    static let cluster = ClusterID(high: 1, low: 2)
    private static var now: WallTime { WallTime(milliseconds: UInt64(Date.now.timeIntervalSince1970 * 1_000)) }

    let state: Mutex<State>
    private let authority: IssuedCertificate

    private init() throws {
        let made = try CertificateAuthority(name: "test", validity: .init(from: Self.now, days: 2))
        let own = try made.issue(uris: ["a:b"], name: "gateway", serves: true, validity: .init(from: Self.now, days: 1))
        authority = made.stored
        state = Mutex(State(credentials: TLSCredentials(authority: made, issued: own)))
    }

    /// A body of a POST has at most 100,000 bytes, and any other 10.
    static func run(
        limits change: (inout GatewayLimits) -> Void = { _ in }, _ test: (RunningServer) async throws -> Void
    ) async throws {
        let running = try RunningServer()
        var limits = GatewayLimits()
        change(&limits)
        var service = GatewayService { await running.respond(to: $0, from: $1) }
        service.bodyLimit = { $0.method == .POST ? 100_000 : 10 }
        service.requestLog = Logger(label: "test") { _ in Recorder(server: running) }
        service.checkStore = {
            try await Task.sleep(for: running.state.withLock { $0.storeDelay })
            if let error = running.state.withLock({ $0.storeError }) { throw error }
        }
        let server = GatewayServer(
            service: service, hosts: ["127.0.0.1"], port: 0, adminPort: 0,
            credentials: .init(read: { running.state.withLock({ $0.credentials }) }), cluster: cluster,
            limits: limits,
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let task = Task {
            try await server.run { https, admin in running.state.withLock { $0.ports = (https, admin) } }
        }
        running.state.withLock { $0.task = task }
        defer { task.cancel() }
        try await until { running.state.withLock { $0.ports.https != 0 } }
        try await test(running)
    }

    private func respond(to request: HTTPRequest, from caller: Authority) async -> HTTPResponse {
        if request.query("hold") != nil {
            state.withLock { $0.holding += 1 }
            while state.withLock({ $0.holds }), (try? await Task.sleep(for: .milliseconds(5))) != nil {}
            state.withLock { state in
                state.holding -= 1
                if Task.isCancelled { state.cancelled += 1 }
            }
        }
        if let ending = request.query("stream") {
            var response = HTTPResponse("first")
            let parts = Mutex(["second"])
            response.nextPart = {
                if let part = parts.withLock({ $0.popLast() }) { return ByteBuffer(string: part) }
                if ending == "fails" { throw CancellationError() }
                return nil
            }
            return response
        }
        if request.query("block") != nil {
            state.withLock { $0.holding += 1 }
            while state.withLock({ $0.holds }) { usleep(1_000) }
        }
        let padding = String(repeating: "x", count: request.query("pad").flatMap { Int($0) } ?? 0)
        return HTTPResponse("\(padding)<\(caller.participants) \(request.path) \(request.body.readableBytes)>")
    }

    func certificate(of participant: UInt32) throws -> TLSCredentials {
        let issuer = try CertificateAuthority(authority)
        let roles = [CertificateHolder.participant(ParticipantID(participant))]
        let issued = try issuer.issue(roles, cluster: Self.cluster, validity: .init(from: Self.now, days: 1))
        return TLSCredentials(authority: issuer, issued: issued)
    }

    func revoke(_ credentials: TLSCredentials) throws {
        let list = try CertificateAuthority(authority).revoke([credentials.certificatePEM], after: nil, at: Self.now)
        state.withLock { $0.credentials.revokedPEM = list }
    }

    /// - Parameter credentials: `nil` = without TLS.
    func connect(with credentials: TLSCredentials?) async throws -> RawCaller {
        try await RawCaller(port: state.withLock({ $0.ports.https }), credentials: credentials)
    }

    func connect(as participant: UInt32, sending text: String = "") async throws -> RawCaller {
        let caller = try await connect(with: certificate(of: participant))
        caller.send(text)
        return caller
    }

    func admin(_ path: String) async throws -> HTTPResponse {
        try await HTTPClient.get(path, port: UInt16(state.withLock({ $0.ports.admin })), timeout: .seconds(300))
    }

    /// The values of one field in the lines of the request log that have it.
    func logged(_ field: String) -> [String] { state.withLock { $0.requestLog.compactMap { $0[field] } } }

    func awaitMetric(_ line: String) async throws {
        try await Self.until { try await admin("/metrics").text.contains("\nsuanpan_gateway_\(line)\n") }
    }

    func awaitHolding(_ count: Int) async throws { try await Self.until { state.withLock({ $0.holding }) == count } }

    static func until(at place: SourceLocation = #_sourceLocation, _ condition: () async throws -> Bool) async throws {
        let end = ContinuousClock.now + .seconds(300)
        while try await !condition() {
            try #require(.now < end, "the condition never held", sourceLocation: place)
            try await Task.sleep(for: .milliseconds(5))
        }
    }
}

/// Sends any bytes, and keeps all that comes back.
final class RawCaller: Sendable {
    private final class Collector: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let text = Mutex("")

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let part = String(buffer: unwrapInboundIn(data))
            text.withLock { $0 += part }
        }
    }

    let channel: any Channel
    private let collector = Collector()

    init(port: Int, credentials: TLSCredentials?) async throws {
        channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .channelInitializer { [collector] channel in
                channel.eventLoop.makeCompletedFuture {
                    if let credentials {
                        let context = try TLSContext(role: .client, credentials: credentials)
                        let tls = try TLSHandler(context: context, buffers: TLSBuffers()) { result in
                            if case .failure(let error) = result { collector.text.withLock { $0 += "\(error)" } }
                        }
                        try channel.pipeline.syncOperations.addHandler(tls)
                    }
                    try channel.pipeline.syncOperations.addHandler(collector)
                }
            }.connect(host: "127.0.0.1", port: port).get()
    }

    var text: String { collector.text.withLock { $0 } }
    var statuses: [Int] { text.matches(of: /HTTP\/1.1 (\d+)/).compactMap { Int($0.1) } }

    func send(_ text: String) { channel.writeAndFlush(ByteBuffer(string: text), promise: nil) }
    func close() { channel.close(promise: nil) }

    func awaitText(_ part: String, at place: SourceLocation = #_sourceLocation) async throws {
        try await RunningServer.until(at: place) { text.contains(part) }
    }

    func awaitEnd(at place: SourceLocation = #_sourceLocation) async throws {
        try await RunningServer.until(at: place) { !channel.isActive }
    }
}
