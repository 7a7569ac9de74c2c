import SuanpanClearingModel

// The leader's wall clock becomes ledger time, which never goes back, closes business days and lets requests expire. So
// a leader timestamps no entry before it has compared its clock with a quorum, and after its clock has jumped.
//
//     becomeLeader -> unknown --- near the median ---> agreed --- own wall and monotonic clock part ---> unknown
//                        |                               |
//                        +---- far from the median ------+----> skewed: the caller transfers the leadership
//
// The replies to heartbeats contain the voters' clocks. The first heartbeats leave together with the first entry of the
// term. So the comparison delays nothing: a new leader has to wait for the commit of that entry anyway.
//
// Example: voters 1, 2 and 3. Voter 1 leads, and its clock is 3 days ahead. Voter 2 replies. Nobody can tell which of
// two clocks is wrong, so 1 waits. Voter 3 replies. The median is now 3 days behind, so 1 transfers leadership. If 3 is
// down, 1 transfers leadership to 2 after a while. With two clocks the earlier one should lead: it does no lasting
// harm, but a business day that was closed too early never opens again.

/// What a leader knows about its own wall clock in this term.
enum LeaderClock: Sendable {
    /// Not compared in this term, or not since the clock jumped.
    case unknown
    /// At this moment (of both clocks) the wall clock was near the median: `aheadMicros` microseconds ahead of it.
    case agreed(aheadMicros: Int64, at: MonotonicTime, wall: WallTime)
    case skewed

    /// Whether the clock was compared, and wall clock and monotonic clock have moved on together since then.
    func stands(now: MonotonicTime, wall: WallTime) -> Bool {
        guard case .agreed(let ahead, let at, let then) = self else { return false }
        return (ahead + RaftReplica.drift(from: (at, then), to: (now, wall))).magnitude <= Limits.clockTolerance
    }
}

extension RaftReplica {
    private enum ClockComparison {
        case unknown
        case near(aheadMicros: Int64)
        case far
        /// Half of the known clocks agree with this leader's clock; the other half is earlier.
        case split
    }

    /// The two middle values of all voters' clocks, relative to this leader's clock, which itself counts as 0. Both are
    /// the same if the number of clocks is odd. `nil` while fewer than a quorum are known.
    private var middleClocks: (low: Int64, high: Int64)? {
        guard role == .leader else { return nil }
        var ahead: [Int64] = []
        for voter in memberships.current.voters {
            if voter == me {
                ahead.append(0)
            } else if let position = follower(voter), let clock = followers[position].clock,
                now - clock.at < Limits.electionTimeoutMaximum + delay(of: voter)
            {
                ahead.append(clock.aheadMicros)
            }
        }
        guard !ahead.isEmpty, ahead.count >= memberships.current.quorum else { return nil }
        ahead.sort()
        return (ahead[(ahead.count - 1) / 2], ahead[ahead.count / 2])
    }

    /// By how many microseconds this leader's wall clock is ahead of the median of all voters' clocks. `nil` on other
    /// replicas, and while fewer than a quorum of the clocks are known.
    ///
    /// With an even number of clocks, the nearer one of the two middle clocks counts: one of them may be wrong.
    package var clockSkewMicros: Int64? {
        guard let (low, high) = middleClocks else { return nil }
        return low.magnitude <= high.magnitude ? -low : -high
    }

    private func compareClocks() -> ClockComparison {
        guard let (low, _) = middleClocks, let skew = clockSkewMicros else { return .unknown }
        if skew.magnitude > Limits.clockTolerance { return .far }
        return low < -Int64(Limits.clockTolerance) ? .split : .near(aheadMicros: skew)
    }

    /// Whether this replica may propose an entry with this wall clock now.
    ///
    /// O(1). The function is `mutating` only to avoid a copy of the replica: the engine calls it after every loop
    /// iteration.
    package mutating func mayPropose(now: MonotonicTime, wall: WallTime) -> Bool {
        role == .leader && transfer == nil && !isFull && clock.stands(now: now, wall: wall)
    }

