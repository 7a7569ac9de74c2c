import Logging
import NIOCore
import NIOHTTP1
import SuanpanGatewayModel
import SuanpanHTTP

/// Shows the requests of a test gateway to its user. It belongs to one event loop.
///
/// Under load, most requests are only counted. Each route has an allowance of lines for each status, so a flood of
/// polls or of accepted payments hides no error.
final class RequestLog {
    /// Why a caller has not got its response.
    enum Loss: String { case injectedFault, connectionClosed }

    /// An allowance has 500 lines, and regains one in each `pause`.
    private static let pause = TimeAmount.milliseconds(100)
    private static let burst = pause * 500
    private static let routeWords = Set(Gateway.routes.keys.flatMap { $0.split(separator: "/") } + ["", "healthz"])

    private let log: Logger
    private let loop: any EventLoop
    /// When each allowance is complete again. Lost responses have the status 0 here.
    private var refills: [GatewayListener.ResponseKind: NIODeadline] = [:]
    private var omitted = 0

    init(_ log: Logger, on loop: any EventLoop) {
        self.log = log
        self.loop = loop
    }

    /// - Parameter head: `nil` = the request could not be read.
    func add(_ response: HTTPResponse, to head: HTTPRequestHead?, route: String, from caller: Caller, loss: Loss?) {
        let kind = GatewayListener.ResponseKind(route: route, status: loss == nil ? response.status.code : 0)
        let now = NIODeadline.now()
        let refill = max(refills[kind] ?? now, now) + Self.pause
        guard refill <= now + Self.burst else { return omit() }
        refills[kind] = refill
        let fields = [
            "caller": caller?.description, "method": head?.method.rawValue, "path": head.map { Self.masked($0.path) },
            "status": "\(response.status.code)", "reason": response.reason, "undelivered": loss?.rawValue,
        ]
        log.write(.request, fields.compactMapValues { $0.map { .string($0) } })
    }

    private func omit() {
        omitted += 1
        if omitted == 1 { loop.assumeIsolated().scheduleTask(in: .seconds(1)) { self.reportOmitted() } }
    }

    func reportOmitted() {
        if omitted > 0 { log.write(.requestsOmitted, ["count": "\(omitted)"]) }
        omitted = 0
    }

    /// Any text of the caller's may be personal, even a payment's reference. So an id becomes the ledger's id, and
    /// all else that no route has becomes `*`.
    private static func masked(_ path: Substring) -> String {
        path.split(separator: "/", maxSplits: 6, omittingEmptySubsequences: false).map { part in
            if routeWords.contains(part) { return String(part) }
            return (try? PaymentID(part.decoded()))?.transaction.description ?? "*"
        }.joined(separator: "/")
    }
}

extension HTTPResponse {
    /// Counts the reasons of many items, as in `2 accepted, 1 invalid`.
    func with(reasons: [String]) -> HTTPResponse {
        let counts = reasons.reduce(into: [String: Int]()) { $0[$1, default: 0] += 1 }
        return with(reason: counts.sorted { $0.key < $1.key }.map { "\($1) \($0)" }.joined(separator: ", "))
    }
}

extension PaymentView {
    var reason: String { outcome?.name ?? status.rawValue }
}

extension PaymentResult {
    var reason: String {
        switch self {
        case .success(let payment): payment.reason
        case .failure(let problem): problem.code.rawValue
        }
    }
}
