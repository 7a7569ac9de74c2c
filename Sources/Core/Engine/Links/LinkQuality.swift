import SuanpanClearingModel

/// Tells a slow link to a peer from a long one. Little bandwidth, lost packets and a detour all show as *lag*: the time
/// by which a round trip takes longer than the shortest one since this node's start.
///
/// The larger lag of the two ends counts. Only the receiver notices a short stall, and an end that has restarted during
/// a fault does not know the shorter round trip.
struct LinkQuality {
    /// The round trip between the most distant cities.
    static let longestUsual = MonotonicTime.Span.milliseconds(2 * UInt64(Limits.cityDistance.upperBound))

    /// It is never above `longestUsual`, because both ends may start during a fault.
    private(set) var shortest = longestUsual
    /// What this end has measured last.
    private(set) var ownLag = MonotonicTime.Span.zero
    private(set) var lag = Lag()
    /// Whether the link lags far more than the best link of this node.
    fileprivate(set) var isSlow = false

    /// - Parameters:
    ///   - roundTrip: `nil` = not known, as without a connection.
    ///   - theirs: `ownLag` at the other end.
    mutating func measure(_ roundTrip: MonotonicTime.Span?, theirs: MonotonicTime.Span, now: MonotonicTime) {
        shortest = min(shortest, roundTrip ?? shortest)
        ownLag = MonotonicTime.Span(nanoseconds: (roundTrip ?? shortest).nanoseconds - shortest.nanoseconds)
        lag.add(max(ownLag, theirs), now: now)
    }
}

extension Links {
    /// Runs at every heartbeat.
    func compareLinks() {
        guard context.maySuspect else { return }
        for peer in peers {
            let roundTrip = peer.isConnected ? peer.roundTrip.current(now: now) : nil
            var quality: LinkQuality = peer.quality
            quality.measure(roundTrip, theirs: peer.heartbeat?.lag ?? .zero, now: now)
            peer.quality = quality
        }
        let best = peers.lazy.filter(\.isAlive).map(\.quality.lag.atMost).min()
        for peer in peers {
            let lag = peer.quality.lag.lasting
            let isSlow = peer.isConnected && best.map { lag > max(Lag.harmless, $0 * Lag.factor) } ?? false
            if isSlow, !peer.quality.isSlow {
                context.emit(.linkSlow, ["peer": "\(peer.node)", "milliseconds": "\(Int(lag.milliseconds))"])
            }
            peer.quality.isSlow = isSlow
        }
    }
}

extension Peer {
    /// A new connection has no measured lag yet, but its handshake shows a very slow link.
    var lagAtMost: MonotonicTime.Span {
        let usual = min(delay, LinkQuality.longestUsual)
        return max(quality.lag.atMost, MonotonicTime.Span(nanoseconds: delay.nanoseconds - usual.nanoseconds))
    }
}
