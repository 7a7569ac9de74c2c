import SuanpanClearingModel
import SuanpanReports
import SuanpanText

/// The forecast for people. Terminal and report have the same sentences.
extension Forecast {
    /// One screen. Only the command may be wider than 80 columns.
    package var text: String {
        let table = check.flatMap { $0.runs.isEmpty ? nil : Table($0.table.header, rows: $0.table.rows).text } ?? ""
        let parts = [lines(conclusion), lines(findings) + table, lines(assumptions)].filter { !$0.isEmpty }
        return parts.joined(separator: "\n").wrapped(columns: 80) + (command.map { "\n\($0)\n" } ?? "")
    }

    private func lines(_ sentences: [String]) -> String { sentences.map { "\($0)\n" }.joined() }

    /// The advice, or why there is none.
    package var conclusion: [String] {
        guard let advice else { return refusal?.lines ?? [] }
        let cluster = advice.cluster
        let machine = requirements.machine
        let shard =
            advice.hasEnoughShards
            ? "No purchase lifts one limit: the largest debtor's shard"
            : "Only a new cluster with more shards lifts one limit: the busiest shard"
        var lines = [
            "\(keepsCluster(for: advice) ? "You need" : "Buy") \(cluster.machines.counted("machine")) with "
                + "\(machine.cores.counted("core")), \(machine.memoryBytes.bytes) of memory and "
                + "\(machine.diskBytes.bytes) of disk.",
            "Run \(cluster.nodesPerMachine.counted("node")) on each, with \(cluster.shardsText).",
            range(of: advice),
            "\(advice.resource.name.sentence) runs out of headroom first: \(advice.limit.text).",
            "\(shard) (\(advice.largestShare.wholePercent) of the payments) fills a node's thread "
                + "\(advice.largestShard.text).",
        ]
        if advice.lacksHeadroom { lines.append("That leaves less headroom than is assumed below: try faster cores.") }
        if cluster.cities > 1 {
            lines.append("At today's peak, \((advice.networkBytes * 8 / 1e6).rate) Mbit/s flow between the cities.")
        }
        if let price = machine.price {
            let hourly = price * Double(cluster.machines)
            let perMillion = hourly / (3_600 * requirements.meanRate) * 1e6
            lines.append("The machines cost \(Fixed(hourly, 2)) an hour: \(Fixed(perMillion, 3)) a million payments.")
        }
        if record.dirOption != nil { lines.append(runningCluster) }
        return lines
    }

    private func range(of advice: Advice) -> String {
        let fewest = advice.fewestMachines.counted("machine")
        let range =
            switch advice.mostMachines {
            case advice.fewestMachines?: "still \(fewest)"
            case let most?: "\(advice.fewestMachines) to \(most) machines"
            case nil: "\(fewest) at best, and at worst no number is enough"
            }
        let today = "If the model is \((check?.margin ?? 0).wholePercent) off: \(range)."
        guard requirements.growth > 0 else { return today }
        let year = WallTime(milliseconds: requirements.date).year + requirements.years
        return "\(today) In \(year): \(advice.laterMachines?.counted("machine") ?? "too much load")."
    }

    /// What the trials say about today's peak on the cluster in `--dir`.
    private var runningCluster: String {
        let machines = record.isElsewhere ? record.cluster.machines.counted("machine") : "this machine"
        let result = hasCarriedPeak.map { "It has \($0 ? "" : "not ")carried the peak with \(curve.loss.name)." }
        return "This cluster has \(record.cluster.nodes.counted("node")) on \(machines). "
            + (result ?? "The trials do not show whether it carries the peak.")
    }

    /// The capacity of the measured cluster, and the trials that have checked it.
    var findings: [String] {
        guard record.isComplete, !curve.trials.isEmpty else { return [] }
        var lines = ["Measured on \(record.cluster.nodes.counted("node")). \(curve.text)"]
        if advice != nil, record.loss == .nothing {
            lines.append("No loss was measured: that needs a quorum, and on other machines --allow-faults.")
        }
        guard let probes = check?.probes, !probes.isEmpty else { return lines }
        guard isSLOChecked else {
            return lines + ["Self-check: the capacity was tried only for the SLO of the run, not for this one."]
        }
        let results = probes.sorted { $0.factor < $1.factor }.map {
            "\($0.hasPassed ? "met" : "missed") at \($0.factor.rounded(places: 2).plain)"
        }
        let predicted = "the predicted \((curve.capacity ?? 0).rate) TPS"
        return lines + ["Self-check: SLO \(results.joined(separator: ", ")) times \(predicted)."]
    }

    var assumptions: [String] {
        guard let advice else { return [] }
        var parts = [
            "a peak of \(requirements.highestRate.rate) TPS with \(advice.survival.name)",
            "\(requirements.meanRate.rate) on average", "\(requirements.growth.percent) growth a year",
            "\(requirements.retainedDays.counted("closed day")) kept", "\(Sizing.usable.percent) utilisation",
            "cores and disks like the measured ones",
            "\(Fixed(StorageCost.fullLeader * 1e6, 1)) µs more a payment for the leader of a full shard",
            "banks\(record.isElsewhere ? "" : " and distances") take no time",
        ]
        if requirements.largestDebtor != nil { parts.append("the largest debtor is pinned to a shard of its own") }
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
            return "suanpan cluster add-node --city CITY --machine NAME --count \(count)\(record.dirOption ?? "")"
                + "  # for each \(needsMachines ? "new " : "")machine"
        }
        let days = requirements.retainedDays
        return "suanpan cluster create --nodes \(cluster.nodes) --nodes-per-machine \(cluster.nodesPerMachine) "
            + "--sites \(cluster.cities)x1 --shards \(cluster.shards)"
            + (cluster.replicas == ClusterShape().replicas ? "" : " --replicas \(cluster.replicas)")
            + (days == Limits.usualRetainedDays ? "" : " --retained-days \(days)")
    }
}
