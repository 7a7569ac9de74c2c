/// The CPU time of all nodes: a part for every second, and a part for each payment. From the trials that passed.
///
/// It says what payments cost, but not how many more fit: payments become cheaper when there are more of them.
struct CostCurve: Sendable {
    private static let leastTrials = 4

    /// In cores.
    let idle: Double
    let microsPerPayment: Double

    /// The line with the least squares. `nil` = too few trials passed, or all at the same rate.
    init?(_ record: PlanRecord) {
        let trials = record.trials.filter { $0.loss == .nothing && $0.verdict(record.slo) == .valid }
        guard trials.count >= Self.leastTrials else { return nil }
        let points = trials.map { (rate: $0.decidedPerSecond, cores: $0.nodeSeconds / $0.seconds) }
        let count = Double(points.count)
        let rate = points.reduce(0) { $0 + $1.rate } / count
        let cores = points.reduce(0) { $0 + $1.cores } / count
        let spread = points.reduce(0) { $0 + ($1.rate - rate) * ($1.rate - rate) }
        guard spread > 0 else { return nil }
        let slope = points.reduce(0) { $0 + ($1.rate - rate) * ($1.cores - cores) } / spread
        idle = cores - slope * rate
        microsPerPayment = slope * 1e6
    }
}
