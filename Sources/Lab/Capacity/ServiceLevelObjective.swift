import SuanpanReports

/// The service level objective (SLO): a limit for the latency, and how many payments may be left unserved.
package struct ServiceLevelObjective: Codable, Hashable, Sendable {
    /// The quantiles of the latency that a load measures.
    package enum Quantile: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
        case p50, p90, p99
        case p999 = "p99.9"
        case p9999 = "p99.99"
    }

    package var quantile = Quantile.p99
    /// By default, a limit that nodes can keep while they share two cores with the banks and the load.
    package var milliseconds = 500.0
    /// The share of all payments that may be left unserved.
    package var errors = 0.0001

    package init() {}

    /// For people: `p99 500 ms`.
    var name: String { "\(quantile.rawValue) \(milliseconds.plain) ms" }

    /// Which part of the SLO a trial has missed. `nil` = the trial has passed.
    package func miss(in trial: Trial) -> String? {
        let payments = trial.availability
        guard payments.offered > 0 else { return "nothing sent" }
        if Double(payments.offered - payments.served) > errors * Double(payments.offered) { return "not all served" }
        if trial.latency(quantile) > milliseconds { return "too slow" }
        guard trial.isSustained else { return "backlog grows" }
        // A trial is short. A queue that grows so fast would be too long within a minute.
        let isGrowing = 60 * trial.backlogGrowth > trial.rate * milliseconds / 1_000
        if isGrowing, trial.served < 0.99 * trial.rate { return "backlog grows" }
        // Rejections are quick, so they would make the cluster look fast.
        return trial.unintended > 0.05 ? Self.manyRejected : nil
    }

    static let manyRejected = "many rejected"

    func isMet(in trial: Trial) -> Bool { miss(in: trial) == nil }
}
