import Histogram
import SuanpanClearingModel

/// Measures what the payers of a load feel: availability and outages. Times are in nanoseconds from its start.
struct ServiceMeter {
    var outages: OutageMeter
    var decisions: DecisionMeter
    /// It begins with the measurement. `nil` = the load has only one rate.
    var steps: StepMeter?
    private(set) var availability = Availability()
    private(set) var excuses = Excuses.State()
    /// For each shard, the last moment at which faults had taken its quorum, or the plan meant to overload it.
    private var excusedAt: [UInt64]
    /// The availability of the payments whose shard had no such excuse from their beginning to their end.
    private var withQuorum = Availability()
    private var waitsWithQuorum = LoadStatistics.histogram()
    private var otherWaits = LoadStatistics.histogram()
    private var longestOutage = 0.0

    init(shards: Int) {
        outages = OutageMeter(shards: shards)
        decisions = DecisionMeter(shards: shards)
        excusedAt = Array(repeating: 0, count: shards)
    }

    /// Forgets everything before this moment, at which the measurement begins.
    mutating func begin(at now: UInt64) {
        availability = Availability()
        withQuorum = Availability()
        longestOutage = 0
        waitsWithQuorum.reset()
        otherWaits.reset()
        outages.measured = now..<UInt64.max
    }

    mutating func follow(_ excuses: Excuses.State, isOverloaded: Bool = false, at now: UInt64) {
        self.excuses = excuses
        if isOverloaded { for shard in excusedAt.indices { excusedAt[shard] = now } }
        for shard in excuses.shardsWithoutQuorum { excusedAt[Int(shard.rawValue)] = now }
    }

    /// - Parameters:
    ///   - cause: `nil` = the payment was served.
    ///   - isBankLate: whether its bank's own response time has caused a time-out.
    @inline(__always)
    mutating func ended(
        _ payment: OpenPayment, in shard: Int, _ cause: Availability.Cause?, isBankLate: Bool = false, at now: UInt64
    ) {
        if !payment.isBankTouched { outages.ended(in: shard, isServed: cause == nil, at: now) }
        guard payment.intended >= outages.measured.lowerBound else { return }
        availability.add(cause)
        steps?.ended(cause, intended: payment.intended, at: now)
        let isUnexcused = payment.intended >= excusedAt[shard]
        if isUnexcused { withQuorum.add(cause) }
        guard cause != .notSent, !payment.isBankTouched else { return }
        let wait = LoadStatistics.microseconds(from: payment.intended, to: now)
        if isUnexcused, !isBankLate { waitsWithQuorum.record(wait) } else { otherWaits.record(wait) }
    }

    mutating func notSent(to shard: Int, intended: UInt64, at now: UInt64) {
        outages.offered(to: shard, at: now)
        ended(OpenPayment(intended: intended), in: shard, .notSent, at: now)
    }

    /// See `OutageMeter.take`.
    mutating func takeOutages(at now: UInt64) -> [Outage] {
        let taken = outages.take(at: now)
        longestOutage = taken.map(\.seconds).reduce(longestOutage, max)
        return taken
    }

    /// See `DecisionMeter.take`.
    mutating func takeGaps() -> [DecisionGap] { decisions.take(origin: outages.measured.lowerBound) }

    func write(to result: inout LoadResult) {
        result.availability = availability
        result.availabilityWithQuorum = withQuorum
        result.p99WithQuorumMs = LoadStatistics.milliseconds(waitsWithQuorum, 99)
        var waits = otherWaits
        waits.add(waitsWithQuorum)
        result.p99WaitMs = LoadStatistics.milliseconds(waits, 99)
        result.longestOutageMs = longestOutage * 1_000
    }
}
