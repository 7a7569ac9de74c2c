import SuanpanClearingModel

/// Whether the link to a peer is far worse than this node's other links. Little bandwidth, lost packets and a detour
/// all show as *lag*: the time by which a round trip takes longer than the link's shortest one.
///
/// ```
///   good ──lags far more than the others, for 1 s──▶ slow ──lag ends──▶ on probation ──10 s──▶ good
///                                                     ▲──────── lags for 1 s ───┘
/// ```
/// docs/internals/decisions/0057-gray-failures.md has the reasons.
struct LinkQuality {
    typealias Span = MonotonicTime.Span

    /// A shorter lag is harmless. A peer may also be silent for this long.
    private static let harmless = Limits.minimumTimeout
    private static let factor: UInt64 = 4
    private static let patience = Span.seconds(1)
    /// A link counts as slow for this long after its lag, because a new connection begins with an empty queue.
    private static let memory = Span.seconds(3)
    /// The round trip between the most distant cities.
    private static let longestUsual = Span.milliseconds(2 * UInt64(Limits.cityDistance.upperBound))
    /// After this time, a lag is taken for the distance of a new route.
    private static let habituation = Span.seconds(600)

    /// It is never above `longestUsual`, because a node may start during a fault.
    private var shortest = longestUsual
    /// `nil` = not known, as without a connection.
    private(set) var lag: Span?
    /// Since when the link lags too much, and the groups that the peer led then.
    private var lagging: (since: MonotonicTime, led: [ShardID])?
    private var slowAt: MonotonicTime?
    /// The groups that the peer has led over this link when it was slow, until the link passes its probation.
    private var failedGroups: Set<ShardID> = []

    func isSlow(now: MonotonicTime) -> Bool { wasSlow(within: Self.memory, now) }

    /// Whether the link is slow, or was so lately.
    func isOnProbation(now: MonotonicTime) -> Bool { wasSlow(within: Limits.preferredLeaderStable, now) }

    /// The link may look good only because it no longer carries the entries of these groups. Empty while it is full.
    func groupsOnTrial(now: MonotonicTime) -> [ShardID] {
        wasSlow(within: Limits.reportInterval, now) ? [] : failedGroups.sorted()
    }

    func lagsFarMore(than other: Span?) -> Bool {
        guard let lag, let other else { return false }
        return lag > max(Self.harmless, other * Self.factor)
    }

    mutating func measure(roundTrip: Span?) {
        guard let roundTrip else { return lag = nil }
        shortest = min(shortest, roundTrip)
        lag = Span(nanoseconds: roundTrip.nanoseconds - shortest.nanoseconds)
    }

    /// - Parameters:
    ///   - median: the median lag of this node's links.
    ///   - leads: the groups that the peer leads.
    mutating func judge(median: Span?, leads: [NodeHeartbeat.Leadership], now: MonotonicTime) {
        if !isOnProbation(now: now) { failedGroups = [] }
        // If the next leader's links fill up too, that must not acquit this one. Otherwise shards would go in circles.
        guard lagsFarMore(than: failedGroups.isEmpty ? median : .zero) else { return lagging = nil }
        guard let (since, led) = lagging else { return lagging = (now, leads.map(\.shard)) }
        guard now - since >= Self.patience else { return }
        slowAt = now
        failedGroups.formUnion(led + leads.map(\.shard))
        if now - since >= Self.habituation { shortest = Self.longestUsual }
    }

    private func wasSlow(within span: Span, _ now: MonotonicTime) -> Bool { slowAt.map { now - $0 < span } ?? false }
}

extension Links {
    /// Runs at every heartbeat.
    func compareLinks() {
        // After a stall, the peers' heartbeats may still be unread.
        guard linkWatch.maySuspect(now) else { return }
        for peer in peers { peer.quality.measure(roundTrip: peer.isConnected ? peer.roundTrip.current(now: now) : nil) }
        let lags = peers.compactMap(\.quality.lag).sorted()
        let median = lags.isEmpty ? nil : lags[(lags.count - 1) / 2]
        for peer in peers {
            let wasOnProbation = peer.quality.isOnProbation(now: now)
            peer.quality.judge(median: median, leads: peer.heartbeat?.leads ?? [], now: now)
            guard !wasOnProbation, peer.quality.isSlow(now: now), let lag = peer.quality.lag else { continue }
            context.emit(.linkSlow, ["peer": "\(peer.node)", "milliseconds": "\(Int(lag.milliseconds))"])
        }
    }
}
