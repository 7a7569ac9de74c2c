import SuanpanWorkload

/// What one trial has measured: a load at a fixed rate, on a cluster in a known state.
///
/// The runner fills it. Whether the trial passes, and which one comes next, is decided from it alone.
package struct Trial: Codable, Hashable, Sendable {
    /// What the cluster had lost during the trial.
    package enum Loss: String, Codable, CaseIterable, Sendable {
        case nothing, node, city

        package var name: String { self == .nothing ? "all nodes" : "one \(rawValue) down" }
    }

    package var loss: Loss
    /// Payments per second that were due, and how many of them were decided in time.
    package var rate: Double
    package var decidedPerSecond = 0.0
    /// Length of the measurement, without the warm-up.
    package var seconds: Double
    /// The latency at the quantile of the SLO, and others for the report. In milliseconds, from the moment when a
    /// payment was due.
    package var latencyMs = 0.0
    package var p50Ms = 0.0
    package var p99Ms = 0.0
    /// The part of the time in which the latency was within the SLO.
    package var shareWithinSLO = 0.0
    package var availability = Availability()
    /// The part that the ledger rejected for a reason that the mix does not intend, such as a lack of liquidity. This
    /// is no error of the SLO, but it is less work than a payment.
    package var unintended = 0.0
    /// Payments in flight at the end, and by how many a second their number grew.
    package var inFlight = 0.0
    package var growthPerSecond = 0.0
    /// How busy the load generator's thread was in its busiest second (1 = all the time), and the part of the payments
    /// that it sent more than 10 ms late.
    package var generatorBusy = 0.0
    package var late = 0.0
    /// CPU time of all nodes, in seconds, and the time in which their share of the CPU was used up.
    package var nodeSeconds = 0.0
    package var throttledSeconds = 0.0

    package init(loss: Loss, rate: Double, seconds: Double) {
        self.loss = loss
        self.rate = rate
        self.seconds = seconds
    }
}

/// The service level objective (SLO): `p99=20ms`, and how many payments may be left unserved.
package struct ServiceLevelObjective: Codable, Hashable, Sendable {
    /// The quantile of the latency that the objective limits, for example 0.99.
    package var quantile: Double
    package var milliseconds: Double
    /// The share of all payments that may be left unserved.
    package var errors: Double

    package init(quantile: Double = 0.99, milliseconds: Double = 20, errors: Double = 0.0001) {
        self.quantile = quantile
        self.milliseconds = milliseconds
        self.errors = errors
    }
}
