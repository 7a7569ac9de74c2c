import SuanpanClearingModel
import SuanpanReports
import SuanpanRunner
import SuanpanScenarios
import SuanpanText

/// The forecast for people. Terminal and report have the same sentences.
extension Forecast {
    /// Only the command may be wider than 80 columns.
    package var text: String {
        let table = check.flatMap { $0.runs.isEmpty ? nil : Table($0.table.header, rows: $0.table.rows).text } ?? ""
        let sizes = sizes.map { Table($0.header, rows: $0.rows, right: Array($0.header.indices.dropFirst())).text }
        let parts = [
            lines(answer), lines(needs), sizes ?? "", lines(remarks), lines(findings) + table, lines(assumptions),
        ]
        .filter { !$0.isEmpty }
        return parts.joined(separator: "\n").wrapped(columns: 80) + (command.map { "\n\($0)\n" } ?? "")
    }

    private func lines(_ sentences: [String]) -> String { sentences.map { "\($0)\n" }.joined() }

    package var conclusion: [String] { answer + needs + remarks }

    /// Says that the measured layout cannot survive what is asked, and what can. `nil` = it can.
    private var impossibleSurvival: String? {
        guard !survival.isPossible(in: record.cluster) else { return nil }
        var larger: ClusterShape = record.cluster
        larger.replicas = Limits.maximumReplicas
        let more: String =
            survival.isPossible(in: larger) || larger == record.cluster
            ? "" : ", and more replicas there would not help"
        let order: String = advice.map { " So the order is for another layout: \($0.cluster.shardsText)." } ?? ""
        return "This layout cannot survive \(survival.name): \(record.cluster.shardsText) would have no quorum\(more)."
            + order
    }

    /// What the trials say about today's peak on the cluster in `--dir`. That needs no model.
    var answer: [String] {
        guard record.dirOption != nil, record.isComplete else { return [] }
        let peak = requirements.highestRate.rounded()
        let curve = askedCurve
        let loss = isLossTried || hasCarriedPeak == false ? curve.loss.name : survival.name
        let verb = hasCarriedPeak.map { $0 ? "carried" : "did not carry" } ?? "was not shown to carry"
        let machines = record.isElsewhere ? record.cluster.machines.counted("machine") : "this machine"
        var lines = [
            "This cluster \(verb) the peak of \(Readable.whole(peak)) TPS with \(loss).",
            "It has \(record.cluster.nodes.counted("node")) on \(machines). \(curve.text)",
        ]
        if let share = record.largestDebtor {
            lines.append("The largest debtor made \(share.percent) of the payments.")
        }
        if curve.trials.contains(where: { curve.slo.miss(in: $0) == ServiceLevelObjective.manyRejected }) {
            lines.append("Trials missed because many payments were rejected, as for lack of liquidity: see the caps.")
        }
        let lower = curve.trials.filter { $0.rate <= peak }
        let misses = lower.count { !curve.slo.isMet(in: $0) }
        if curve.best?.rate ?? 0 >= peak, misses > 0 {
            lines.append("But \(misses) of \(lower.count.counted("trial")) up to the peak missed the SLO.")
        } else if !isDebtorTried {
            lines.append("No debtor of these trials was as large as --largest-debtor.")
        } else if hasCarriedPeak == nil, isLossTried {
            let isLoadSlow = [.host, .generator].contains(curve.bottleneck)
            lines.append("To find out, measure \(isLoadSlow ? "from a faster machine" : "again with this --peak").")
        }
        if record.loss != .city, curve.best != nil {
            let faults = record.isElsewhere && record.loss == .nothing ? ", and nodes that allow faults" : ""
            lines.append("The loss of a city was not tried: that needs a quorum in the other cities\(faults).")
        }
        return lines
    }

    /// What to order, or why there is no advice.
    var needs: [String] {
        let warning: [String] = impossibleSurvival.map { [$0] } ?? []
        guard let advice else { return warning + (refusal?.lines ?? []) + (record.isComplete ? [distance] : []) }
        let cluster = advice.cluster
        var lines = warning + [order(advice), distance]
        if advice.lacksHeadroom {
            let (headroom, verb) = ((1 - Sizing.usable).wholePercent, advice.isLowerBound ? "is known to" : "can")
            lines.append(
                "This order cannot carry the peak with \(headroom) of headroom, and no larger one \(verb): the node of "
                    + "the largest shard is too full.")
        }
        if let wholeLimit {
            lines.append(
                "This order may not carry the peak: with all nodes, the trials kept up with only "
                    + "\(wholeLimit.rate) TPS, although nothing was full.")
        }
        if let check, !check.hasPassed {
            lines.append(
                "The self-check is \(check.worst.error.wholePercent) off, so the sizes are uncertain. The trials have "
                    + "carried this peak.")
        }
        if advice.isLowerBound, let rate = advice.today.sizes[.node] {
            let isLatency = curve.bottleneck == .latency && curve.isEndedByLatency
            lines.append(
                "\(isLatency ? "Latency ended the trials, so they" : "The trials") limit a node to leading "
                    + "\(rate.rate) TPS. That is a lower bound of its capacity.")
        }
        if let resource = advice.resource, let limit = advice.limit {
            lines.append("\(resource.name.sentence) runs out of headroom first: \(limit.text).")
        }
        let nodes = "Run \(cluster.nodesPerMachine.counted("node")) on each machine, with \(cluster.shardsText)."
        return lines + [nodes, gateways(of: advice)]
    }

