import SuanpanClearingModel
import SuanpanReports
import SuanpanText

extension Forecast {
    /// What could lead to a wrong purchase.
    var warnings: [String] {
        var texts: [String] = []
        let both = PlanRequirements.Survival.both
        let survival = basis.survival
        if survival == .city, !both.isPossible(replicas: basis.replicas, cities: basis.cities) {
            texts.append("to survive a city and one more machine takes \(both.remedy)")
        }
        if record.searches.contains(where: { $0.loss != .nothing }), record.share == nil {
            texts.append("the nodes shared the CPU, so the rates after a loss are too high")
        }
        if record.mix != .clearing { texts.append("no bank authorised the payments, so they were cheap") }
        if record.unintended >= 0.001 {
            texts.append(
                "the ledger rejected up to \(record.unintended.percent) of the payments, for example for lack of "
                    + "liquidity. The forecast does not count them as capacity")
        }
        guard let purchase else { return texts }
        let parts = [
            (survival != .nothing && record.search(survival.measured) == nil, survival.name),
            (record.overload == nil, "an overload"), (record.shardRate == nil, "the largest shard alone"),
            (record.logBytesPerPayment == nil, "the size of the log"),
        ]
        let unmeasured = parts.filter(\.0).map(\.1).joined(separator: ", ")
        if !unmeasured.isEmpty { texts.append("not measured, but assumed: \(unmeasured)") }
        let nodes = record.cluster.nodes
        let cores = record.coresPerNode
        if purchase.today > 2 * nodes || purchase.fleet.size(.cpu, of: purchase.best.machine) > 2 * cores {
            texts.append(
                "the run had \(nodes.counted("node")) of \(cores.rounded(places: 2).plain) cores: measure on machines "
                    + "like the advised ones before you buy")
        }
        return texts
    }
}
