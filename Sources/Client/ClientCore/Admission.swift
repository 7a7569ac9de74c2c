import SuanpanClearingModel

/// How many new payments a client has under way in one shard, and how long the others may wait for their turn
/// (docs/internals/decisions/0044-admission.md).
///
/// ```
///   submit ──▶ queue ──room in the window──▶ lanes, socket, log ──▶ reply ──▶ response delay, if reserved
///                └── has waited too long ──▶ `overloaded`
/// ```
/// What is in a socket cannot be shed any more. So the window keeps the queue here, in the client. It follows the
/// delay, as in FAST TCP (Wei, Jin, Low and Hegde, 2006).
struct Admission {
    typealias Span = MonotonicTime.Span

    /// The window grows until payments take this much longer than they do without a queue.
    private static let target = Span.milliseconds(200)
    /// Replaces `target` while payments are being shed.
    private static let overloadTarget = Span.milliseconds(150)
    /// The interval between two adjustments of the window.
    private static let period = Span.milliseconds(100)
    /// Window sizes, in records. Each change also adds `gain`, so that senders converge to equal shares.
    private static let firstWindow = 4_096.0
    private static let smallestWindow = 384.0
    private static let gain = 32.0
    /// How long a payment may wait in the queue while the shard replies. The backlog of a failover drains in less.
    static let burstWait = Span.milliseconds(400)
    /// Replaces `burstWait` until no payment has been shed for a second: a standing queue only adds delay.
    private static let overloadWait = Span.milliseconds(100)

    var queue = Lane()
    var queuedRequests = 0
    /// The requests that were admitted and have not ended, and the number of their records.
    private var requests = 0
    private var records = 0
    private var window = firstWindow
    /// Smoothed throughput, in records per millisecond. It rises within a second, and falls within ten.
    private var rate = 0.0
    /// The reserved payments that probably still wait for the network, and the leader's last `responseDelay`.
    private var reserved = 0.0
    private var responseDelay = Span.zero
    private var decayedAt = MonotonicTime(0)
    /// The wait for a reply, and the response delay, without a queue. In nanoseconds. They begin low, because a
    /// client may meet a queue from its first payment on.
    private var replyBase = target.nanoseconds / 2
    private var responseBase = UInt64(0)
    private var sample = Sample(began: MonotonicTime(0))
    private var detour = Detour()
    /// Since when the shard replies without a long pause, and when it last did.
    private var servesSince = MonotonicTime(0)
    private var repliedAt = MonotonicTime(0)
    private var shedAt: MonotonicTime?
    /// When the replies last went on after a pause of more than a period. If a burst came before that pause too, the
    /// nanoseconds by which it exceeded the period.
    private var burst = (began: MonotonicTime(0), pause: UInt64(0))

    /// The waits for replies in one period, in nanoseconds.
    private struct Sample {
        var began: MonotonicTime
        var sum: UInt64 = 0
        var count: UInt64 = 0
        var least = UInt64.max
        /// The most records that were under way.
        var peak = 0.0
        var ended = 0.0
    }

    private var used: Double { Double(records) + reserved }

    /// Whether all replies since the last pause came within one period.
    private var isInBurst: Bool { repliedAt - burst.began < Self.period }

    /// A second request may always follow a large one, so that the pipeline does not run empty.
    var hasRoom: Bool { used < window || requests < 2 && reserved < window }

    mutating func admit(_ count: Int) {
        requests += 1
        records += count
        sample.peak = max(sample.peak, used)
    }

    mutating func end(_ count: Int) {
        requests -= 1
        records -= count
        sample.ended += Double(count)
    }

    /// The leader has replied to an admitted request after `wait`, and has reserved so many of its payments.
    ///
    /// - Parameter isRetry: whether the reply may belong to an earlier try. Then `wait` may be too short, and must not
    ///   lower the base (Karn's algorithm).
    mutating func replied(
        after wait: Span, isRetry: Bool = false, reserved count: Int, responseDelay: Span, now: MonotonicTime
    ) {
        if now != repliedAt { advance(to: now) }
        if now - repliedAt > Self.burstWait { servesSince = now }
        if case let pause = min(now - repliedAt, wait), pause > Self.period {
            burst = (now, isInBurst ? pause.nanoseconds - Self.period.nanoseconds : 0)
        }
        repliedAt = now
        if count > 0 { self.responseDelay = responseDelay }
        if responseDelay > .zero { reserved += Double(count) }
        let delay = wait.nanoseconds
        sample.sum = sample.sum + delay
        sample.count += 1
        if !isRetry { sample.least = min(sample.least, delay) }
    }