    /// One sentence with everything to buy, and the peak that it is for.
    private func order(_ advice: Advice) -> String {
        let events = requirements.events
        let origin = events == 1 ? "" : " (--peak \(Readable.whole(requirements.peak)) times --events \(events.plain))"
        let assumption: String = requirements.https == nil ? "by our assumption, " : ""
        return "For a peak of \(Readable.whole(advice.peak)) TPS\(origin) within \(requirements.slo.name), you need "
            + "\(advice.cores.counted("core")): \(advice.cluster.machines.counted("machine")) for the nodes, each with "
            + "\(advice.today.sizes.text)\(advice.gateways.map { "; \(assumption)\($0.text)" } ?? "")."
    }

    private var distance: String {
        guard let latency = record.latency.map(Readable.milliseconds) else {
            if record.isElsewhere { return "The trials had the real distances between this cluster's nodes." }
            let remedy = record.dirOption == nil ? "measure with --latency" : "this cluster has none"
            return "No distance between the cities was assumed: \(remedy)."
        }
        return record.isElsewhere
            ? "The trials had this cluster's real latency between the cities: up to \(latency) one way."
            : "The trials had a simulated latency of \(record.layout?.topology == nil ? "" : "up to ")\(latency) "
                + "between the cities, one way."
    }

    private func gateways(of advice: Advice) -> String {
        guard requirements.httpsShare > 0 else { return "No gateways are counted: no payment comes over HTTPS." }
        guard let gateways = advice.gateways else {
            return "Gateways are not counted, because this run has measured none. If payments come over HTTPS, measure "
                + "again with --https."
        }
        guard requirements.https != nil else {
            return "The gateways, with \(gateways.cores) of these cores, are our assumption and not your requirement: "
                + "\(requirements.httpsShare.percent) of the payments over HTTPS, \(requirements.bulkShare.percent) of "
                + "them in bulk. Give your share with --https."
        }
        return "The gateways are for \(requirements.httpsShare.percent) of the payments over HTTPS, "
            + "\(requirements.bulkShare.percent) of them in bulk."
    }

    /// The nodes' machines: how full they are, and what an error or growth would change.
    var sizes: (header: [String], rows: [[String]])? {
        guard let advice else { return nil }
        let columns = Resource.forSale + [.node]
        let today = advice.today
        func cells(_ amounts: [Resource: Double]) -> [String] { columns.map { amounts[$0].map($0.cell) ?? "" } }
        func row(_ name: String, _ purchase: Advice.Purchase) -> [String] {
            [name, "\(purchase.cluster.machines)", "\(purchase.cluster.nodes)"] + cells(purchase.sizes)
        }
        let shares = columns.map { ((today.used[$0] ?? 0) / (today.sizes[$0] ?? 1)).wholePercent }
        var rows = [row("today", today), ["  used", "", ""] + cells(today.used), ["  how full", "", ""] + shares]
        for case (let name, let purchase?) in outlook(of: advice) { rows.append(row(name, purchase)) }
        return (["", "machines", "nodes"] + Resource.forSale.map(\.rawValue) + ["node TPS"], rows)
    }

    private func outlook(of advice: Advice) -> [(name: String, purchase: Advice.Purchase?)] {
        let year = WallTime(milliseconds: requirements.date).year + requirements.years
        let later = requirements.growth > 0 ? [("in \(year)", advice.later)] : []
        guard let check, check.hasPassed else { return later }
        return [("with \(check.margin.wholePercent) error", advice.atWorst)] + later
    }

