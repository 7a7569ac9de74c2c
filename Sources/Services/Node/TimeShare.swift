import SuanpanClearingModel

/// The time that one kind of work gets in each pass of the event loop.
///
/// The work earns as much time as the loop spends on everything else, and may save it up to `most`. With a fixed time,
/// it would get an ever smaller part of a node whose passes grow long.
package struct TimeShare: Sendable {
    package typealias Span = MonotonicTime.Span

    /// For all clients together. `most` is well below a heartbeat interval, because the other nodes wait meanwhile.
    package static let clients = TimeShare(least: .milliseconds(2), most: .milliseconds(20))
    /// For all TLS handshakes together.
    static let handshakes = TimeShare(least: Span(nanoseconds: 500_000), most: Span(nanoseconds: 500_000))

    private let least: Span
    private let most: Span
    /// What the work may use in this pass, and what it has used.
    private var time: Span
    private var used = Span.zero

    private init(least: Span, most: Span) {
        self.least = least
        self.most = most
        time = least
    }

    package var hasTimeLeft: Bool { used < time }

    package mutating func use(_ span: Span) { used = used + span }

    /// - Parameter busy: how long the loop has worked in the pass that ends, including this kind of work.
    package mutating func endPass(busy: Span) {
        time = min(max(unused(of: time) + unused(of: busy), least), most)
        used = .zero
    }

    private func unused(of span: Span) -> Span { Span(nanoseconds: max(span, used).nanoseconds - used.nanoseconds) }
}
