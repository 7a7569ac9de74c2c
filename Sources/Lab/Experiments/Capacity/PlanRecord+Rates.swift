import SuanpanWorkload

extension PlanRecord {
    func search(_ loss: Trial.Loss) -> Search? { searches.first { $0.loss == loss } }
    func outage(_ loss: Trial.Loss) -> Outage? { outages.first { $0.loss == loss } }

    /// The highest rate within the SLO from which the whole cluster also recovers after an overload. Above it, the
    /// cluster works only until something disturbs it.
    var safeRate: Double? {
        guard let rate = search(.nothing)?.found.rate else { return nil }
        guard let overload, overload.recoveryTime == nil else { return rate }
        return min(rate, overload.recoveryRate)
    }

    /// What a payment takes in the log: as measured, or as usual.
    var logBytes: Double { logBytesPerPayment ?? StorageCost.usualLog }

    /// The largest `Trial.unintended` of the trials that passed.
    var unintended: Double { trials.filter { $0.verdict(slo) == .valid }.map(\.unintended).max() ?? 0 }

    /// The highest reference rate, divided by the lowest. 1 = they differ by at most 10%, which is no more than usual.
    var noise: Double {
        guard let low = references.min(), let high = references.max(), high > 1.1 * low, low > 0 else { return 1 }
        return high / low
    }

    /// Why only a range is known of a rate, and what to do. `nil` = the rate is exact enough.
    func flaw(of found: RateSearch.Found) -> String? {
        if references.count < 2 {
            return "The run ended before it knew whether something else used the machine: measure again."
        }
        if noise > 1 || found.verdict == .noisy {
            return "The measurements differ too much for one number: measure again on a quiet machine."
        }
        guard found.verdict == .unconfirmed, !found.isNarrow else { return nil }
        return "The search had too little time for one number: measure again with a larger --budget."
    }

    /// The highest rate with this loss. `nil` = it is not measured, or not exact enough to compare it.
    func exactRate(_ loss: Trial.Loss) -> Double? {
        guard let found = search(loss)?.found, found.verdict != .atLeast, flaw(of: found) == nil else { return nil }
        return found.rate
    }

    /// For people: `698,000 to 741,000`.
    func range(of found: RateSearch.Found) -> String {
        "\((found.range.lowerBound / noise).rate) to \((found.range.upperBound * noise).rate)"
    }

    /// The cores that all nodes use, over the rate. `nil` = fewer than four trials passed.
    ///
    /// It says what payments cost, but not how many more fit: payments become cheaper when there are more of them.
    var cost: FittedLine? {
        let passed = trials.filter { $0.loss == .nothing && $0.verdict(slo) == .valid }
        return passed.count < 4 ? nil : FittedLine(passed.map { ($0.decidedPerSecond, $0.nodeSeconds / $0.seconds) })
    }

    /// CPU time that each node could use, in cores. A node has four threads that do its work.
    var coresPerNode: Double { min(4, share ?? Double(cores) / Double(max(cluster.nodes, 1))) }
}
