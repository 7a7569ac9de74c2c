import NIOHTTP1
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP

/// What a `GatewayServer` needs of a gateway. With the defaults, a test runs a server without cluster and store.
package struct GatewayService: Sendable {
    /// What the server checks every second.
    enum Check: CaseIterable { case store, cluster, certificates, rates }

    package var respond: @Sendable (HTTPRequest, Authority) async -> HTTPResponse
    package var bodyLimit: @Sendable (HTTPRequestHead) -> Int = Gateway.bodyLimit
    package var checkStore: @Sendable () async throws -> Void = {}
    var checkCluster: @Sendable () async throws -> Void = {}
    var checkRates: @Sendable () throws -> Void = {}
    var follow: @Sendable () async -> Void = {}
    var storeErrors: @Sendable () -> Int = { 0 }
    var inboxLag: @Sendable () -> Double = { 0 }
    /// `nil` = gateway.yaml has no FX provider.
    var provider: @Sendable () -> FXProvider.Status? = { nil }

    package init(respond: @escaping @Sendable (HTTPRequest, Authority) async -> HTTPResponse) { self.respond = respond }

    init(_ gateway: Gateway) {
        respond = gateway.respond
        checkStore = gateway.messages.check
        checkCluster = gateway.checkCluster
        checkRates = gateway.checkRates
        follow = gateway.follow
        inboxLag = { gateway.inboxLag }
        provider = { gateway.exchange == nil ? nil : gateway.provider.withLock { $0 } }
        storeErrors = { gateway.messages.errors }
    }
}

extension Gateway {
    fileprivate func checkRates() throws {
        if let reason = exchange?.rates.refusal(at: Clocks.wall()) { throw Problem(.unavailable, reason) }
    }

    fileprivate func checkCluster() async throws {
        let silent = try await reader.windowStatuses().filter { $0.reply == nil }.map { "\($0.shard)" }
        guard !silent.isEmpty else { return }
        throw Problem(.unavailable, "no leader with a quorum replies for shard \(silent.joined(separator: ", "))")
    }
}

extension HTTPError {
    /// A refusal that ends by itself.
    static func later(_ status: HTTPResponseStatus, _ reason: String) -> HTTPError {
        HTTPError(status, "\(reason). Send the same request again later", headers: ["Retry-After": "1"])
    }
}
