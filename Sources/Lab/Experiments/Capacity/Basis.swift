import SuanpanReports
import SuanpanText

/// The rates on which a forecast rests. Where the run has no exact one, a cautious one takes its place, with a remark.
struct Basis: Sendable {
    let survival: PlanRequirements.Survival
    /// The replicas and cities of the measured cluster, or more if that cluster cannot survive the loss.
    private(set) var replicas: Int
    private(set) var cities: Int
    /// Payments per second that a measured node takes after the loss: as a replica of all its shards together, and as
    /// the leader of a single one. 0 = the run has measured nothing.
    private(set) var nodeRate = 0.0
    private(set) var leaderRate = 0.0
    private(set) var remarks: [(verdict: Verdict, text: String)] = []

    init(_ record: PlanRecord, _ requirements: PlanRequirements) {
        let cluster = record.cluster
        let slo = record.slo
        let losses: [PlanRequirements.Survival] = [.city, .node]
        let worst = losses.first { $0.isPossible(replicas: cluster.replicas, cities: cluster.cities) }
        survival = requirements.survive ?? worst ?? .nothing
        replicas = cluster.replicas
        cities = cluster.cities
        if !survival.isPossible(replicas: replicas, cities: cities), let remedy = survival.remedies.first {
            replicas = remedy.replicas
            cities = max(remedy.cities, cities)
            remark(
                .unknown,
                "No number of machines survives \(survival.name) with the measured \(cluster.text). So the forecast "
                    + "has more, which nobody has measured.")
        }
        if requirements.slo(usual: slo) != slo {
            remark(
                .unknown,
                "The forecast is for the SLO that was measured: \(slo.name), and \(slo.errors.percent) errors. For "
                    + "another one, measure again without --from.")
        }
        guard let whole = capacity(record) else { return }
        // The replicas stay where they are, and those that are left lead all shards.
        let left = Double(survival.machinesLeft(of: replicas, cities: cities)) / Double(replicas)
        let search = survival == .nothing || survival == .both ? nil : record.search(survival.measured)
        let rate = min(whole, search.flatMap { lowEnd(of: $0, record) } ?? whole * left)
        let served = max(1 - record.unintended, 0.01)
        let fullest = min(1, record.imbalance * Double(cluster.replicas) / Double(cluster.nodes))
        nodeRate = rate * served * fullest
        // Unless it is measured, a leader is assumed to work twice as much as a follower.
        let assumed = whole * fullest * (1 + 1 / Double(cluster.replicas)) / 2
        leaderRate = served * (record.shardRate.map { $0 / record.noise } ?? assumed)
    }

    private mutating func remark(_ verdict: Verdict, _ text: String) { remarks.append((verdict, text.sentence)) }

    /// The capacity of the entire measured cluster. `nil` = not even its maximum throughput is known.
    private mutating func capacity(_ record: PlanRecord) -> Double? {
        var rate = record.search(.nothing).flatMap { lowEnd(of: $0, record) }
        if rate == nil, let half = record.references.min().map({ $0 / 2 }) {
            if record.search(.nothing) == nil { remark(.unknown, "No trial has passed in time: raise the --budget.") }
            let text = "The forecast assumes half of the maximum throughput, \(half.rate) TPS, and may miss the SLO."
            remark(.inconclusive, text)
            rate = half
        }
        guard let rate else {
            remark(.unknown, "The run ended before it measured anything.")
            return nil
        }
        guard let overload = record.overload, overload.recoveryTime == nil, overload.recoveryRate < rate else {
            return rate
        }
        guard overload.recoveryRate > 0 else {
            remark(.failed, "The cluster did not recover from an overload. The forecast holds only without one.")
            return rate
        }
        remark(.valid, "After an overload it recovers only at \(overload.recoveryRate.rate) TPS, so that rate counts.")
        return overload.recoveryRate
    }

    /// The least that a search has shown. `nil` = no trial has passed for certain.
    private mutating func lowEnd(of search: PlanRecord.Search, _ record: PlanRecord) -> Double? {
        let found = search.found
        let slo = record.slo.name
        let state = search.loss == .nothing ? "" : "after \(survival.name), "
        let flaw = record.flaw(of: found)
        let rate = flaw == nil ? found.rate : found.range.lowerBound / record.noise
        let subject = "\(state)the measured cluster takes"
        if found.verdict == .never {
            let lowest = record.trials.filter { $0.loss == search.loss && $0.latencyMs > 0 }.map(\.latencyMs).min()
            let best = lowest.map { " The lowest latency was \(Readable.milliseconds($0))." } ?? ""
            remark(.failed, "\(state)no rate meets \(slo).\(best) Allow more with --slo or --errors.")
            return nil
        } else if rate == 0 {
            remark(.unknown, "\(state)no rate has met \(slo) for certain: measure again on a quiet machine.")
            return nil
        } else if let flaw {
            let range = record.range(of: found)
            remark(.unknown, "\(subject) \(range) TPS within \(slo). The forecast uses the low end. \(flaw)")
        } else if found.verdict == .atLeast {
            remark(.inconclusive, "\(subject) \(rate.rate) TPS within \(slo), or more: no trial has saturated it.")
        } else if search.loss == .nothing {
            remark(.valid, "\(subject) \(rate.rate) TPS within \(slo).")
        }
        return rate
    }
}
