import Histogram
import SuanpanClearingModel

/// How long the payments of one debtor took, by outcome.
struct DebtorStatistics {
    /// `none` if no debtor is measured apart.
    let debtor: ParticipantID
    /// In microseconds.
    private var latencies: [Outcome: Histogram<UInt64>] = [:]

    init(of debtor: ParticipantID) { self.debtor = debtor }

    mutating func ended(_ outcome: Outcome, microseconds: UInt64) {
        latencies[outcome, default: LoadStatistics.histogram()].record(microseconds)
    }

    var outcomes: [String: LoadResult.OutcomeFigures] {
        latencies.reduce(into: [:]) { all, one in
            all[one.key.name] = .init(count: one.value.totalCount, p99Ms: LoadStatistics.milliseconds(one.value, 99))
        }
    }
}