    /// Whether this wall clock may become the time of an entry: it was compared in this term and has not jumped since.
    package func mayStamp(now: MonotonicTime, wall: WallTime) -> Bool {
        role == .leader && clock.stands(now: now, wall: wall)
    }

    /// Adopts the result of the comparison. Nothing changes if the voters' clocks give no result.
    mutating func checkClock() {
        switch compareClocks() {
        case .near(let ahead): clock = .agreed(aheadMicros: ahead, at: now, wall: wall)
        case .far:
            clock = .skewed
            RareEvent.clockSkewed.happened()
        case .split, .unknown: break
        }
    }

    /// If the wall clock jumped, or drifted too far from the monotonic clock, the leader probes all clocks again.
    mutating func watchOwnClock() {
        guard role == .leader else { return }
        let jump = Self.drift(from: clockSeen, to: (now, wall))
        let jumped = jump.magnitude > Limits.clockTolerance
        clockSeen = (now, wall)
        if case .agreed = clock, !clock.stands(now: now, wall: wall) { clock = .unknown } else if !jumped { return }
        clock = .unknown
        for position in followers.indices { followers[position].forgetClock(jump: jump) }
        heartbeatDue = now
    }

    // MARK: - Leadership transfer

    /// Whether another voter's clock is better. If the clocks are split, the leader first waits until every live voter
    /// must have replied.
    package var hasWrongClock: Bool {
        switch clock {
        case .agreed: false
        case .skewed: true
        case .unknown: if haveAllReplied, case .split = compareClocks() { true } else { false }
        }
    }

    private var haveAllReplied: Bool {
        followers.allSatisfy { now - leaderSince >= Limits.electionTimeoutMinimum + delay(of: $0.replica) }
    }

    /// Whether a follower's clock allows it to lead: it agrees with this leader's, or else with the median.
    func hasFitClock(_ follower: FollowerProgress) -> Bool {
        guard hasWrongClock else { return follower.clock?.aheadMicros.magnitude ?? 0 <= Limits.clockTolerance }
        guard let (low, high) = middleClocks, let sample = follower.clock else { return false }
        let wanted = if case .far = compareClocks(), high.magnitude < low.magnitude { high } else { low }
        return (sample.aheadMicros - wanted).magnitude <= Limits.clockTolerance
    }

    // MARK: - Samples

    /// Reads a follower's clock from the reply to a heartbeat (Cristian, 1989).
    ///
    /// The follower has read it at some moment of the round trip: a queue may have held up either direction. So the
    /// reply gives a range. The leader keeps what it has believed so far, as far as the range allows that.
    mutating func sampleClock(_ position: Int, _ theirs: WallTime, _ report: RaftMessage.FollowerReport) {
        let sentAt = followers[position].takeClockProbe(report.sequence)
        guard let sentAt, wall > .zero, theirs > .zero else { return }
        let least = Self.micros(theirs) - Self.micros(wall)
        let believed = followers[position].expectedAheadMicros
        let ahead = min(max(believed, least), least + Self.micros(now - sentAt))
        followers[position].clock = (ahead, now)
        followers[position].expectedAheadMicros = ahead
        if case .unknown = clock { checkClock() }
    }

    /// By how many microseconds the wall clock moved further than the monotonic clock.
    fileprivate static func drift(
        from then: (at: MonotonicTime, wall: WallTime), to now: (at: MonotonicTime, wall: WallTime)
    ) -> Int64 {
        micros(now.wall) - micros(then.wall) - micros(now.at - then.at)
    }

    // Clocks of our time show less than 2^53 microseconds. Larger values are wrong in any case.
    private static func micros(_ wall: WallTime) -> Int64 { Int64(min(wall.rawValue, 1 << 53)) }
    private static func micros(_ span: MonotonicTime.Span) -> Int64 { Int64(min(span.nanoseconds / 1_000, 1 << 53)) }
}
