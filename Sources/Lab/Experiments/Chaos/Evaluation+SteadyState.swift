import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// Finds the seconds in which payments are as fast as in the baseline. Such a second may begin with
    /// any tenth.
    struct SteadyState {
        /// The time from a fault, or from its end, to the next steady second.
        struct Recovery: Sendable {
            /// The indices of the tenths in the record.
            let tenths: Range<Int>
            /// `nil` = no second was steady until the load ended.
            let seconds: Double?
        }

        private let tenths: [LoadInterval]
        /// The indices of the tenths with which a steady second begins.
        private let begins: [Int]

        init(_ run: RunRecord) {
            let tenths = run.tenths
            self.tenths = tenths
            begins = tenths.indices.filter { tenths[$0...].prefix(10).isSteadySecond(limit: run.lateLimitMs) }
        }

        /// - Parameter back: when the last affected shard accepted payments again. No steady second begins before that.
        ///   The 95% alone do not ensure it: one of 24 shards has less than 5% of the payments.
        func recovery(after moment: Double, back: Double) -> Recovery {
            let first = tenths.firstIndex { $0.end > moment } ?? tenths.count
            let steady = begins.first { tenths[$0].end > max(moment, back) }
            return Recovery(
                tenths: first..<(steady ?? tenths.count),
                seconds: steady.map { position in
                    let begin = position == 0 ? 0 : tenths[position - 1].end
                    return max(0, begin - moment).rounded(places: 3)
                })
        }

        func late(in tenth: Int) -> UInt64 { tenths[tenth].overdue }

        func hasAccepted(before moment: Double) -> Bool {
            tenths.contains { $0.end <= moment + 0.05 && $0.accepted > 0 }
        }

        /// Whether a whole steady second lies before this moment.
        func isSteady(before moment: Double) -> Bool { begins.contains { tenths[$0 + 9].end <= moment + 0.05 } }
    }
}

extension Collection where Element == LoadInterval {
    /// Whether these tenths are a steady second: each has a p99 within the limit, in milliseconds, and at least 95% of
    /// what was due in the second was decided.
    package func isSteadySecond(limit: Double) -> Bool {
        let due = reduce(0) { $0 + $1.offered }
        let decided = reduce(0) { $0 + $1.accepted + $1.rejected }
        return count == 10 && due > 0 && decided * 100 >= due * 95 && allSatisfy { $0.p99Ms <= limit }
    }
}
