import SuanpanClearingModel

/// What one replica knows about the availability of its shard.
///
/// The leader says in each node heartbeat whether it can decide payments. Every replica adds up the times between such
/// heartbeats. So the figures outlive the leader, and a shard without any leader is seen to be unavailable.
struct ShardAvailability {
    /// A longer time between two node heartbeats does not count as available.
    static let longestGap = Limits.heartbeatInterval * 5
    /// For so long after a delay in the shard, the timeouts of its banks count as the network's failures.
    private static let aftermath = MonotonicTime.Span.seconds(10)

    /// The last heartbeat of a leader that could decide, or the start of this replica.
    private var last: (term: Term?, at: MonotonicTime)?
    /// `longestGap`, and more if the link to the leader is slow: a full link passes fewer heartbeats.
    private var allowedGap = longestGap
    private var availableNanoseconds: UInt64 = 0
    private var unavailableNanoseconds: UInt64 = 0
    private(set) var delayedAt: MonotonicTime?
    /// The records that this replica has refused as the leader, although nothing was wrong with them.
    private(set) var refused: UInt64 = 0
    /// The payments that it has rejected as timed out or offline, in the aftermath of a delay.
    private(set) var bankTimeouts: UInt64 = 0

    var availableSeconds: Double { Double(availableNanoseconds) / 1e9 }

    func unavailableSeconds(now: MonotonicTime) -> Double {
        let open = silence(now: now)
        return Double(unavailableNanoseconds + (open > allowedGap ? open.nanoseconds : 0)) / 1e9
    }

    /// For how long no leader has said that it can decide.
    func silence(now: MonotonicTime) -> MonotonicTime.Span { now - (last?.at ?? now) }

    /// The time counts from the first call.
    mutating func start(now: MonotonicTime) { last = last ?? (nil, now) }

    /// The leader of this term has said that it can decide payments.
    ///
    /// - Parameter delay: of the link to the leader.
    mutating func heardLeader(of term: Term, delay: MonotonicTime.Span, now: MonotonicTime) {
        defer { (last, allowedGap) = ((term, now), Self.longestGap + delay) }
        guard let last else { return }
        let gap = now - last.at
        if gap > allowedGap || term != last.term ?? term {
            unavailableNanoseconds += gap.nanoseconds
            noteDelay(now: now)
        } else {
            availableNanoseconds += gap.nanoseconds
        }
    }

    /// Authorisation requests or responses may have waited in the shard.
    mutating func noteDelay(now: MonotonicTime) { delayedAt = now }

    mutating func countRefused(_ records: Int, now: MonotonicTime) {
        refused += UInt64(records)
        noteDelay(now: now)
    }

    /// Call this for each entry that the leader applies. It looks at the decisions only after a delay.
    mutating func count(_ decisions: [Decision], now: MonotonicTime) {
        let isSilent = silence(now: now) > Self.longestGap
        guard isSilent || delayedAt.map({ now - $0 < Self.aftermath }) == true else { return }
        let timeouts = Outcome.debtorTimeout.rawValue...Outcome.creditorOffline.rawValue
        bankTimeouts += UInt64(decisions.count { timeouts.contains($0.outcomeCode) && $0.status == .decided })
    }
}
