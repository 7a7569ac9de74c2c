import SuanpanReports
import SuanpanText

extension ServiceLevelObjective {
    /// How long a trial measures, in seconds. So at least 100 payments are slower than the quantile.
    ///
    /// - Parameter least: the length of the shortest trial.
    package func trialSeconds(at rate: Double, least: Double = 20) -> Double {
        max(least, 100 / ((1 - quantile) * rate))
    }

    /// A trial with more payments in flight has failed, and need not continue.
    package func mostInFlight(at rate: Double) -> Double { 3 * rate * milliseconds / 1_000 }

    /// For people: `p99 20 ms`.
    package var name: String { "p\((quantile * 100).rounded(places: 4).plain) \(milliseconds.plain) ms" }
}

extension Trial {
    /// Whether only a short pause was too slow. It may have been the machine's disk, and not the rate.
    var isPause: Bool { shareWithinSLO >= 0.9 }

    /// A trial is inconclusive if the load generator was the bottleneck: then it says nothing about the cluster.
    package func verdict(_ slo: ServiceLevelObjective) -> Verdict {
        // Latency counts from the moment when a payment was due. So a load that was sent late cannot make it better.
        miss(of: slo) == nil ? .valid : generatorFlaw == nil ? .failed : .inconclusive
    }

    /// The verdict with its reason.
    package func text(_ slo: ServiceLevelObjective) -> String {
        miss(of: slo).map { "\(verdict(slo).rawValue): \(generatorFlaw ?? $0)" } ?? "passed"
    }

    private var generatorFlaw: String? {
        if generatorBusy > 0.95 { return "the load generator was busy all the time" }
        return late >= 0.01 ? "the load generator sent \(late.percent) of the payments too late" : nil
    }

    /// Which part of the SLO the trial did not keep. `nil` = it kept all of it.
    private func miss(of slo: ServiceLevelObjective) -> String? {
        let errors = Double(availability.offered - availability.served) / Double(max(availability.offered, 1))
        if inFlight > slo.mostInFlight(at: rate) { return "\(inFlight.rate) payments were in flight" }
        if errors > slo.errors { return "\(errors.percent) not served" }
        if decidedPerSecond < 0.99 * rate { return "only \((decidedPerSecond / rate).percent) decided" }
        if latencyMs > slo.milliseconds { return "too slow" }
        if growthPerSecond >= 0.001 * rate { return "the backlog kept growing" }
        return nil
    }
}
