import ClearingModel
import Client
import ClientConnection
import Histogram
import Synchronization
import Wire

/// Counts the payments that subscribers hear of, and measures how late they hear of them.
///
/// The delay counts from the ledger time of a payment. The leader takes this time before it writes the payment to disk,
/// so the delay includes the disks.
public final class FeedMeter: Sendable {
    private struct State {
        /// In microseconds.
        var delays = LoadStatistics.histogram()
        var refusal: Refusal?
    }
    private let state = Mutex(State())

    public init() {}

    /// Call this with everything that the subscriptions hear.
    public func hear(_ news: FeedEvent) {
        switch news {
        case .refused(let refusal): state.withLock { $0.refusal = refusal }
        case .received(let part):
            let now = Clocks.wall().rawValue
            state.withLock { state in
                for line in part.lines {
                    let decided = line.decision.ledgerTime.rawValue
                    state.delays.record(min(now > decided ? now - decided : 0, 3_600_000_000))
                }
            }
        }
    }

    /// Begins a new measurement, and forgets everything before it.
    public func begin() { state.withLock { $0.delays.reset() } }

    /// What was heard since `begin`.
    /// - Throws: `ClientError.refused` if a subscription was refused.
    public func figures() throws -> FeedFigures {
        let heard = state.withLock { $0 }
        if let refusal = heard.refusal { throw ClientError.refused(refusal) }
        return FeedFigures(
            lines: heard.delays.totalCount, p50Ms: LoadStatistics.milliseconds(heard.delays, 50),
            p99Ms: LoadStatistics.milliseconds(heard.delays, 99))
    }
}

/// What subscribers heard during a measurement.
public struct FeedFigures: Hashable, Sendable {
    /// A payment is a line for each certificate that names one of its participants.
    public var lines: UInt64
    /// From the ledger time of a payment until a subscriber heard of it.
    public var p50Ms: Double
    public var p99Ms: Double

    public init(lines: UInt64, p50Ms: Double, p99Ms: Double) {
        self.lines = lines
        self.p50Ms = p50Ms
        self.p99Ms = p99Ms
    }
}
