import NIOCore
import SuanpanClearingModel
import SuanpanHTTP
import Synchronization

/// What a gateway allows each caller, and all callers together.
package struct GatewayLimits: Sendable {
    package var connections = (each: 1_280, all: 8_192)
    /// A request is open until its response has left. If its caller leaves, it is open until its work has ended.
    package var requests = (each: 1_024, all: 8_192)
    /// Batches and statements. Each may be thousands of records for the nodes.
    package var bulkRequests = (each: 4, all: 16)
    /// The bytes in the bodies of open requests, and in long responses that are not sent yet.
    package var bytes = (each: 32 << 20, all: 64 << 20)
    /// The bodies of the bulk requests that are being worked on, which takes about ten times their size in memory. A
    /// longer body counts as the whole limit of its caller.
    package var bulkBytes = (each: 4 << 20, all: 10 << 20)
    /// Bodies over `largeBody`, which only the list of a reconciliation may be. Each counts as so many `bytes`.
    package var largeBodies = (each: 1, all: 3)
    package var largeBody = 8 << 20
    /// The rate limit of each caller. After a pause of a second, a caller may send this many requests at once.
    package var requestsPerSecond = 20_000.0
    /// Connections that count for no caller yet.
    package var handshakes = 1_024
    package var http = HTTPLimits()

    /// - Parameter descriptors: how many files and sockets the process may have open.
    package init(descriptors: Int = .max) {
        // Connections must not take the descriptors that the store and the clients of the cluster need.
        let free = max(64, descriptors - 512)
        handshakes = min(handshakes, free / 4)
        connections.all = min(connections.all, free - handshakes)
        http.keepAlive = .seconds(75)
        http.headBytes = 16 << 10
        http.unsentBytes = 128 << 10
    }
}

/// Whose quota a request uses: the first participant of the certificate, or else its role.
typealias Caller = CertificateHolder?

/// A resource that callers share. Nobody gets more than its own limit, or more than stays free for the others.
final class Quota {
    let name: String
    let limit: (each: Int, all: Int)
    private(set) var used = 0
    private var held: [Caller: Int] = [:]

    init(_ name: String, _ limit: (each: Int, all: Int)) {
        self.name = name
        self.limit = limit
    }

    /// At 1, the heaviest caller gets no more.
    var fill: Double {
        let most = Double(held.values.max() ?? 0)
        return min(1, most / Double(max(1, min(limit.each, limit.all - used))))
    }

    func take(_ count: Int, for caller: Caller) throws(HTTPError) {
        let own = held[caller, default: 0]
        guard own + count <= min(limit.each, limit.all - used - count) else {
            throw own == 0
                ? .later(.serviceUnavailable, "other callers have used up the gateway's limit '\(name)'")
                : .later(.tooManyRequests, "you have reached the limit '\(name)': you hold \(own)")
        }
        held[caller] = own + count
        used += count
    }

    func release(_ count: Int, of caller: Caller) {
        held[caller, default: 0] -= count
        used -= count
    }
}

/// Limits the items of the requests in progress, for any thread. Even a short request can have a thousand.
final class ItemQuota: Sendable {
    private let quota: Mutex<Quota>

    init(_ name: String) { quota = Mutex(Quota(name, (each: 4_096, all: 32_768))) }

    var fill: Double { quota.withLock { $0.fill } }

    /// Inlined into an async function, a typed `throws` crashes the optimiser of Swift 6.3.
    @inline(never)
    func take(_ count: Int, for caller: Caller) throws { try quota.withLock { try $0.take(count, for: caller) } }

    func release(_ count: Int, of caller: Caller) { quota.withLock { $0.release(count, of: caller) } }
}

/// A token bucket for each caller.
final class RequestRate {
    let perSecond: Double
    private var buckets: [Caller: (tokens: Double, time: NIODeadline)] = [:]

    init(perSecond: Double) { self.perSecond = perSecond }

    func take(for caller: Caller, now: NIODeadline) throws(HTTPError) {
        let last = buckets[caller] ?? (perSecond, now)
        let tokens = min(perSecond, last.tokens + Double((now - last.time).nanoseconds) / 1e9 * perSecond)
        guard tokens >= 1 else {
            throw .later(
                .tooManyRequests,
                "you may send \(Int(perSecond)) requests or items a second ('requestsPerSecond' in gateway.yaml)")
        }
        buckets[caller] = (tokens - 1, now)
    }

    /// Counts the further items of a request that was admitted as one. The caller's next requests pay the debt.
    func charge(_ count: Int, to caller: Caller) { buckets[caller]?.tokens -= Double(count) }
}
