import SuanpanClearingModel

/// Decides in which loop iterations a node closes the entries of all its shards, and sends their credits. Such an
/// iteration ends a *round*. Its entries share one write to each peer, and one sync on every node
/// (docs/internals/overload.md#rounds).
///
/// While requests come one at a time, every iteration ends a round. When a request meets an earlier one that is
/// undecided, the node is *loaded*: a round then waits for the next tick, or for `Limits.roundRecords`. A node whose
/// ticks come late is *starved* of CPU time. It also waits for the round before, and so makes fewer and larger rounds.
///
/// Callers that wait for their replies send nothing meanwhile. So a node whose waits gather nothing stops waiting.
final class Batching {
    /// How long the node counts as loaded after two requests have met, and as busy after it has applied an entry.
    private static let memory = MonotonicTime.Span.milliseconds(100)
    /// After so many useless waits in a row, the node does not wait for this long.
    private static let uselessLimit = 8
    private static let pause = MonotonicTime.Span.seconds(1)
    /// The longest wait for the round before.
    private static let longestRound = MonotonicTime.Span.milliseconds(30)

    /// The last tick of a loaded node, and until when it counts as starved because a tick was late.
    private var tickedAt: MonotonicTime?
    private var starvedUntil = MonotonicTime(0)
    private var roundBegan = MonotonicTime(0)
    private var busyUntil = MonotonicTime(0)
    private var loadedUntil = MonotonicTime(0)
    private var pausedUntil = MonotonicTime(0)
    /// The records that the node had accepted in all, at the end of the last iteration and round.
    private var accepted = (iteration: UInt64(0), round: UInt64(0))
    /// Whether records were undecided at the end of the last iteration.
    private var hadUndecided = false
    /// When the node last accepted a record.
    private var acceptedAt = MonotonicTime(0)
    private var uselessWaits = 0

    func isBusy(_ now: MonotonicTime) -> Bool { now < busyUntil }

    func noteWork(_ now: MonotonicTime) { busyUntil = now + Self.memory }

    /// Whether this iteration ends a round. Call it once in each.
    ///
    /// - Parameters:
    ///   - records: how many records the node has accepted since its start.
    ///   - undecided: how many of them are undecided now.
    func endsRound(now: MonotonicTime, isTick: Bool, records: UInt64, undecided: Int) -> Bool {
        if records > accepted.iteration {
            noteWork(now)
            acceptedAt = now
            if hadUndecided, now >= pausedUntil { loadedUntil = now + Self.memory }
        }
        accepted.iteration = records
        hadUndecided = undecided > 0
        if isTick {
            if let tickedAt, now - tickedAt > Limits.tickInterval * 3 { starvedUntil = now + Self.memory * 2 }
            tickedAt = now < loadedUntil ? now : nil
        }
        if now < loadedUntil, records - accepted.round < Limits.roundRecords {
            let awaitsRound =
                now < starvedUntil && undecided > records - accepted.round && now - roundBegan < Self.longestRound
            guard isTick, !awaitsRound else { return false }
            if records > accepted.round { judgeWait(now, gathered: records - accepted.round) }
        }
        accepted.round = records
        roundBegan = now
        return true
    }

    /// A wait was useless if it has gathered few records, and none in its second half.
    private func judgeWait(_ now: MonotonicTime, gathered: UInt64) {
        let isUseless = gathered < Limits.tickRecords && (now - acceptedAt) * 2 >= Limits.tickInterval
        uselessWaits = isUseless ? uselessWaits + 1 : 0
        if uselessWaits == Self.uselessLimit {
            loadedUntil = now
            pausedUntil = now + Self.pause
            uselessWaits = 0
        }
    }
}