    var remarks: [String] {
        guard let advice else { return [] }
        var lines = [
            "More machines do not lift one limit: \(advice.ceiling.text(share: advice.largestShare)). That fills a "
                + "node \(advice.largestShard.text)\(advice.isLowerBound ? " (a lower bound)" : "")."
        ]
        if advice.cluster.nodes > record.cluster.nodes, curve.best?.rate ?? 0 >= advice.peak, isLossTried,
            isDebtorTried,
            requirements.machine.sizes.isEmpty
        {
            lines.append(
                "The \(record.cluster.nodes.counted("measured node")) carried this peak with empty stores. The further "
                    + "ones are for headroom, for days of payments, and for the most uneven spread of leaders.")
        }
        if let later = advice.later, requirements.growth > 0, !advice.lacksHeadroom,
            later.used[.node] ?? 0 > Sizing.usable * (later.sizes[.node] ?? 0)
        {
            lines.append("In the last row, the node of the largest shard lacks its headroom.")
        }
        let beyond = outlook(of: advice).filter { $0.purchase == nil }.map(\.name)
        if !beyond.isEmpty {
            let enough = advice.isLowerBound ? "shown to be enough" : "enough"
            lines.append("No number of such machines is \(enough) \(beyond.joined(separator: ", or ")).")
        }
        if advice.cluster.cities > 1 {
            lines.append("At today's peak, \(Resource.network.cell(advice.networkBytes)) flow between the cities.")
        }
        if let price = requirements.machine.price {
            let count = advice.cluster.machines + (advice.gateways?.machines ?? 0)
            let hourly = price * Double(count)
            let perMillion = hourly / (3_600 * requirements.meanRate) * 1e6
            lines.append(
                "The cost of \(count.counted("machine")) is \(Fixed(hourly, 2)) an hour: \(Fixed(perMillion, 3)) a "
                    + "million payments.")
        }
        if hasCarriedPeak == false, hasEnough(for: advice) {
            lines.append(
                "The model finds this cluster's nodes enough. If its machines are as large, the model is wrong.")
        }
        return lines
    }

    /// The capacity of the measured cluster, and the trials that have checked it.
    var findings: [String] {
        guard record.isComplete, !curve.trials.isEmpty else { return [] }
        var lines = answer.isEmpty ? ["Measured on \(record.cluster.nodes.counted("node")). \(curve.text)"] : []
        if let gateway = record.gateway {
            lines.append(
                "A gateway\(record.isElsewhere ? " on the planner's machine, not the cluster's," : "") took "
                    + "\(gateway.single.microseconds) of CPU for a single payment, "
                    + "\(gateway.bulk.microseconds) in bulk."
            )
        }
        guard let check else { return lines }
        guard isSLOChecked else {
            return lines + ["Self-check: the capacity was tried only for the SLO of the run, not for this one."]
        }
        let scalings = check.scalings.map { scaling in
            let figure = scaling.capacity
            let loss = scaling.loss == .nothing ? "" : " with \(scaling.loss.name)"
            return "Self-check: \(2 * record.cluster.nodes) empty nodes\(loss) "
                + "were predicted to carry \(figure.predicted.rate) TPS, and carried "
                + "\(scaling.isLowerBound ? "at least " : "")\(figure.measured.rate)."
        }
        let probes = check.probes
        guard !probes.isEmpty else { return lines + scalings }
        let results = probes.map {
            "\($0.hasPassed ? "met" : "missed") at \($0.factor.rounded(places: 2).plain)"
        }
        let predicted = "the predicted \((record.fittedCurve(record.loss).capacity ?? 0).rate) TPS"
        return lines + ["Self-check: SLO \(results.joined(separator: ", ")) times \(predicted)."] + scalings
    }

    var assumptions: [String] {
        guard let advice else { return [] }
        var parts = [
            "a peak of \(requirements.highestRate.rate) TPS with \(advice.survival.name)",
            "\(requirements.meanRate.rate) on average", "\(requirements.growth.percent) growth a year",
            "\(requirements.retainedDays.counted("closed day")) kept", "\(Sizing.usable.percent) utilisation",
            "cores and disks like the measured ones",
            StorageCost.assumption,
            "banks \(record.isElsewhere ? "" : "are next to the nodes, and ")take no time",
        ]
        if let cpus = record.cpus { parts.append("each node may use \(cpus.counted("core"))") }
        if advice.gateways != nil { parts.append("banks authorise and read events over the binary protocol") }
        if requirements.largestDebtor != nil, advice.ceiling == .debtor {
            parts.append("the largest debtor is pinned to a shard of its own")
        }
        if advice.cluster.replicas != record.cluster.replicas { parts.append("more followers cost a leader no CPU") }
        return ["Assumed: \(parts.joined(separator: "; "))."]
    }

    /// The command that makes the advised cluster, or lets the running one grow. `nil` = there is nothing to do.
    var command: String? {
        guard let advice, !hasEnough(for: advice) else { return nil }
        let cluster = advice.cluster
        if keepsCluster(for: advice) {
            let needsMachines = cluster.machines > record.cluster.machines
            let count = cluster.nodesPerMachine - (needsMachines ? 0 : record.cluster.nodesPerMachine)
            return "suanpan admin add-node --city CITY --machine NAME --count \(count)\(record.dirOption ?? "")"
                + "  # for each \(needsMachines ? "new " : "")machine"
        }
        let days = requirements.retainedDays
        return "suanpan cluster create --nodes \(cluster.nodes) --nodes-per-machine \(cluster.nodesPerMachine) "
            + "--cities \(cluster.cities) --shards \(cluster.shards)"
            + (cluster.replicas == ClusterShape().replicas ? "" : " --replicas \(cluster.replicas)")
            + (days == Limits.usualRetainedDays ? "" : " --retained-days \(days)")
    }
}
