import DequeModule
import Logging
import NIOCore
import NIOHTTP1
import SuanpanClearingModel
import SuanpanHTTP
import SuanpanMeters
import SuanpanTLS

/// The connections of a gateway's callers, and what they share. It belongs to one event loop.
final class GatewayListener {
    struct ResponseKind: Hashable {
        let route: String
        let status: UInt
    }

    static let healthRoute = "GET /healthz"

    let service: GatewayService
    let limits: GatewayLimits
    let cluster: ClusterID
    let tls: TLSContext
    let buffers = TLSBuffers()
    let connections, requests, bulkRequests, bytes, bulkBytes, largeBodies: Quota
    let rate, authorisationRate: RequestRate
    let requestLog: RequestLog?
    var responses: [ResponseKind: Int] = [:]
    var latency = DurationHistogram()
    /// Why each check has failed the last time; `nil` if it has passed.
    private(set) var checks: [GatewayService.Check: String?] = [:]
    private(set) var refusedHandshakes = 0
    private(set) var handshakeCount = 0
    private(set) var isStopping = false
    /// False until the lists in use include those of the nodes.
    var knowsRevocations = false

    private let log: Logger
    private let loop: any EventLoop
    private var credentials: TLSCredentials
    private var all: [ObjectIdentifier: CallerConnection] = [:]
    /// By the caller's address, the oldest first.
    private var handshakes: [String: [CallerConnection]] = [:]
    private var lanes: [Caller: (usual: Lane, bulk: Lane)] = [:]
    /// The responses that wait for their turn. A caller is here while its responses are paced.
    private var paced: [Caller: Deque<() -> Void>] = [:]
    private var nextRefusalLine = NIODeadline.distantPast

    init(
        service: GatewayService, limits: GatewayLimits, credentials: TLSCredentials, cluster: ClusterID, log: Logger,
        on loop: any EventLoop
    ) throws {
        self.loop = loop
        self.service = service
        self.limits = limits
        self.credentials = credentials
        self.cluster = cluster
        self.log = log
        requestLog = service.requestLog.map { RequestLog($0, on: loop) }
        tls = try TLSContext(role: .server, credentials: credentials)
        connections = Quota("connections", limits.connections)
        requests = Quota("requests", limits.requests)
        bulkRequests = Quota("bulk_requests", limits.bulkRequests)
        bytes = Quota("body_bytes", limits.bytes)
        bulkBytes = Quota("bulk_bytes", limits.bulkBytes)
        largeBodies = Quota("large_bodies", limits.largeBodies)
        rate = RequestRate(perSecond: limits.requestsPerSecond)
        authorisationRate = RequestRate(perSecond: limits.requestsPerSecond)
    }

    // MARK: Connections

    func accept(_ channel: any Channel) throws {
        // The machine with the most handshakes loses its oldest. So silent callers keep nobody out.
        if handshakeCount >= limits.handshakes, let oldest = handshakes.values.max(by: { $0.count < $1.count })?.first {
            endHandshake(of: oldest)
            oldest.close()
        }
        let connection = try CallerConnection(channel, of: self)
        all[ObjectIdentifier(connection)] = connection
        handshakes[connection.host, default: []].append(connection)
        handshakeCount += 1
    }

    /// A caller has two lanes, so that its own statement or batch delays none of its authorisation responses.
    func lane(of caller: Caller, isBulk: Bool) -> Lane {
        // The tenants below 2³² are the senders of the requests to which the gateway responds itself.
        let first = 1 << 32 + 2 * UInt64(lanes.count)
        let pair = lanes[caller] ?? (Lane(tenant: first, loop: loop), Lane(tenant: first + 1, loop: loop))
        lanes[caller] = pair
        return isBulk ? pair.bulk : pair.usual
    }

