import SuanpanGatewayModel

/// How many new authorisation requests one bank gets in a page (docs/internals/gateway.md#authorisation-requests).
///
/// A bank sees no new request while it works through a page, and a request usually times out after a second. So a page
/// has only as many as the bank answers in a quarter of a second more than it needs for a short page. No fixed size
/// fits both a bank that answers fifty a second, and one that answers a thousand in one round trip.
package struct PageSize {
    /// The size of the first page, and the least one.
    package static let short = 16
    /// A page is at most so many times as long as the one before.
    private static let growth = 4.0
    private static let extraTime = Duration.milliseconds(250)

    /// When the last page was made.
    package private(set) var shownAt: ContinuousClock.Instant?
    /// How many requests of the last page were new to the bank, and how many it has answered.
    private var new = 0
    private var answered = 0
    private var answeredAt: ContinuousClock.Instant?
    /// How long the bank has needed for its last short page.
    private var shortTime = Duration.zero

    package init() {}

    /// Begins a page, and returns how many new requests it may have.
    package mutating func beginPage(at now: ContinuousClock.Instant) -> Int {
        let size = max(new, answered)
        // A bank that polls again without having answered is not kept busy by its pages.
        var factor = Self.growth
        if let shownAt, let answeredAt, shownAt < answeredAt {
            let time = answeredAt - shownAt
            if size <= Self.short { shortTime = time }
            factor = min(factor, (shortTime + Self.extraTime) / time)
        }
        shownAt = now
        new = 0
        answered = 0
        answeredAt = nil
        return min(max(Self.short, Int(Double(size) * factor)), BulkRequest.maximumItems)
    }

    package mutating func countNewRequest() { new += 1 }

    /// Counts the answer to a request of the last page.
    package mutating func countAnswer(at now: ContinuousClock.Instant) {
        answered += 1
        answeredAt = now
    }

    /// After a pause, the last page says nothing about the bank's pace any more.
    package mutating func restartIfIdle(at now: ContinuousClock.Instant) {
        if let last = answeredAt ?? shownAt, last + .seconds(1) < now { self = PageSize() }
    }
}
