import SuanpanReports
import SuanpanText
import SuanpanVerdicts

/// What follows from the measurements of a plan, for given requirements.
package struct Forecast: Sendable {
    /// The forecast for scripts.
    package struct Summary: Codable, Sendable {
        package let verdict: Verdict
        package let conclusion: [String]
        /// Whether the cluster in `--dir` has met the SLO at the peak. `nil` = no trial has shown either.
        package let hasCarriedPeak: Bool?
        package let advice: Advice?
        package let command: String?
        /// The highest TPS of the measured cluster within the SLO, after the loss that was measured.
        package let capacity: Double?
        package let isLowerBound: Bool
        package let bottleneck: Curve.Bottleneck?
        package let model: CostModel?
        package let selfCheck: SelfCheck?
        package let worstError: Double?
    }

    let record: PlanRecord
    let requirements: PlanRequirements
    /// The curve after the loss that was measured, judged by the required SLO.
    let curve: Curve
    let model: CostModel?
    let check: SelfCheck?
    private(set) var advice: Advice?
    private(set) var refusal: NoAdvice?

    package init(_ record: PlanRecord, _ requirements: PlanRequirements) {
        self.record = record
        self.requirements = requirements
        curve = record.curve(record.loss, requirements.slo)
        model = CostModel(record)
        check = model.map { SelfCheck(record, $0) }
        do { advice = try advise() } catch { refusal = error }
    }

    /// An advice is `unknown` if no trial has checked a part of the question: its SLO, the gateways that it asks for,
    /// or the peak on a running cluster. It is also `unknown` after a failed self-check.
    package var verdict: Verdict {
        // What the user's own machines have shown counts for more than the model.
        if hasCarriedPeak == false { return .failed }
        let lacksGateway = record.gateway == nil && requirements.https ?? 0 > 0
        let lacksPeak = record.dirOption != nil && hasCarriedPeak == nil
        let isChecked = isSLOChecked && check?.hasPassed == true && wholeLimit == nil && !lacksGateway && !lacksPeak
        return refusal?.verdict ?? (isChecked ? .valid : .unknown)
    }

    /// The TPS beyond which the whole cluster did not keep up although nothing was full, if that leaves the peak no
    /// headroom. The advice rests on the curve after the loss, and so does not know this limit if it is lower.
    var wholeLimit: Double? {
        let whole = record.curve(.nothing).within(milliseconds: .infinity)
        guard whole.bottleneck == .latency, let rate = whole.best?.rate, rate < curve.best?.rate ?? 0 else {
            return nil
        }
        return requirements.highestRate > Sizing.usable * rate ? rate : nil
    }

    var isSLOChecked: Bool { requirements.slo == record.requirements.slo }

    package var summary: Summary {
        Summary(
            verdict: verdict, conclusion: conclusion, hasCarriedPeak: hasCarriedPeak, advice: advice, command: command,
            capacity: curve.capacity,
            isLowerBound: curve.isLowerBound, bottleneck: curve.bottleneck, model: model, selfCheck: check,
            worstError: check?.worst.error)
    }

    private func advise() throws(NoAdvice) -> Advice {
        guard record.isComplete else {
            throw NoAdvice(.unknown, "the run ended before its self-check; run the plan again.")
        }
        guard let best = curve.best else { throw lightLoadMisses }
        guard record.shares.reduce(0, +) > 0.99, curve.carried.allSatisfy({ !$0.nodes.isEmpty }) else {
            throw NoAdvice(.unknown, "the trials lack the figures of shards or nodes; measure again.")
        }
        guard let model, let check, !check.runs.isEmpty, check.runs.allSatisfy({ $0.cores.measured > 0 }) else {
            throw NoAdvice(.unknown, "too few trials passed for a self-check; measure again with this --slo.")
        }
        let worst = check.worst
        // A peak that the trials have carried with headroom needs no extrapolation.
        guard check.hasPassed || requirements.highestRate <= Sizing.usable * best.rate else {
            throw NoAdvice(
                .unknown,
                "the self-check is \(worst.error.wholePercent) off; try a quiet machine or a longer --for.",
                "The worst prediction was that of the \(worst.subject).")
        }
        guard record.cluster.replicas > 1 || requirements.survive ?? .nothing == .nothing else {
            throw NoAdvice(.unknown, "this cluster shows nothing about replication; measure without --dir.")
        }
        let node = NodeCapacity(record, curve, model, extrapolates: check.hasPassed)
        return try Advice(
            Sizing(record, requirements, model, node: node), error: check.hasPassed ? check.margin : nil)
    }

    /// Whether the running cluster has met the SLO at today's peak. `nil` = no trial has shown either.
    var hasCarriedPeak: Bool? {
        guard record.dirOption != nil, record.isComplete else { return nil }
        let peak = requirements.highestRate.rounded()
        let curve = askedCurve
        if let best = curve.best, best.rate >= peak {
            // A pass at a higher rate outweighs one miss, but not two at the very peak.
            let atPeak = curve.trials.filter { $0.rate == peak }
            let isRefuted = atPeak.count > 1 && !atPeak.contains(where: curve.slo.isMet)
            return isRefuted || !isLossTried || !isDebtorTried ? nil : true
        }
        if curve.trials.contains(where: { $0.rate >= peak && curve.slo.isMet(in: $0) }) { return nil }
        // The cluster may carry the peak with a smaller debtor than the trials had.
        if record.largestDebtor ?? 0 > requirements.largestDebtor ?? 0 { return nil }
        if survival == .machine, curve.loss == .city, record.cluster.machines > record.cluster.cities { return nil }
        return !curve.isLowerBound && curve.end?.rate ?? .infinity <= peak ? false : nil
    }

    var survival: PlanRequirements.Survival { requirements.survival(in: record.cluster) }

    /// The curve that says whether the running cluster has carried the peak.
    var askedCurve: Curve { survival == .nothing ? record.curve(.nothing, requirements.slo) : curve }

    /// Whether the trials have lost at least what the cluster must survive.
    var isLossTried: Bool {
        switch survival {
        case .nothing: true
        case .machine: curve.loss == .city || curve.loss == .node && record.cluster.nodesPerMachine == 1
        case .city: curve.loss == .city
        case .both: false
        }
    }

    /// Whether a shard of the trials had at least the share of the largest debtor.
    var isDebtorTried: Bool {
        requirements.largestDebtor ?? 0 <= max(record.largestDebtor ?? 0, askedCurve.best?.shares.max() ?? 1)
    }

    /// Whether the advice is for the running cluster, which can gain nodes, but neither shards nor replicas.
    func keepsCluster(for advice: Advice) -> Bool {
        record.dirOption != nil && advice.cluster.replicas == record.cluster.replicas
            && advice.cluster.cities == record.cluster.cities
    }

    func hasEnough(for advice: Advice) -> Bool {
        keepsCluster(for: advice) && record.cluster.machines >= advice.cluster.machines
            && record.cluster.nodes >= advice.cluster.nodes
    }

    /// Names an SLO that the lightly loaded cluster has kept with headroom.
    private var lightLoadMisses: NoAdvice {
        let (slo, latency) = (requirements.slo, curve.lightLatency)
        guard curve.within(milliseconds: .infinity).best != nil, latency.isFinite else {
            let miss = curve.trials.lazy.compactMap(curve.within(milliseconds: .infinity).slo.miss).first
            return NoAdvice(
                .failed,
                "even a light load was not served (\(miss ?? "no trial")); try a longer --for, on a quiet machine.")
        }
        let step = latency < 100 ? 5.0 : 50
        var looser = (max(latency, slo.milliseconds) / Sizing.usable / step).rounded(.up) * step
        while looser.isFinite, curve.within(milliseconds: looser).best == nil { looser *= 2 }
        let quantile = slo.quantile.rawValue
        return NoAdvice(
            .failed, "even a light load misses \(slo.name); try --slo \(quantile)=\(looser.plain)ms.",
            "Under a light load, the \(quantile) reached \(Fixed(latency, 1)) ms. More machines do not lower it.")
    }
}