    /// Sends a response. A caller gets only a few between two looks at the sockets. A connection's next request follows
    /// its response, so the hundreds of one caller cannot fill each iteration of the event loop.
    func pace(for caller: Caller, _ send: @escaping () -> Void) {
        if paced[caller]?.append(send) != nil { return }
        paced[caller] = [send]
        loop.assumeIsolated().execute { self.sendPaced(of: caller) }
    }

    private func sendPaced(of caller: Caller) {
        for _ in 1...16 {
            let send = paced[caller]?.popFirst()
            send?()
        }
        guard paced[caller]?.isEmpty == false else { return paced[caller] = nil }
        // Without a pause, NIO would not poll its sockets. It is shorter than the work that these responses bring.
        loop.assumeIsolated().scheduleTask(in: .microseconds(100)) { self.sendPaced(of: caller) }
    }

    func endHandshake(of connection: CallerConnection) {
        guard let index = handshakes[connection.host]?.firstIndex(where: { $0 === connection }) else { return }
        handshakes[connection.host]?.remove(at: index)
        if handshakes[connection.host]?.isEmpty == true { handshakes[connection.host] = nil }
        handshakeCount -= 1
    }

    func remove(_ connection: CallerConnection) {
        endHandshake(of: connection)
        all[ObjectIdentifier(connection)] = nil
    }

    /// Anybody can cause this, so it writes at most one line a second.
    func refused(_ host: String, because error: TLSError) {
        refusedHandshakes += 1
        guard nextRefusalLine <= .now() else { return }
        nextRefusalLine = .now() + .seconds(1)
        // The first bytes of a plain request are no business of the log.
        let reason = if case .plainText = error { "plain text on a TLS port" } else { "\(error)" }
        log.write(.tlsRefused, ["from": "\(host)", "error": "\(reason)"])
    }

    func drain() {
        isStopping = true
        for connection in all.values { connection.drain() }
    }

    func cancelRequests() { for connection in all.values { connection.cancel() } }

    func close() {
        for connection in all.values { connection.close() }
        requestLog?.reportOmitted()
    }

    /// Closes the connections that could not be opened again. After an error, the old certificate stays in use.
    func use(_ next: TLSCredentials) throws {
        guard next != credentials else { return }
        do {
            try next.check()
        } catch {
            // Revocations must count even while the gateway's own certificate is revoked, or its key is wrong.
            var trust = next
            trust.certificatePEM = credentials.certificatePEM
            trust.keyPEM = credentials.keyPEM
            if trust != credentials { try? reload(trust) }
            throw error
        }
        try reload(next)
    }

    private func reload(_ next: TLSCredentials) throws {
        try tls.reload(next)
        credentials = next
        let distrusted = all.values.filter { $0.peer.flatMap(tls.distrust) != nil }
        for connection in distrusted { connection.close() }
        log.write(.certificatesChanged, ["closed": "\(distrusted.count)"])
    }

    // MARK: Health

    func note(_ check: GatewayService.Check, failure: String?) {
        let before = checks.updateValue(failure, forKey: check) ?? nil
        if let failure, before == nil { log.write(.checkFailed, ["check": "\(check)", "error": "\(failure)"]) }
        if failure == nil, before != nil { log.write(.checkPassed, ["check": "\(check)"]) }
    }

    /// `ok`, or a line for each reason why no money can move. With wrong certificate files, it still can.
    var health: HTTPResponse { health(withErrors: false) }
    /// An error may name the store's host and user.
    var healthForOperators: HTTPResponse { health(withErrors: true) }

    private func health(withErrors: Bool) -> HTTPResponse {
        var lines = [GatewayService.Check.store, .cluster].compactMap { check in
            checks[check, default: "not checked yet"].map { "\(check): \(withErrors ? $0 : "unavailable")\n" }
        }
        if !knowsRevocations { lines.append("\(GatewayServer.lacksRevocations)\n") }
        if isStopping { lines.append("the gateway is stopping\n") }
        guard !lines.isEmpty else { return HTTPResponse("ok\n") }
        return HTTPResponse(lines.joined(), status: .serviceUnavailable)
    }
}
