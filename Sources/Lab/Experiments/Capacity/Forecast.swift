import SuanpanReports

/// What follows from the measurements of a plan, for given requirements.
package struct Forecast: Sendable {
    /// The forecast for scripts.
    package struct Summary: Codable, Sendable {
        package let verdict: Verdict
        package let conclusion: [String]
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

    /// An advice for another SLO than the measured one is `unknown`, because no trial has checked its capacity.
    package var verdict: Verdict { refusal?.verdict ?? (isSLOChecked ? .valid : .unknown) }
    var isSLOChecked: Bool { requirements.slo == record.requirements.slo }

    package var summary: Summary {
        Summary(
            verdict: verdict, conclusion: conclusion, advice: advice, command: command, capacity: curve.capacity,
            isLowerBound: curve.isLowerBound, bottleneck: curve.bottleneck, model: model, selfCheck: check,
            worstError: check?.worst.error)
    }

    private func advise() throws(NoAdvice) -> Advice {
        guard record.isComplete else {
            throw NoAdvice(.unknown, "the run ended before its self-check; run the plan again.")
        }
        guard let best = curve.best else { throw noTrialPassed }
        guard let model, let check, !check.probes.isEmpty, check.runs.allSatisfy({ $0.cores.measured > 0 }) else {
            throw NoAdvice(.unknown, "too few trials passed for a self-check; measure with another --slo.")
        }
        let worst = check.worst
        guard worst.error <= SelfCheck.tolerance else {
            throw NoAdvice(
                .unknown,
                "the self-check is \(worst.error.wholePercent) off; try a quiet machine or a longer --budget.",
                "The worst prediction was that of the \(worst.subject).")
        }
        guard record.cluster.replicas > 1 || requirements.survive ?? .nothing == .nothing else {
            throw NoAdvice(.unknown, "this cluster shows nothing about replication; measure without --dir.")
        }
        let advice = try Advice(Sizing(record, requirements, model, curve, best: best), error: check.margin)
        // What the user's own machines have shown counts for more than the model.
        if hasEnough(for: advice), hasCarriedPeak == false {
            throw NoAdvice(
                .failed, "this cluster should carry the peak, but did not; check --machine.",
                "The model assumes that its machines are as large as --machine says.")
        }
        return advice
    }

    /// Whether the measured cluster has met the SLO at today's peak. `nil` = no trial has shown either.
    var hasCarriedPeak: Bool? {
        let peak = requirements.highestRate.rounded()
        let trials = record.trials.filter {
            $0.loss == curve.loss && ![.uneven, .hotShard, .moreNodes].contains($0.purpose)
        }
        let carried = trials.filter(curve.slo.isMet).map(\.rate).max() ?? 0
        if carried >= peak { return true }
        return !curve.isLowerBound && trials.contains { $0.rate > carried && $0.rate <= peak } ? false : nil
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

    private var noTrialPassed: NoAdvice {
        var lenient = requirements.slo
        lenient.milliseconds = .infinity
        guard let latency = curve.trials.filter(lenient.isMet).map({ $0.latency(lenient.quantile) }).min() else {
            return NoAdvice(.failed, "payments failed in every trial; 'suanpan load' shows why.")
        }
        let looser = "\(lenient.quantile.rawValue)=\((4 * latency + 1).roughRate)ms"
        return NoAdvice(.failed, "no trial met \(requirements.slo.name); try --slo \(looser), or a faster machine.")
    }
}
