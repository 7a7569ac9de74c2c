import ClearingModel
import Workload

/// What the death of the largest bank costs the others, and what happens to its own payments.
package struct DeadBankFigures: Hashable, Sendable {
    /// The p99 of the others' payments in the median second before the death, and after it. `nil` if the load was too
    /// short.
    package var before: Double?
    package var after: Double?
    /// How many payments of the dead bank waited until their time was over.
    package var timedOut: UInt64
    /// How many were refused at once, because the bank had not responded to earlier authorisation requests.
    package var refused: UInt64
    package var refusedP99Ms: Double?

    /// The others' p99 may become this many times as long.
    package static let limit = 2.0

    /// - Parameters:
    ///   - intervals: all intervals of the load, in order, without the payments of the dead bank.
    ///   - death: seconds from the start of the load.
    ///   - apart: how the payments of the dead bank ended.
    package init(_ intervals: [LoadInterval], at death: Double, apart: [String: LoadResult.OutcomeFigures]) {
        func median(_ intervals: [LoadInterval]) -> Double? {
            // At the end, the load may wait for payments of the dead bank only. Then the others have no latency.
            let values = intervals.map(\.p99Ms).filter { $0 > 0 }.sorted()
            return values.isEmpty ? nil : values[values.count / 2]
        }
        before = median(intervals.filter { !$0.isWarmUp && $0.end <= death })
        after = median(intervals.filter { $0.end > death })
        timedOut = apart[Outcome.debtorTimeout.name]?.count ?? 0
        refused = apart[Outcome.debtorOffline.name]?.count ?? 0
        refusedP99Ms = apart[Outcome.debtorOffline.name]?.p99Ms
    }

    /// The p99 after the death, divided by the p99 before it.
    package var ratio: Double? {
        guard let before, let after else { return nil }
        return after / before
    }

    /// Why the case has failed; `nil` if the others were fast enough, or if the load was too short to tell.
    package var failure: String? {
        if before != nil, after == nil { return "no payment of the other banks ended after the largest bank had died" }
        guard let ratio, ratio > Self.limit else { return nil }
        return "the payments of the other banks became too slow when the largest bank died"
    }
}
