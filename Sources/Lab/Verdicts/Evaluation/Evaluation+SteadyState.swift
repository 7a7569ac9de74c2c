import SuanpanClearingModel
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// Finds the seconds in which payments are as fast as in the baseline. Such a second may begin with
    /// any tenth.
    struct SteadyState {
        /// The time from a fault, or from its end, to the next steady second.
        struct Recovery: Sendable {
            /// The indices of the intervals in `RunRecord.tenths`.
            let tenths: Range<Int>
            /// Without the pauses of the load. `nil` = no second was steady until the load ended.
            let seconds: Double?
        }

        let hasLoad: Bool
        private let tenths: [LoadInterval]
        /// The indices of the tenths with which a steady second begins.
        private let begins: [Int]
        /// The median latency of the baseline.
        private let usualMs: Double?
        private let pauses: [RunRecord.Span<ShardID>]

        init(_ run: RunRecord) {
            let tenths = run.tenths
            self.tenths = tenths
            usualMs = tenths.prefix { $0.end <= run.steady }.map(\.p50Ms).filter { $0 > 0 }.median
            pauses = run.pauses
            hasLoad = !run.scenario.load.isIdle
            // The 95% of a steady second do not show every outage: one of 24 shards has less than 5% of the payments.
            let outages = run.outages.filter { $0.milliseconds > run.lateLimitMs }
            begins = tenths.indices.filter { first in
                tenths[first...].prefix(10).isSteadySecond(limit: run.lateLimitMs)
                    && !outages.contains { $0.end >= tenths[first].end && $0.begin < tenths[first + 9].end }
            }
        }

        func recovery(after moment: Double) -> Recovery {
            let first = tenths.firstIndex { $0.end > moment } ?? tenths.count
            let steady = begins.first { tenths[$0].end > moment }
            // If the load ends in a pause, nobody has waited since its beginning.
            let end = tenths.last?.end ?? 0
            let lastPause = pauses.first { $0.begin <= end && end <= $0.end }?.begin
            let begin = steady.map { $0 == 0 ? 0 : tenths[$0 - 1].end } ?? lastPause
            return Recovery(
                tenths: first..<(steady ?? tenths.count),
                seconds: begin.map { pauses.secondsOutside(from: moment, to: $0).rounded(places: 3) })
        }

        /// The median latency of a time, divided by that of the baseline. `nil` for a time under two seconds.
        func slowdown(from begin: Double, to end: Double) -> Double? {
            guard end - begin >= 2, let usualMs else { return nil }
            return tenths.filter { $0.end > begin && $0.end <= end && $0.p50Ms > 0 }.map(\.p50Ms).median.map {
                $0 / usualMs
            }
        }

        func late(in tenth: Int) -> UInt64 { tenths[tenth].overdue }

        /// Whether a full steady second lies before this moment.
        func isSteady(before moment: Double) -> Bool { begins.contains { tenths[$0 + 9].end <= moment + 0.05 } }
    }
}

extension Collection where Element == LoadInterval {
    /// Whether these tenths are a steady second: each has a p99 within the limit, in milliseconds, and at least 95% of
    /// what was due in the second was served.
    package func isSteadySecond(limit: Double) -> Bool {
        let due = reduce(0) { $0 + $1.offered }
        let served = reduce(0) { $0 + $1.served }
        return count == 10 && due > 0 && served * 100 >= due * 95 && allSatisfy { $0.clusterP99Ms <= limit }
    }
}
