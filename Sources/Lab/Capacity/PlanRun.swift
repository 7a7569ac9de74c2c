import SuanpanCommandSupport
import SuanpanText

/// The cluster on which a plan runs its trials. Tests have a calculated one, whose true costs they know.
package protocol TrialCluster: AnyObject {
    /// The TPS that the cluster serves in a closed loop.
    func maximumRate(seconds: Double) async throws -> Double
    /// Sends payments at a fixed rate, in TPS.
    ///
    /// - Parameter largestBank: that bank's share of what all banks pay. `nil` = as usual.
    func trial(at rate: Double, seconds: Double, largestBank: Double?) async throws -> Trial
    /// Takes a city away for all later trials, or else a node. Returns `nothing` if neither is possible.
    func lose() async throws -> Trial.Loss
    /// Continues with a whole cluster of twice as many nodes. Returns `false` if the plan must not replace the cluster.
    func doubleNodes() async throws -> Bool
}

/// Decides which trials a plan runs.
///
/// ```
/// maximum rate ──▶ curve ──▶ uneven loads, hot shard ──▶ a city is lost: curve
///              ──▶ another rate, 0.8 and 1.25 × capacity ──▶ the peak, or twice as many nodes
///              ──▶ under a CPU limit: both curves of those nodes
/// ```
package final class PlanRun {
    /// The rates of a curve, as multiples of the maximum rate. Three are light, so that no single trial decides whether
    /// the SLO can be kept at all.
    private static let steps = [0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1.0]
    /// The rates for twice as many nodes, as multiples of the measured capacity.
    private static let scalingSteps = [1.0, 1.5, 2.0]
    /// A run has about 30 trials, two of a gateway, with their warm-ups and the starts of clusters between them.
    static let trialsPerBudget = 42.0

    /// After an error or an interruption, this has what is known so far.
    package private(set) var record: PlanRecord
    private let cluster: any TrialCluster
    private let log: (String) -> Void
    /// The length of a trial.
    private let seconds: Double

    /// - Parameter budget: about how many seconds the whole run takes.
    package init(_ record: PlanRecord, on cluster: any TrialCluster, budget: Double, log: @escaping (String) -> Void) {
        self.record = record
        self.cluster = cluster
        self.log = log
        seconds = budget / Self.trialsPerBudget
    }

    package func measure() async throws {
        log("[1/4] finding the maximum throughput")
        let maximum = try await cluster.maximumRate(seconds: min(5, seconds / 2))
        guard maximum > 0 else {
            throw Failure(.experiment, "the cluster accepts no payments: 'suanpan cluster status' shows why")
        }
        log("[2/4] the curve with all nodes, around \(maximum.rate) TPS")
        log(Table.row(Trial.columns))
        try await measureCurve(.nothing, at: Self.steps.map { $0 * maximum })
        // The model is for high rates, and for any SLO. So its trials do not depend on the limit for the latency.
        if let fastest = record.curve(.nothing).within(milliseconds: .infinity).best {
            let hot = hotRate(beside: fastest)
            for factor in [0.9, 1.2] { try await run(.uneven, at: factor * hot) }
            try await run(.hotShard, at: hot)
            log("[3/4] the curve after a loss")
            let loss = try await cluster.lose()
            if loss != .nothing { try await measureCurve(loss, at: Self.steps.map { $0 * maximum }) }
            log("[4/4] the self-check: runs that the model has not seen")
            if let capacity = record.curve(loss).capacity { try await check(capacity) }
            try await tryPeak(on: record.curve(loss))
            let isDoubled = try await cluster.doubleNodes()
            // More nodes on the same cores leave less for each.
            try await run(isDoubled ? .moreNodes : .otherRate, at: 0.45 * fastest.rate)
            if isDoubled, record.cpus != nil { try await measureScaling() }
        }
        record.isComplete = true
    }

    /// A rate that one shard should carry alone. If its leader has a core to spare, it is more than any node has led.
    private func hotRate(beside fastest: Trial) -> Double {
        let busiest = fastest.nodes.max { $0.work.led < $1.work.led }
        let allowed = min(1, record.cpus ?? 1)
        return min(
            0.6 * fastest.rate, busiest.map { allowed * max(1, $0.work.led) / max($0.use.loop, 0.1) } ?? .infinity)
    }

    /// Only under a CPU limit can more nodes on one machine show that they carry more.
    private func measureScaling() async throws {
        for loss in [Trial.Loss.nothing, record.loss] {
            guard let capacity = record.curve(loss).capacity else { continue }
            if loss != .nothing { _ = try await cluster.lose() }
            try await measureCurve(loss, of: .scaling, at: Self.scalingSteps.map { $0 * capacity })
        }
    }

    private func measureCurve(_ loss: Trial.Loss, of purpose: Trial.Purpose = .curve, at rates: [Double]) async throws {
        var curve: Curve { record.curve(loss, of: purpose) }
        // One stall can spoil a trial. So a curve ends only at a rate that has missed the SLO twice.
        func repeatEnd() async throws {
            while let end = curve.end, curve.trials.count(where: { $0.rate == end.rate }) == 1 {
                try await run(purpose, at: end.rate)
            }
        }
        for rate in rates { try await run(purpose, at: rate) }
        // Further trials find the end of the curve, or narrow it down.
        for _ in 0..<4 {
            if Self.nextRate(on: curve) == nil { try await repeatEnd() }
            guard let rate = Self.nextRate(on: curve) else { break }
            try await run(purpose, at: rate)
        }
        try await repeatEnd()
        log(curve.text)
    }

    private static func nextRate(on curve: Curve) -> Double? {
        guard let best = curve.best else {
            // A lower rate can help only if no trial has had a light load.
            let isLight = curve.lightTrials.count > 2 && curve.top != nil
            return isLight ? nil : curve.end.map { $0.rate / 2 }
        }
        guard let end = curve.end else { return 1.25 * best.rate }
        return end.rate > 1.2 * best.rate ? curve.capacity : nil
    }

    private func check(_ capacity: Double) async throws {
        let factor = SelfCheck.probeFactor
        try await run(.otherRate, at: 0.7 * capacity)
        // A miss says only that the prediction is too high. A lower rate finds out whether it is useless.
        if try await !passes(.belowCapacity, at: capacity / factor) {
            try await passes(.belowCapacity, at: capacity / factor / factor)
        }
        try await run(.aboveCapacity, at: capacity * factor)
    }

    /// Sends the required peak to a running cluster, unless that has failed at a far lower rate.
    private func tryPeak(on curve: Curve) async throws {
        let peak = record.requirements.highestRate.rounded()
        let reach = curve.end.map { SelfCheck.probeFactor * $0.rate } ?? 2 * (curve.best?.rate ?? 0)
        if record.dirOption != nil, peak < reach { try await passes(.peak, at: peak) }
    }

    /// Runs a trial, and repeats it if it misses the SLO.
    @discardableResult
    private func passes(_ purpose: Trial.Purpose, at rate: Double) async throws -> Bool {
        try await run(purpose, at: rate) ? true : run(purpose, at: rate)
    }

    /// Returns whether the trial has met the SLO.
    @discardableResult
    private func run(_ purpose: Trial.Purpose, at rate: Double) async throws -> Bool {
        var trial = try await cluster.trial(at: rate, seconds: seconds, largestBank: purpose.largestBank)
        trial.purpose = purpose
        record.trials.append(trial)
        log(Table.row(Trial.columns, trial.cells(record.requirements.slo)))
        return record.requirements.slo.isMet(in: trial)
    }
}
