import SuanpanClearingModel

/// Decides in which loop iterations a node closes the entries of all its shards, and sends their credits. Such an
/// iteration ends a *round*. Its entries share one write to each peer, and one sync on every node
/// (docs/internals/decisions/0033-rounds.md).
///
/// While requests come one at a time, every iteration ends a round. When a request meets an earlier one that is
/// undecided, the node is *loaded*, and its rounds wait:
///
/// | records since the last round | the round ends |
/// | --- | --- |
/// | `Limits.roundRecords` | at once |
/// | `Limits.tickRecords` | at the next tick |
/// | fewer | after a tick without new records, or after `Limits.roundTicks` |
///
/// Callers that wait for their replies send nothing meanwhile. So a node whose waits gather nothing stops waiting.
struct Batching {
    /// How long the node counts as loaded after two requests have met, and as busy after it has applied an entry.
    private static let memory = MonotonicTime.Span.milliseconds(100)
    /// After so many useless waits in a row, the node does not wait for this long.
    private static let (uselessLimit, pause) = (4, MonotonicTime.Span.seconds(1))

    private var busyUntil = MonotonicTime(0)
    private var loadedUntil = MonotonicTime(0)
    private var pausedUntil = MonotonicTime(0)
    /// The records that the node had accepted in all, at the end of the last iteration, tick and round.
    private var accepted = (iteration: UInt64(0), tick: UInt64(0), round: UInt64(0))
    /// Whether records were undecided at the end of the last iteration.
    private var hadUndecided = false
    /// The ticks of this round that have found new records.
    private var ticks = 0
    private var uselessWaits = 0

    func isBusy(_ now: MonotonicTime) -> Bool { now < busyUntil }

    mutating func noteWork(_ now: MonotonicTime) { busyUntil = now + Self.memory }

    /// Whether this iteration ends a round. Call it once in each.
    ///
    /// - Parameters:
    ///   - records: how many records the node has accepted since its start.
    ///   - hasUndecided: whether some of them are undecided now.
    mutating func endsRound(now: MonotonicTime, isTick: Bool, records: UInt64, hasUndecided: Bool) -> Bool {
        if records > accepted.iteration {
            noteWork(now)
            if hadUndecided, now >= pausedUntil { loadedUntil = now + Self.memory }
        }
        (accepted.iteration, hadUndecided) = (records, hasUndecided)
        if now < loadedUntil, records - accepted.round < Limits.roundRecords {
            guard isTick, endsAtTick(now, records) else { return false }
        }
        if ticks > 1 || records - accepted.round >= Limits.tickRecords { uselessWaits = 0 }
        (accepted.tick, accepted.round, ticks) = (records, records, 0)
        return true
    }

    private mutating func endsAtTick(_ now: MonotonicTime, _ records: UInt64) -> Bool {
        if records > accepted.tick {
            accepted.tick = records
            ticks += 1
            return records - accepted.round >= Limits.tickRecords || ticks == Limits.roundTicks
        }
        if ticks == 1 { uselessWaits += 1 }
        if uselessWaits == Self.uselessLimit { (loadedUntil, pausedUntil, uselessWaits) = (now, now + Self.pause, 0) }
        return true
    }
}

extension Engine {
    /// `tick` is due at the next multiple of this time on the monotonic clock, so that it meets the heartbeats. The
    /// time may become shorter in every loop iteration.
    package var tickInterval: MonotonicTime.Span {
        let isIdle =
            phase == .running && !batching.isBusy(now) && !subscriptions.hasBacklog && !runs.isBuilding
            && groups.all.allSatisfy { $0.raft.leader != nil }
        return isIdle ? Limits.idleTickInterval : Limits.tickInterval
    }
}
