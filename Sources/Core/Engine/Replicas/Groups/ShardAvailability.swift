import SuanpanClearingModel
import SuanpanRaft

/// What one replica knows about the availability of its shard.
///
/// The leader says in each notice whether it can decide payments. Every replica adds up the times between such notices.
/// So the figures outlive the leader, and a shard without any leader is seen to be unavailable.
struct ShardAvailability {
    /// A longer time between two notices does not count as available. Notices leave every heartbeat interval.
    static let longestGap = Limits.heartbeatInterval * 5
    /// For so long after a delay in the shard, the timeouts of its banks count as the network's failures.
    private static let aftermath = MonotonicTime.Span.seconds(10)

    /// The last notice of a leader that could decide, or the start of this replica.
    private var last: (term: Term?, at: MonotonicTime)?
    private var (availableNanoseconds, unavailableNanoseconds): (UInt64, UInt64) = (0, 0)
    private(set) var delayedAt: MonotonicTime?
    /// The records that this replica has refused as the leader, although nothing was wrong with them.
    private(set) var refused: UInt64 = 0
    /// The payments that it has rejected as timed out or offline, in the aftermath of a delay.
    private(set) var bankBlamed: UInt64 = 0

    var availableSeconds: Double { Double(availableNanoseconds) / 1e9 }

    func unavailableSeconds(now: MonotonicTime) -> Double {
        let open = silence(now: now)
        return Double(unavailableNanoseconds + (open > Self.longestGap ? open.nanoseconds : 0)) / 1e9
    }

    /// For how long no leader has said that it can decide.
    func silence(now: MonotonicTime) -> MonotonicTime.Span { now - (last?.at ?? now) }

    /// The time counts from the first call.
    mutating func start(now: MonotonicTime) { last = last ?? (nil, now) }

    /// The leader of this term has said that it can decide payments.
    mutating func heardLeader(of term: Term, now: MonotonicTime) {
        defer { last = (term, now) }
        guard let last else { return }
        let gap = now - last.at
        if gap > Self.longestGap || term != last.term ?? term {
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
        let blaming = Outcome.debtorTimeout.rawValue...Outcome.creditorOffline.rawValue
        bankBlamed += UInt64(decisions.count { blaming.contains($0.outcomeCode) && $0.status == .decided })
    }
}

extension Engine {
    /// Whether this node leads the shard, and has been unable to decide for two seconds.
    package func isStalled(_ shard: ShardID) -> Bool {
        guard let group = groups[shard], group.isLeader else { return false }
        let silence = group.clearing.flatMap { canDecide($0) ? nil : $0.availability.silence(now: now) }
        return silence ?? stall(of: group) >= .seconds(2)
    }

    /// Whether this node leads the shard, and would decide a payment that came now.
    func canDecide(_ shard: ClearingShard) -> Bool {
        let group = shard.group
        guard group.isReady, !isDiskFull, !shard.areRunsBehind, !shard.ledger.openDays.isEmpty,
            now < shard.rules.paysUntil, group.mayStamp(in: self), stall(of: group) < .milliseconds(500)
        else { return false }
        return Quorum.outcome(of: group.raft.membership) { voter in
            voter.node == me.node || peer(voter.node)?.heardAt.map { now - $0 < ShardAvailability.longestGap } == true
        } == .won
    }

    /// How long a leader has waited for its oldest entry that is not applied.
    private func stall(of group: Group) -> MonotonicTime.Span {
        now - ((group.isReady ? group.clearing?.proposed.first?.entry.closedAt : group.leaderSince) ?? now)
    }

    /// Notes what keeps authorisations waiting: a leader that is stalled, or a follower that lags or has just fallen
    /// silent. Runs at every heartbeat.
    func watchDelays() {
        for shard in groups.clearing where shard.isReady {
            var isDelayed = false
            for (position, other) in shard.group.comparison.others.enumerated() {
                guard let heard = peer(other.node)?.heardAt else { continue }
                if now - heard <= ShardAvailability.longestGap,
                    shard.group.applied - other.claim.applied.index <= 2 * Limits.maximumInflightEntries
                {
                    shard.group.comparison.others[position].promptAt = now
                } else if let promptAt = other.promptAt, now - promptAt < .seconds(2) {
                    // After this time, its subscribers have left.
                    isDelayed = true
                }
            }
            if isDelayed || stall(of: shard.group) > ShardAvailability.longestGap {
                shard.availability.noteDelay(now: now)
            }
        }
    }
}
