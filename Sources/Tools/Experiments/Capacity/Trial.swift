/// What one trial has measured: a load at a fixed rate, on a cluster in a known state.
///
/// The runner fills it. Whether the trial passes, and which one comes next, is decided from it alone.
package struct Trial: Codable, Hashable, Sendable {
    /// What the cluster had lost during the trial.
    package enum Loss: String, Codable, CaseIterable, Sendable { case nothing, node, city }

    package var loss: Loss
    /// Payments per second that were due, and how many of them were decided in time.
    package var rate: Double
    package var decidedPerSecond: Double
    /// Length of the measurement, without the warm-up.
    package var seconds: Double
    /// The latency at the quantile of the SLO, and others for the report. In milliseconds, from the moment when a
    /// payment was due.
    package var latencyMs: Double
    package var p50Ms: Double
    package var p99Ms: Double
    /// The part of the time in which the latency was within the SLO.
    package var shareWithinSLO: Double
    /// Parts of all payments: refused because of overload, and without a known outcome.
    package var refused: Double
    package var unknown: Double
    /// Payments in flight at the end, and by how many a second their number grew.
    package var inFlight: Double
    package var growthPerSecond: Double
    /// How busy the load generator's thread was in its busiest second (1 = all the time), and the part of the payments
    /// that it sent more than 10 ms late.
    package var generatorBusy: Double
    package var late: Double
    /// CPU time of all nodes, in seconds, and the time in which their share of the CPU was used up.
    package var nodeSeconds: Double
    package var throttledSeconds: Double

    package init(loss: Loss, rate: Double, seconds: Double) {
        self.loss = loss
        self.rate = rate
        self.seconds = seconds
        decidedPerSecond = 0
        latencyMs = 0
        p50Ms = 0
        p99Ms = 0
        shareWithinSLO = 0
        refused = 0
        unknown = 0
        inFlight = 0
        growthPerSecond = 0
        generatorBusy = 0
        late = 0
        nodeSeconds = 0
        throttledSeconds = 0
    }
}

/// The service level objective (SLO): `p99=20ms`, and how many payments may be refused or stay unknown.
package struct ServiceLevelObjective: Codable, Hashable, Sendable {
    /// For example 0.99.
    package var quantile: Double
    package var milliseconds: Double
    /// A part of all payments.
    package var errors: Double

    package init(quantile: Double = 0.99, milliseconds: Double = 20, errors: Double = 0.0001) {
        self.quantile = quantile
        self.milliseconds = milliseconds
        self.errors = errors
    }
}
