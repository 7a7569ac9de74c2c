import DequeModule
import SuanpanClearingModel

/// By how much a link or a disk is late, from one sample at every heartbeat.
///
/// A lag is *lasting* if it was reached for one second in all within the last ten, and again within the last three. So
/// a single hiccup does not count, and good samples between the bad ones, as with lost packets, do not hide a fault.
package struct Lag {
    package typealias Span = MonotonicTime.Span

    /// A shorter lag is no fault. A packet that TCP sends again after its timeout of 200 ms causes more, even if
    /// heartbeats measure it one interval too short.
    package static let harmless = Span.milliseconds(120)
    /// One time is *far longer* than another by this factor. The waits for one and the same disk or link vary twofold.
    package static let factor: UInt64 = 4
    private static let window = Span.seconds(10)
    private static let patience = Span.seconds(1)
    private static let memory = Span.seconds(3)
    private static let lastingSamples = Int(patience.nanoseconds / Limits.heartbeatInterval.nanoseconds)

    /// The samples of the window, without those that are too small to matter in any comparison.
    private var samples = Deque<(lag: Span, at: MonotonicTime)>()
    package private(set) var current = Span.zero
    package private(set) var lasting = Span.zero
    /// The lasting lag, as far as the last second has reached it. A leader is judged by this.
    package private(set) var atLeast = Span.zero

    package init() {}

    /// A successor is judged by this. So a fault that begins or ends everywhere at once moves no leader.
    package var atMost: Span { max(lasting, current) }

    /// - Parameter lag: zero if nothing can be measured now.
    package mutating func add(_ lag: Span, now: MonotonicTime) {
        func highest(within span: Span) -> Span {
            samples.reversed().lazy.prefix { now - $0.at < span }.map(\.lag).max() ?? .zero
        }
        current = lag
        while let first = samples.first, now - first.at >= Self.window { samples.removeFirst() }
        if lag * Self.factor > Self.harmless { samples.append((lag, now)) }
        let rank = samples.count - Self.lastingSamples
        lasting = rank < 0 ? .zero : min(samples.map(\.lag).sorted()[rank], highest(within: Self.memory))
        atLeast = min(lasting, highest(within: Self.patience))
    }
}
