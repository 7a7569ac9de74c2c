import Histogram
import SuanpanClient
import SuanpanClientCore
import SuanpanWire
import Synchronization

/// Counts the payments that subscribers are notified of, and measures how late they are notified of them.
///
/// The delay counts from the ledger time of a payment. The leader takes this time before it writes the payment to disk,
/// so the delay includes the disks.
package final class FeedMeter: Sendable {
    private struct State {
        /// In microseconds.
        var delays = LoadStatistics.histogram()
        var refusal: Refusal?
    }
    private let state = Mutex(State())

    package init() {}

    /// Call this with every event of the subscriptions.
    package func receive(_ event: FeedEvent) {
        switch event {
        case .refused(let refusal): state.withLock { $0.refusal = refusal }
        case .received(let part):
            let now = Clocks.wall().rawValue
            state.withLock { state in
                part.lines.forEachEntry { entry, lines in
                    let decided = entry.ledgerTime.rawValue
                    let delay = min(now > decided ? now - decided : 0, 3_600_000_000)
                    state.delays.record(delay, count: UInt64(lines.count))
                }
            }
        }
    }

    /// Begins a new measurement, and forgets everything before it.
    package func begin() { state.withLock { $0.delays.reset() } }

    /// What was recorded since `begin`.
    /// - Throws: `ClientError.refused` if a subscription was refused.
    package func figures() throws -> FeedFigures {
        let recorded = state.withLock { $0 }
        if let refusal = recorded.refusal { throw ClientError.refused(refusal) }
        return FeedFigures(
            lines: recorded.delays.totalCount, p50Ms: LoadStatistics.milliseconds(recorded.delays, 50),
            p99Ms: LoadStatistics.milliseconds(recorded.delays, 99))
    }
}

/// The notifications of a measurement.
package struct FeedFigures: Codable, Hashable, Sendable {
    /// A payment is a line for each certificate that names one of its participants.
    package var lines: UInt64
    /// The delay from the ledger time of a payment until a subscriber was notified.
    package var p50Ms: Double
    package var p99Ms: Double

    package init(lines: UInt64, p50Ms: Double, p99Ms: Double) {
        self.lines = lines
        self.p50Ms = p50Ms
        self.p99Ms = p99Ms
    }
}
