import NIOHTTP1
import SuanpanClearingModel
import SuanpanHTTP

/// Decides which responses and events a gateway spoils on purpose. Only the gateways of a local cluster have one.
package protocol FaultSource: Sendable {
    /// Called for each request, so it must be cheap. `false` = the request meets no fault and no trap.
    var isActive: Bool { get }

    /// `nil` unless the caller is the program of a chaos run.
    func traps(for caller: Authority) -> Traps?

    /// The HTTP status that a request gets instead of having an effect; `nil` = it is served.
    func refusal(of request: HTTPRequest) -> Int?

    /// Called when a request has had its effect. `nil` = the response is sent as usual.
    func fault(of response: HTTPResponse, to request: HTTPRequest) -> ResponseFault?

    /// Gets the payment of each event of a page, and returns the positions of the events that come twice.
    func repeatedEvents(of payments: [TransactionID]) -> [Int]
}

/// The ways in which a network loses a response. The connection ends in each of them.
package enum ResponseLoss: Sendable {
    /// No byte of the response arrives.
    case closed, reset
    /// The status line arrives, or the head and half of the body.
    case cutInHead, cutInBody
    /// The head and half of the body arrive, and then nothing for a while.
    case stalledInBody

    /// Longer than the time-out that docs/test-your-integration.md advises.
    static let stallMilliseconds: UInt32 = 16_000

    var showsPart: Bool { self != .closed && self != .reset }
}

package enum ResponseFault: Sendable {
    case lost(ResponseLoss)
    /// `released` is called once: when the time is over, or the caller has closed its connection.
    case late(milliseconds: UInt32, released: @Sendable () -> Void)
}

package typealias FaultyResponse = (response: HTTPResponse, fault: ResponseFault?)

extension Gateway {
    /// Like `respond(to:from:)`, with the injected faults and traps.
    ///
    /// - Parameter isConnected: whether the caller still waits for the response.
    package func respondWithFaults(
        to request: HTTPRequest, from caller: Authority, isConnected: @escaping @Sendable () -> Bool
    ) async -> FaultyResponse {
        guard let faults = context.faults, faults.isActive else {
            return (await respond(to: request, from: caller), nil)
        }
        let serve: @Sendable () async -> FaultyResponse = { [self] in
            if let status = faults.refusal(of: request) { return (HTTPResponse(refusing: request, with: status), nil) }
            let response = await respond(to: request, from: caller)
            return (response, faults.fault(of: response, to: request))
        }
        guard let traps = faults.traps(for: caller) else { return await serve() }
        let trapped = TrappedRequest(request, from: caller, at: self, traps: traps, isConnected: isConnected)
        return await TrappedRequest.$current.withValue(trapped) { await traps.respond(to: trapped, serve) }
    }
}

extension HTTPError {
    static func injected(_ status: Int) -> HTTPError {
        .later(HTTPResponseStatus(statusCode: status), "a test has injected this fault")
    }
}

extension HTTPResponse {
    /// What a proxy sends that has got no response from the gateway.
    init(fromProxy code: Int) {
        let status = HTTPResponseStatus(statusCode: code)
        self.init(
            "<html><body><h1>\(code) \(status.reasonPhrase)</h1></body></html>\n", type: "text/html", status: status)
        reason = "injectedFault"
    }

    init(refusing request: HTTPRequest, with status: Int) {
        self.init(HTTPError.injected(status), route: Gateway.routes.route(of: request.head)?.key)
    }
}
