import ClearingModel
import Text

/// A cluster's capacity, how long it is enough, and what to buy. Made from a measurement and the requirements alone.
package struct Forecast: Sendable {
    /// Why there is no forecast.
    private struct Obstacle: Sendable {
        var verdict: Verdict
        var text: String
    }

    let record: PlanRecord
    let requirements: PlanRequirements
    let survival: PlanRequirements.Survival
    /// `nil` = there is no forecast: none is wanted, or an obstacle prevents it.
    let fleet: Fleet?
    private let obstacle: Obstacle?

    package init(_ record: PlanRecord, _ requirements: PlanRequirements) {
        self.record = record
        self.requirements = requirements
        let cluster = record.cluster
        let losses: [PlanRequirements.Survival] = [.city, .node]
        let worst = losses.first { $0.isPossible(replicas: cluster.replicas, cities: cluster.cities) }
        survival = requirements.survive ?? worst ?? .nothing
        obstacle = Self.obstacle(record, requirements, survival)
        fleet = obstacle == nil ? Fleet(record, requirements, survival) : nil
    }

    /// Failed = not enough for the peak. Unknown = too noisy, or not measured to the end. Inconclusive = a lower bound.
    package var verdict: Verdict {
        if let obstacle { return obstacle.verdict }
        let short = fleet?.ends(machines: record.cluster.nodes).filter { $0.growth < 1 } ?? []
        // More throughput than was measured does not help if memory runs out first.
        if isLowerBound { return short.contains { $0.resource != .throughput } ? .failed : .inconclusive }
        return short.isEmpty ? .valid : .failed
    }

    /// The conclusion in sentences, the verdict first.
    var conclusion: [String] {
        if let obstacle { return [obstacle.text] }
        let caveat = isLowerBound ? ["The capacity may be higher: no trial has saturated the cluster."] : []
        guard let fleet else {
            return ["The capacity is \((record.safeRate ?? 0).rate) TPS within \(record.slo.name)."] + caveat
        }
        let (planned, measured) = (fleet.planned, record.cluster.nodes)
        return (planned == measured ? [planned] : [planned, measured]).map { fate(of: $0, fleet) } + caveat
    }

    /// How long so many machines are enough.
    private func fate(of machines: Int, _ fleet: Fleet) -> String {
        let subject = "\(machines.counted("machine")) \(machines == 1 ? "is" : "are")"
        let first = fleet.ends(machines: machines)[0]
        guard first.growth >= 1 else { return "\(subject) not enough today, because of \(first.resource.name)." }
        guard let month = self.month(of: first.growth) else { return "\(subject) enough for 50 years." }
        return "\(subject) enough until \(month): \(first.resource.name) runs out first."
    }

    /// The month in which payments have grown so much. `nil` = not within 50 years.
    ///
    /// - Parameter rate: the growth in a year; `nil` = the middle one.
    func month(of growth: Double, rate: Double? = nil) -> String? {
        let years = Fleet.years(until: growth, rate: rate ?? requirements.growth.middle)
        return years < 50 ? time(after: years).month : nil
    }

    func time(after years: Double) -> WallTime {
        // The mean year of the calendar has 365.2425 days.
        WallTime(milliseconds: requirements.date + UInt64(years * 365.2425 * 86_400_000))
    }
}

// MARK: - Obstacles

extension Forecast {
    /// The searches on which the conclusion rests.
    private static func searches(_ record: PlanRecord, _ survival: PlanRequirements.Survival) -> [PlanRecord.Search] {
        record.searches.filter { $0.loss == .nothing || $0.loss == survival.measured }
    }

    private var isLowerBound: Bool { Self.searches(record, survival).contains { $0.found.verdict == .atLeast } }

    private static func obstacle(
        _ record: PlanRecord, _ requirements: PlanRequirements, _ survival: PlanRequirements.Survival
    ) -> Obstacle? {
        let (cluster, slo) = (record.cluster, record.slo)
        if !survival.isPossible(replicas: cluster.replicas, cities: cluster.cities) {
            return Obstacle(
                verdict: .failed,
                text: "No number of machines survives \(survival.name) with \(cluster.text). That takes "
                    + "\(survival.remedy).")
        }
        if requirements.slo(usual: slo) != slo {
            return Obstacle(
                verdict: .unknown,
                text: "The run has measured another SLO: \(slo.name), and \(slo.errors.percent) errors. "
                    + "Measure again, without --from.")
        }
        guard let whole = record.search(.nothing)?.found, let safeRate = record.safeRate else {
            return Obstacle(
                verdict: .unknown,
                text: "The run ended before it found the capacity. Measure again, with more time: --budget.")
        }
        let searches = Self.searches(record, survival)
        func state(_ search: PlanRecord.Search) -> String {
            search.loss == .nothing ? "" : "after \(survival.name), "
        }
        if let search = searches.first(where: { $0.found.verdict == .never }) {
            let rate = search.found.range.upperBound.rate
            return Obstacle(
                verdict: .failed,
                text: "\(state(search))not even \(rate) TPS meet \(slo.name).".sentence
                    + " Allow more latency with --slo.")
        }
        for search in searches {
            guard let flaw = record.flaw(of: search.found) else { continue }
            let range = record.range(of: search.found)
            let rate = "\(state(search))the capacity is \(range) TPS within \(slo.name).".sentence
            return Obstacle(verdict: .unknown, text: "\(rate) \(flaw)")
        }
        if whole.rate == 0 {
            return Obstacle(
                verdict: .inconclusive, text: "The load generator was the bottleneck in every trial: nothing is known.")
        }
        if safeRate == 0 {
            return Obstacle(verdict: .failed, text: "After an overload, the cluster does not recover at any rate.")
        }
        return nil
    }
}

extension PlanRecord.Cluster {
    /// `3 replicas in 3 cities`
    var text: String { "\(replicas.counted("replica")) in \(cities) \(cities == 1 ? "city" : "cities")" }
}
