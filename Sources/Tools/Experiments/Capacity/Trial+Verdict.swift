import Text

/// Whether a trial met the SLO.
package enum TrialVerdict: Hashable, Sendable {
    case passes
    case fails(why: String)
    /// The load generator was the bottleneck, so the trial says nothing about the cluster.
    case inconclusive(why: String)

    package var text: String {
        switch self {
        case .passes: "passed"
        case .fails(let why): "failed: \(why)"
        case .inconclusive(let why): "inconclusive: \(why)"
        }
    }
}

extension ServiceLevelObjective {
    /// How long a trial measures, in seconds. So at least 100 payments are slower than the quantile.
    ///
    /// - Parameter least: the length of the shortest trial.
    package func trialSeconds(at rate: Double, least: Double = 20) -> Double {
        max(least, 100 / ((1 - quantile) * rate))
    }

    /// A trial with more payments in flight has failed, and need not go on.
    package func mostInFlight(at rate: Double) -> Double { 3 * rate * milliseconds / 1_000 }

    /// For people: `p99 20 ms`.
    package var name: String { "p\((quantile * 100).rounded(places: 4).plain) \(milliseconds.plain) ms" }
}

extension Trial {
    /// Whether only a short pause was too slow. It may have been the machine's disk, and not the rate.
    var isPause: Bool { shareWithinSLO >= 0.9 }

    package func passes(_ slo: ServiceLevelObjective) -> TrialVerdict {
        // Latency counts from the moment when a payment was due. So a load that was sent late cannot make it better.
        guard let miss = miss(of: slo) else { return .passes }
        if generatorBusy > 0.95 { return .inconclusive(why: "the load generator was busy all the time") }
        if late >= 0.01 {
            return .inconclusive(why: "the load generator sent \(late.percent) of the payments too late")
        }
        return .fails(why: miss)
    }

    /// Which part of the SLO the trial did not keep. `nil` = it kept all of it.
    private func miss(of slo: ServiceLevelObjective) -> String? {
        let errors = refused + unknown
        if inFlight > slo.mostInFlight(at: rate) { return "\(inFlight.rate) payments were in flight" }
        if errors > slo.errors { return "\(errors.percent) refused or timed out" }
        if decidedPerSecond < 0.99 * rate { return "only \((decidedPerSecond / rate).percent) decided" }
        if latencyMs > slo.milliseconds { return "too slow" }
        if growthPerSecond >= 0.001 * rate { return "the backlog kept growing" }
        return nil
    }
}
