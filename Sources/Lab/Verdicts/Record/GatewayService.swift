import SuanpanClearingModel
import SuanpanFaults
import SuanpanWorkload

/// One payment of the HTTPS load, with all its retries. Times are in seconds of the run.
package struct GatewayWait: Sendable {
    let due: Double
    let end: Double
    /// Why the payment was not served, however long it took; `nil` = it was.
    let cause: Availability.Cause?

    package init(due: Double, end: Double, cause: Availability.Cause?) {
        self.due = due
        self.end = end
        self.cause = cause
    }
}

extension ServiceFigures {
    /// The payer's deadline, in seconds, as in the main load.
    private static let deadline = 10.0

    fileprivate init(_ waits: [GatewayWait]) {
        let times = waits.map { $0.end - $0.due }.sorted()
        self.init(availability: Availability(), p99Ms: times.isEmpty ? 0 : times[times.count * 99 / 100] * 1_000)
        for wait in waits { availability.add(wait.end - wait.due > Self.deadline ? .unknown : wait.cause) }
    }
}

/// What the payers of the HTTPS load have felt. Their outages are in `RunRecord.outages`.
struct GatewayService: Codable, Sendable {
    let whole, unexcused: ServiceFigures
    /// How many payments were waiting at the end of the baseline.
    let backlog: Int
}

extension ShardID {
    /// Stands for all gateways together in an `Outage`. No shard has this number.
    static let https = ShardID(UInt16.max)

    var outageName: String { self == .https ? "HTTPS" : "shard \(self)" }
}

extension RunRecord {
    /// Adds the figures and outages of the HTTPS load to a record that has its faults.
    package mutating func add(_ all: [GatewayWait]) {
        let waits = all.filter { $0.due >= 0 && $0.due < tenths.last?.end ?? 0 }
        let excuses = httpsExcuses
        // A bank behind the gateways needs a moment to count as online again.
        let unexcused = waits.filter { wait in !excuses.contains { $0.begin < wait.end && wait.due < $0.end + 3 } }
        let baselineEnd = faults.map(\.begin).reduce(steady, min)
        https = GatewayService(
            whole: ServiceFigures(waits), unexcused: ServiceFigures(unexcused),
            backlog: waits.count { $0.due < baselineEnd && $0.end > baselineEnd })

        // An outage lasts from the first payment that is owed until the next one is served.
        var owed = waits.sorted { $0.due < $1.due }[...]
        var lastServed = 0.0
        for served in waits.filter({ $0.cause == nil }).map(\.end).sorted() + [.infinity] {
            owed = owed.drop { $0.end <= lastServed }
            guard let first = owed.first else { break }
            let end = served.isFinite ? served : owed.map(\.end).reduce(0, max)
            let outage = Outage(shard: .https, begin: max(first.due, lastServed), end: end, isOver: served.isFinite)
            if outage.seconds >= certainOutage { outages.append(outage) }
            lastServed = served
        }
        outages.sort { $0.begin < $1.begin }
    }

    /// The times in which the faults left no way to serve a payment over HTTPS. Each value is a reason.
    var httpsExcuses: [Span<ShardID>] {
        let injected = faults.filter { $0.failure == nil }
        let ofFaults = injected.compactMap { fault -> Span<ShardID>? in
            let end = fault.caughtUp ?? .infinity
            switch fault.kind {
            case .day: return Span(of: .https, value: "a closed business day", begin: fault.begin, end: end)
            case .loseResponse, .delayResponse, .refuseRequest:
                return Span(of: .https, value: "withheld responses", begin: fault.begin, end: end)
            case .gateway, .pauseGateway:
                guard let end = returnOfAGateway(after: injected.filter { $0.begin <= fault.begin }), end > fault.begin
                else { return nil }
                return Span(of: .https, value: "the loss of all gateways", begin: fault.begin, end: end)
            default: return nil
            }
        }
        return ofFaults + overloads
            + withoutQuorum.map { Span(of: .https, value: Self.lostQuorum, begin: $0.begin, end: $0.end) }
    }

    /// When the first gateway is back from these faults; `nil` = they have spared one.
    private func returnOfAGateway(after faults: [Fault]) -> Double? {
        var returns: [Int: Double] = [:]
        for fault in faults {
            guard let gateway = scenario.steps.first(where: { $0.number == fault.number })?.fault.stoppedGateway
            else { continue }
            returns[gateway] = max(returns[gateway] ?? 0, fault.caughtUp ?? .infinity)
        }
        return returns.count == scenario.gateways?.count ? returns.values.min() : nil
    }
}
