import SuanpanClearingModel
import SuanpanWorkload

// What the experiments of a plan have shown. It follows from their `RunRecord`s alone.

extension Trial {
    package init(_ run: RunRecord, loss: Loss, _ slo: ServiceLevelObjective) {
        let load = run.load
        self.init(loss: loss, rate: Double(run.rate), seconds: load.seconds)
        // While the load waits for its last replies, the backlog always shrinks.
        let tenths = run.tenths.filter { $0.end <= load.seconds }
        decidedPerSecond = load.decidedPerSecond
        let known = [(0.9, load.p90Ms), (0.99, load.p99Ms), (0.999, load.p999Ms), (0.9999, load.p9999Ms)]
        latencyMs = known.last { $0.0 < slo.quantile + 1e-6 }?.1 ?? load.p50Ms
        p50Ms = load.p50Ms
        p99Ms = load.p99Ms
        let steady = tenths.count { (slo.quantile < 0.99 ? $0.p50Ms : $0.p99Ms) <= slo.milliseconds }
        shareWithinSLO = Double(steady) / Double(max(tenths.count, 1))
        let due = Double(max(load.sent + load.notSent, 1))
        late = Double(load.late) / due
        availability = load.availability
        unintended = load.unintended
        // A short pause at the very end says nothing about the trial.
        inFlight = Double(tenths.suffix(10).map(\.inFlight).median ?? 0)
        growthPerSecond = tenths.growthPerSecond
        generatorBusy = load.generatorBusy
        nodeSeconds = Double(run.sum(\.cpu.total, of: "node")) / 1e9
        throttledSeconds = run.throttledSeconds
    }
}

/// Rejections are quick, so unintended rejections must not make a cluster look fast.
extension LoadResult {
    /// The share of the payments that were served with such a rejection.
    fileprivate var unintended: Double {
        let invalid: [Outcome] = [.creditorUnknown, .amountZero, .currencyNotAccepted]
        let others = Outcome.allCases.filter {
            !invalid.contains($0) && !Outcome.declineReasons.contains($0) && !$0.blamesBank
        }
        return Double(others.reduce(0) { $0 + rejected[$1.name, default: 0] }) / Double(max(sent, 1))
    }
}

extension RunRecord {
    /// The first second after a moment that meets the SLO.
    func steadySecond(after moment: Double, _ slo: ServiceLevelObjective) -> (begin: Double, end: Double)? {
        tenths.steadySecond(after: moment, late: 1 - slo.quantile)
    }
}

extension PlanRecord.Outage {
    /// - Parameter run: with one fault that stays.
    package init(_ run: RunRecord, loss: Trial.Loss) {
        let outages = run.outages.filter(run.faults.contains(ownerOf:))
        let begin = run.faults.first?.begin ?? .infinity
        self.init(
            loss: loss, rate: Double(run.rate),
            seconds: outages.allSatisfy(\.isOver) ? outages.map(\.seconds).max() ?? 0 : nil,
            latePayments: run.tenths.filter { $0.end > begin }.reduce(0) { $0 + $1.overdue })
    }
}

/// Offers 30% more than the cluster's capacity X for ten seconds, and then less and less, until payments meet the SLO
/// again.
///
/// ```
/// 0.9 X, 3 s ──▶ 1.3 X, 10 s ──▶ 0.9 X, 5 s ──▶ 0.8 X, 5 s ──▶ … ──▶ 0.1 X
/// ```
package struct OverloadTest: Sendable {
    /// When the overload ends, and how long each lower rate lasts.
    private static let end = 13.0
    private static let stepSeconds = 5.0

    private let slo: ServiceLevelObjective
    private let most: Double
    private let rates: [Double]

    package init(capacity: Double, _ slo: ServiceLevelObjective) {
        self.slo = slo
        most = 1.3 * capacity
        rates = (1...9).reversed().map { Double($0) / 10 * capacity }
    }

    var plan: LoadPlan {
        let first = [LoadPlan.Step(rate: rates[0], seconds: Self.end - 10), LoadPlan.Step(rate: most, seconds: 10)]
        return LoadPlan(steps: first + rates.map { LoadPlan.Step(rate: $0, seconds: Self.stepSeconds) })
    }

    /// The first second within the SLO after the overload.
    func recovery(_ run: RunRecord) -> (begin: Double, end: Double)? { run.steadySecond(after: Self.end, slo) }

    /// `nil` if the load generator could not send so much.
    package func result(_ run: RunRecord) -> PlanRecord.Overload? {
        let second = recovery(run)
        // The second that ends together with a step belongs to this step.
        let step = second.map { min(Int(($0.end - Self.end - 0.05) / Self.stepSeconds), rates.count - 1) }
        if let second, step == 0 {
            return PlanRecord.Overload(rate: most, recoveryTime: second.begin - Self.end, recoveryRate: rates[0])
        }
        // The payments may have waited in the generator, and not in the cluster.
        if run.load.generatorLimited { return nil }
        return PlanRecord.Overload(rate: most, recoveryTime: nil, recoveryRate: step.map { rates[$0] } ?? 0)
    }
}
