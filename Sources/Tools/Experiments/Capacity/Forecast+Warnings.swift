import ClearingModel
import Reports
import Text

extension Forecast {
    /// What could lead to a wrong purchase.
    var warnings: [String] {
        var texts: [String] = []
        let (both, cluster) = (PlanRequirements.Survival.both, record.cluster)
        if survival == .city, !both.isPossible(replicas: cluster.replicas, cities: cluster.cities) {
            texts.append("to survive a city and one more machine takes \(both.remedy)")
        }
        if record.searches.contains(where: { $0.loss != .nothing }), record.share == nil {
            texts.append("the nodes shared the CPU, so the rates after a loss are too high")
        }
        if let rate = record.safeRate, let whole = record.search(.nothing)?.found.rate, rate < whole {
            texts.append("the cluster recovers only at \(rate.rate) TPS, so the forecast uses this rate")
        }
        guard let fleet else { return texts }
        let parts = [
            (survival != .nothing && record.search(survival.measured) == nil, survival.name),
            (record.overload == nil, "an overload"), (record.debtor == nil, Resource.debtor.name),
            (record.memoryBytesPerPayment == nil || record.diskBytesPerPayment == nil, "memory and disk"),
        ]
        let unmeasured = parts.filter(\.0).map(\.1).joined(separator: ", ")
        if !unmeasured.isEmpty { texts.append("the forecast may be too good. Not measured: \(unmeasured)") }
        if requirements.machine.memoryBytes == nil || requirements.machine.diskBytes == nil {
            texts.append("memory and disk count only if --machine gives their sizes")
        }
        if let cores = requirements.machine.cores, cores > fleet.cores {
            texts.append(
                "only \(fleet.cores.rounded(places: 2).plain) of \(cores.plain) cores count: no more are measured")
        }
        if fleet.machines(for: fleet.growth(after: requirements.years)) == nil {
            texts.append("the planned years need more than \(Limits.maximumNodes) machines, the most in a cluster")
        }
        if fleet.planned > 2 * cluster.nodes {
            texts.append("only \(cluster.nodes) were measured: measure more machines before you buy \(fleet.planned)")
        }
        return texts
    }
}
