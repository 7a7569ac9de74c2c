import SuanpanClearingModel

/// How long a shard's payments take without a queue. Whatever they take longer, `Admission` treats as a queue.
///
/// The base is the shortest wait for a reply so far, as in TCP Vegas. A slow bank, a slow quorum and a longer way to
/// the quorum raise it, because holding payments back would shorten none of these.
struct BaseDelay {
    typealias Span = MonotonicTime.Span

    /// A slow quorum decides in bursts. Without any queue, a record waits for up to three of them: for the write
    /// batches that the log has in flight, and for its own. One more is the margin.
    private static let awaitedBursts = 4.0
    /// The weights of one period in the moving averages. The base of replies follows quickly, because the window is at
    /// its smallest meanwhile. That of responses follows slowly, so that a passing queue does not become its base.
    private static let replyWeight = 1.0 / 4
    private static let responseWeight = 1.0 / 8
    /// A leader is prompt while its replies queue for less than this.
    private static let promptQueue = Admission.target / 4

    /// The wait for a reply, and the banks' response delay, in milliseconds. They begin low, because a client may meet
    /// a queue from its first payment on. Only `distance` raises them at once.
    private(set) var reply = Admission.target / 2
    private(set) var response = 0.0
    /// The round trips from the client to the leader, and from there to its quorum, in milliseconds. This is the
    /// shortest sum so far, because a node that starts on a busy machine may take its queues for distance.
    private var shortestDistance: Double?
    private var distance: Double { shortestDistance ?? 0 }
    private var detour = Detour()
    /// When the replies last went on after a pause of more than a period. If a burst came before that pause too, the
    /// milliseconds by which it exceeded the period.
    private var burst = (began: MonotonicTime(0), pause: 0.0)
    private(set) var repliedAt = MonotonicTime(0)

    /// Whether all replies since the last pause came within one period.
    private var isInBurst: Bool { repliedAt - burst.began < Admission.period }
    private var burstWait: Double { isInBurst ? Self.awaitedBursts * burst.pause : 0 }

    /// The whole base, in milliseconds.
    ///
    /// - Parameter withResponse: whether the payments also wait for their banks.
    func total(withResponse: Bool) -> Double { reply + burstWait + (withResponse ? max(response, burstWait) : 0) }

    mutating func note(distance: Double) { shortestDistance = min(shortestDistance ?? distance, distance) }

    mutating func replied(after wait: Span, now: MonotonicTime) {
        if case let pause = min(now - repliedAt, wait), pause > Admission.period {
            burst = (now, isInBurst ? pause.milliseconds - Admission.period.milliseconds : 0)
        }
        repliedAt = now
    }

    /// Call this at the end of each period.
    ///
    /// - Parameters:
    ///   - shortest: the shortest wait for a reply in the period, in milliseconds.
    ///   - isWindowSmallest: then this client causes no queue, so the disk or the network has become slower.
    /// - Returns: whether the way has become longer or shorter at once.
    mutating func measureReplies(shortest: Double, isWindowSmallest: Bool, isWindowFull: Bool) -> Bool {
        reply = min(max(reply, distance), shortest)
        if isWindowSmallest { reply += (shortest - reply) * Self.replyWeight }
        guard let new = detour.newBase(wait: shortest, base: reply, isWindowFull: isWindowFull) else { return false }
        // The response of a bank takes the same way through the log.
        response = max(response + new - reply, 0)
        reply = new
        return true
    }

    /// If the leader replies promptly, a lasting response delay comes from the banks, and not from a queue.
    mutating func measureResponses(delay: Double, meanReply: Double) {
        // A response takes the same way as a payment.
        response = max(response, min(distance, delay))
        let isPrompt = meanReply < total(withResponse: false) + Self.promptQueue
        if isPrompt || delay < response { response += (delay - response) * Self.responseWeight }
    }
}

/// Recognises a longer way to the quorum: the wait for replies jumps, and then keeps its level. A queue would go on
/// growing, or drain. Only a full window can hold a queue level, and that mistake shows when the wait rises with the
/// window. All times are in milliseconds.
private struct Detour {
    /// The least jump. `Admission` tolerates a smaller one anyway.
    private static let jump = Admission.target / 2
    /// Waits that differ by no more than this share are level.
    private static let levelTolerance = 1.0 / 16
    /// In periods: how long the level must last, also with a full window, and how soon after the jump it must be there.
    private static let levelPeriods = (usual: 3, withFullWindow: 5, within: 10)

    /// The periods since the wait was last near its base; `nil` = what followed was no detour.
    private var periods: Int?
    private var level = (wait: 0.0, periods: 0)
    /// The base before the detour, until that ends. So a mistake cannot raise the base again and again.
    private var earlierBase: Double?
    /// The periods in a row in which a full window has met a queue.
    private var queuedPeriods = 0

    /// Returns the new base, if it changes. Call this once for each period.
    mutating func newBase(wait: Double, base: Double, isWindowFull: Bool) -> Double? {
        let isLevel = abs(wait - level.wait) <= level.wait * Self.levelTolerance
        level = isLevel ? (level.wait, level.periods + 1) : (wait, 1)
        queuedPeriods = isWindowFull && wait >= base + Self.jump / 2 ? queuedPeriods + 1 : 0
        guard wait >= (earlierBase ?? base) + Self.jump / 2 else {
            (periods, earlierBase) = (0, nil)
            return nil
        }
        guard earlierBase == nil else { return queuedPeriods >= Self.levelPeriods.usual ? earlierBase.take() : nil }
        // The jump may fall into the first period.
        periods = periods.flatMap {
            $0 == 0 || $0 < Self.levelPeriods.within && wait >= base + Self.jump ? $0 + 1 : nil
        }
        let needed = isWindowFull ? Self.levelPeriods.withFullWindow : Self.levelPeriods.usual
        guard let count = periods, min(count, level.periods) >= needed else { return nil }
        (periods, earlierBase, queuedPeriods) = (nil, base, 0)
        return wait
    }
}
