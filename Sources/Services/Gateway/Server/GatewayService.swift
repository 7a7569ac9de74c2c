import Logging
import NIOHTTP1
import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP

/// What a `GatewayServer` needs of a gateway. With the defaults, a test runs a server without cluster and store.
package struct GatewayService: Sendable {
    /// What the server checks every second.
    enum Check: CaseIterable { case store, cluster, revocations, certificates, rates, members }

    /// Its last argument says whether the caller is still connected.
    let respond: @Sendable (HTTPRequest, Authority, @escaping @Sendable () -> Bool) async -> FaultyResponse
    /// The longest body of a request, in bytes; `nil` = that of its route.
    package var bodyLimit: (@Sendable (HTTPRequestHead) -> Int)?
    /// Gets a line for each request. Only a test gateway has one.
    package var requestLog: Logger?
    package var checkStore: @Sendable () async throws -> Void = {}
    var checkCluster: @Sendable () async throws -> Void = {}
    var checkRates: @Sendable () throws -> Void = {}
    var checkMembers: @Sendable () async throws -> Void = {}
    var follow: @Sendable () async -> Void = {}
    var storeErrors: @Sendable () -> Int = { 0 }
    /// The utilisation of the limits that the routes keep themselves.
    var fills: @Sendable () -> KeyValuePairs<String, Double> = { [:] }
    var inboxLag: @Sendable () -> Double = { 0 }
    /// `nil` = gateway.yaml has no FX provider.
    var provider: @Sendable () -> FXProvider.Status? = { nil }

    package init(respond: @escaping @Sendable (HTTPRequest, Authority) async -> HTTPResponse) {
        self.respond = { request, caller, _ in (await respond(request, caller), nil) }
    }

    init(_ gateway: Gateway) {
        respond = gateway.respondWithFaults
        checkStore = gateway.messages.check
        checkCluster = gateway.checkCluster
        checkRates = gateway.checkRates
        checkMembers = gateway.checkStandIn
        follow = gateway.follow
        fills = {
            [
                "event_pages": gateway.events.pages.fill, "transactions": gateway.context.transactions.fill,
                "authorisation_pages": gateway.authorisations.pages.fill,
                "authorisations": gateway.authorisations.quota.fill, "batches": gateway.batches.turns.fill,
                "messageGiBPerDay": gateway.messages.shareFill,
            ]
        }
        inboxLag = { gateway.feeds.inboxLag }
        provider = { gateway.context.exchange == nil ? nil : gateway.exchanges.providerStatus.withLock { $0 } }
        storeErrors = { gateway.messages.errors }
    }
}

extension Gateway {
    fileprivate func checkRates() throws {
        if let reason = context.exchange?.rates.refusal(at: context.clock()) { throw Problem(.unavailable, reason) }
    }

    /// Somebody may have written `standIn` into gateway.yaml by hand. Then the ledger does not protect that bank.
    fileprivate func checkStandIn() async throws {
        let covered = members.filter(\.value.standsIn)
        let known = protected.withLock { protected in
            protected.formIntersection(covered.keys)
            return protected
        }
        for (id, member) in covered where !known.contains(id) {
            // The check of the cluster reports a shard that is down.
            guard let position = try? await member.client.position(of: id) else { return }
            guard position.status != nil else { continue }
            guard position.hasStandIn else {
                throw Problem(
                    .unavailable, "the ledger lets institutions debit \(id): run 'suanpan gateway add \(id) --stand-in'"
                )
            }
            protected.withLock { _ = $0.insert(id) }
        }
    }

    fileprivate func checkCluster() async throws {
        guard await inbox.halt == nil else { throw Problem(.unavailable, Feeds.haltReason) }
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
