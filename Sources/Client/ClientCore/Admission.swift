import SuanpanClearingModel

/// How many new payments a client has under way in one shard, and how long the others may wait for their turn
/// (docs/internals/overload.md#the-client-sheds-an-overload).
///
/// ```
///   submit ──▶ queue ──room in the window──▶ lanes, socket, log ──▶ reply ──▶ response delay, if reserved
///                └── has waited too long ──▶ `overloaded`
/// ```
/// What is in a socket cannot be shed any more. So the window keeps the queue here, in the client. It follows the rule
/// of FAST TCP (Wei, Jin, Low and Hegde, 2006), with a target for the delay:
///
///     window ← window × ((base delay + target) / measured delay) ^ damping + gain
struct Admission {
    typealias Span = MonotonicTime.Span

    /// In milliseconds. The window grows until payments take this much longer than they do without a queue.
    static let target = 200.0
    /// Replaces `target` while payments are being shed.
    private static let overloadTarget = 150.0
    /// The interval between two adjustments of the window.
    static let period = Span.milliseconds(100)
    /// Window sizes, in records. Each change also adds `gain`, so that senders converge to equal shares.
    private static let firstWindow = 4_096.0
    private static let smallestWindow = 384.0
    private static let gain = 32.0
    /// A change of the window shows only three periods later, so larger steps would make it swing. The damping is a
    /// quarter, but a half while the delay is below its goal by more than this factor.
    private static let farBelowGoal = 3.0
    /// The factors by which one period may change the window. It also stays within the larger one of what was used.
    private static let steps = 0.8...2.0
    /// A delay may have another cause than this client, such as a node that catches up. So the window keeps room for
    /// what the shard has lately served in this many targets.
    private static let keptTargets = 1.5
    /// In milliseconds: the time constants with which the known throughput rises and falls.
    private static let rateMemory = (rising: 1_000.0, falling: 10_000.0)
    /// How long a payment may wait in the queue while the shard replies. The backlog of a failover drains in less.
    static let burstWait = Span.milliseconds(400)
    /// Replaces `burstWait` during an overload, as in CoDel: a standing queue only adds delay.
    private static let overloadWait = Span.milliseconds(100)
    /// An overload is over when no payment has been shed for this long.
    private static let overloadMemory = Span.seconds(1)

    var queue = Lane()
    var queuedRequests = 0
    /// The requests that were admitted and have not ended, and the number of their records.
    private var requests = 0
    private var records = 0
    private var window = firstWindow
    /// Smoothed throughput, in records per millisecond.
    private var rate = 0.0
    /// The reserved payments that probably still wait for the network, and the leader's last `responseDelay`.
    private var reserved = 0.0
    private var responseDelay = Span.zero
    private var decayedAt = MonotonicTime(0)
    private var base = BaseDelay()
    private var sample = Sample(began: MonotonicTime(0))
    /// Since when the shard replies without a long pause.
    private var servesSince = MonotonicTime(0)
    private var shedAt: MonotonicTime?

    /// The waits for replies in one period.
    private struct Sample {
        var began: MonotonicTime
        var sum = Span.zero
        var count = 0
        var shortest: Span?
        var distance: Span?
        /// The most records that were under way.
        var peak = 0.0
        var ended = 0.0
    }

    private var used: Double { Double(records) + reserved }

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
    /// - Parameters:
    ///   - isRetry: whether the reply may belong to an earlier try. Then `wait` may be too short, and must not lower
    ///     the base (Karn's algorithm).
    ///   - distance: see `BaseDelay.distance`.
    mutating func replied(
        after wait: Span, isRetry: Bool = false, reserved count: Int, responseDelay: Span, distance: Span? = nil,
        now: MonotonicTime
    ) {
        if let distance { sample.distance = distance }
        if now != base.repliedAt { advance(to: now) }
        if now - base.repliedAt > Self.burstWait { servesSince = now }
        base.replied(after: wait, now: now)
        if count > 0 { self.responseDelay = responseDelay }
        if responseDelay > .zero { reserved += Double(count) }
        sample.sum = sample.sum + wait
        sample.count += 1
        if !isRetry { sample.shortest = min(sample.shortest ?? wait, wait) }
    }

    /// Lets time pass, and adjusts the window once in each period that has had a reply.
    mutating func advance(to now: MonotonicTime) {
        endReservations(now)
        guard now - sample.began >= Self.period, let shortest = sample.shortest else { return }
        if let distance = sample.distance { base.note(distance: distance.milliseconds) }
        let hasNewWay = base.measureReplies(
            shortest: shortest.milliseconds, isWindowSmallest: window <= Self.smallestWindow,
            isWindowFull: sample.peak >= window)
        if hasNewWay { window = max(window, rate * (base.reply + base.response + Self.target)) }
        let meanReply = sample.sum.milliseconds / Double(sample.count)
        let response = reserved >= 1 ? responseDelay.milliseconds : 0
        if response > 0 { base.measureResponses(delay: response, meanReply: meanReply) }
        measureRate(now)
        adjustWindow(
            measured: meanReply + response, base: base.total(withResponse: response > 0),
            target: isOverloaded(now) ? Self.overloadTarget : Self.target)
        sample = Sample(began: now, peak: used)
    }

    /// The client is not told when a reserved payment ends. So each counts for about the response delay.
    private mutating func endReservations(_ now: MonotonicTime) {
        let (elapsed, delay) = ((now - decayedAt).milliseconds, responseDelay.milliseconds)
        guard elapsed > 0 else { return }
        reserved = elapsed < delay ? reserved * (1 - elapsed / delay) : 0
        decayedAt = now
    }

    private mutating func measureRate(_ now: MonotonicTime) {
        let length = (now - sample.began).milliseconds
        let change = sample.ended / length - rate
        rate += change * min(length / (change > 0 ? Self.rateMemory.rising : Self.rateMemory.falling), 1)
    }

    /// All times are in milliseconds.
    private mutating func adjustWindow(measured: Double, base: Double, target: Double) {
        let ratio = (base + target) / max(measured, .leastNormalMagnitude)
        let damped = ratio > Self.farBelowGoal ? ratio.squareRoot() : ratio.squareRoot().squareRoot()
        let wanted = window * min(max(damped, Self.steps.lowerBound), Self.steps.upperBound) + Self.gain
        let kept = rate * (target * Self.keptTargets + min(base - self.base.reply, target))
        // A window that is not used says nothing about what the shard can take.
        let largest = max(sample.peak * Self.steps.upperBound, Self.firstWindow)
        window = max(min(max(wanted, kept), largest), Self.smallestWindow)
    }

    /// Whether a payment that has been in the queue since this time ends now. While the shard does not reply at all,
    /// it is not overloaded but down, and payments wait for their deadlines.
    mutating func sheds(queuedAt: MonotonicTime, now: MonotonicTime) -> Bool {
        guard base.repliedAt - max(queuedAt, servesSince) > (isOverloaded(now) ? Self.overloadWait : Self.burstWait)
        else { return false }
        shedAt = now
        return true
    }

    /// Whether a new payment ends without entering the queue, which costs the sender much less.
    ///
    /// - Parameter queuedAt: when the oldest payment entered the queue.
    mutating func shedsAtOnce(queuedAt: MonotonicTime, now: MonotonicTime) -> Bool {
        let isServing = (now - base.repliedAt).milliseconds < Self.target
        guard isOverloaded(now), isServing, (now - queuedAt) * 2 > Self.overloadWait else { return false }
        shedAt = now
        return true
    }

    private func isOverloaded(_ now: MonotonicTime) -> Bool { shedAt.map { now - $0 < Self.overloadMemory } ?? false }
}