    /// The client is not told when a reserved payment ends. So each counts for about the response delay.
    mutating func advance(to now: MonotonicTime) {
        let delay = responseDelay.milliseconds
        let elapsed = (now - decayedAt).milliseconds
        if elapsed > 0 {
            reserved = elapsed < delay ? reserved * (1 - elapsed / delay) : 0
            decayedAt = now
        }
        guard now - sample.began >= Self.period, sample.least < .max else { return }
        replyBase = min(replyBase, sample.least)
        // This client causes no queue with so little under way. So the disk or the network has become slower.
        if window <= Self.smallestWindow { replyBase += (sample.least - replyBase) / 4 }
        if let base = detour.newBase(wait: sample.least, base: replyBase, isWindowFull: sample.peak >= window) {
            // The response of a bank takes the same way through the log.
            responseBase = max(responseBase + base, replyBase) - replyBase
            replyBase = base
            window = max(window, rate * (Span(nanoseconds: replyBase + responseBase) + Self.target).milliseconds)
        }
        // A slow quorum decides in bursts. Without any queue, a record waits for up to three of them: for the write
        // batches that the log has in flight, and for its own. One more is the margin.
        let bursts = isInBurst ? 4 * burst.pause : 0
        var base = replyBase + bursts
        var measured = sample.sum / sample.count
        if reserved >= 1, case let response = responseDelay.nanoseconds, response > 0 {
            // If the leader replies promptly, a lasting response delay comes from the banks, and not from a queue.
            let isPrompt = measured < base + Self.target.nanoseconds / 4
            if isPrompt || response < responseBase { responseBase = (7 * responseBase + response) / 8 }
            base = base + max(responseBase, bursts)
            measured = measured + response
        }
        let target = isOverloaded(now) ? Self.overloadTarget : Self.target
        let ratio = Double(base + target.nanoseconds) / Double(measured + 1)
        // Near the target, a change shows only three periods later. Larger steps would make the window swing.
        let factor = ratio > 3 ? ratio.squareRoot() : ratio.squareRoot().squareRoot()
        let length = (now - sample.began).milliseconds
        let change = sample.ended / length - rate
        rate += change * min(length / (change > 0 ? 1_000 : 10_000), 1)
        // A delay may have another cause, such as a node that catches up. Then a small window only loses throughput.
        let floor = rate * (target.milliseconds * 1.5 + min(Span(nanoseconds: base - replyBase), target).milliseconds)
        let wanted = max(window * min(max(factor, 0.8), 2) + Self.gain, floor)
        // A window that is not used says nothing about what the shard can take.
        window = max(min(wanted, max(2 * sample.peak, Self.firstWindow)), Self.smallestWindow)
        sample = Sample(began: now, peak: used)
    }

    /// Whether a payment that has been in the queue since this time ends now. While the shard does not reply at all,
    /// it is not overloaded but down, and payments wait for their deadlines.
    mutating func sheds(queuedAt: MonotonicTime, now: MonotonicTime) -> Bool {
        guard repliedAt - max(queuedAt, servesSince) > (isOverloaded(now) ? Self.overloadWait : Self.burstWait)
        else { return false }
        shedAt = now
        return true
    }

    /// Whether a new payment ends without entering the queue, which costs the sender much less.
    ///
    /// - Parameter queuedAt: when the oldest payment entered the queue.
    mutating func shedsAtOnce(queuedAt: MonotonicTime, now: MonotonicTime) -> Bool {
        guard isOverloaded(now), now - repliedAt < Self.target, (now - queuedAt) * 2 > Self.overloadWait else {
            return false
        }
        shedAt = now
        return true
    }

    private func isOverloaded(_ now: MonotonicTime) -> Bool { shedAt.map { now - $0 < .seconds(1) } ?? false }
}
