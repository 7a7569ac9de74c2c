import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanText

/// What to buy, and how long it is enough. Made from a measurement and the requirements alone.
package struct Forecast: Sendable {
    /// The forecast for scripts.
    package struct Summary: Codable, Hashable, Sendable {
        package var verdict: Verdict
        package var conclusion: [String]
        package var warnings: [String]
        package var replicas: Int
        package var cities: Int
        /// `nil` = the run has measured nothing.
        package var buy: Offer?
        package var sizes: [Offer]
        /// The commands that carry out the advice for today.
        package var commands: [String]
    }

    let record: PlanRecord
    let requirements: PlanRequirements
    let basis: Basis
    /// `nil` = the run has measured nothing.
    let purchase: Purchase?
    /// The same for a new cluster, which may have any number of shards.
    private let fresh: Purchase?

    package init(_ record: PlanRecord, _ requirements: PlanRequirements) {
        self.record = record
        self.requirements = requirements
        basis = Basis(record, requirements)
        let fleet = Fleet(record: record, requirements: requirements, basis: basis)
        fresh = basis.nodeRate > 0 ? Purchase(fleet) : nil
        // A running cluster can get more nodes, but no more shards or replicas.
        let canGrow = record.running != nil && record.cluster.replicas == basis.replicas
        let kept = canGrow && fresh != nil ? Purchase(fleet, keepsCluster: true) : nil
        purchase = kept?.hasFittingSize == true || fresh?.hasFittingSize == false ? kept ?? fresh : fresh
    }

    /// Failed = no machine size fits, or the cluster misses the SLO. Unknown = the forecast rests on a range or an
    /// assumption. Inconclusive = it rests on a lower bound.
    package var verdict: Verdict {
        .worst(of: basis.remarks.map(\.verdict) + [purchase?.hasFittingSize == false ? .failed : .valid])
    }

    package var summary: Summary {
        Summary(
            verdict: verdict, conclusion: conclusion, warnings: warnings, replicas: basis.replicas,
            cities: basis.cities, buy: purchase?.best, sizes: purchase?.offers ?? [], commands: commands)
    }

    /// The conclusion in sentences. The first one says what to buy today.
    var conclusion: [String] { (purchase.map(advice) ?? []) + basis.remarks.map(\.text) }

    private func advice(_ purchase: Purchase) -> [String] {
        let best = purchase.best
        let first = purchase.ends[0]
        var shape = record.cluster
        shape.replicas = basis.replicas
        shape.cities = basis.cities
        let years = best.machines.count
        let limit = purchase.fleet.limits(best)[0]
        let lacking = (limit.resource == .leader ? .cpu : limit.resource).name
        let fastest: Double = requirements.machines.map(\.speed).max() ?? 1
        let isTooFast = best.machine.speed > max(fastest, 3)
        let largest = { purchase.fleet.need($0, purchase.fleet.layout(best).largest, growth: 1).bytes }
        let machines = purchase.today.counted("machine")
        let texts: [String?] = [
            purchase.keepsCluster
                ? "You need \(machines) today, and have \(record.cluster.nodes): \(best.machine.text)."
                : "Buy \(machines) today: \(best.machine.text).",
            purchase.hasFittingSize ? nil : "No size of --machine is enough today. This is the nearest one that is.",
            isTooFast ? "No core is so fast: measure on a quiet, faster machine, or lower --peak." : nil,
            "\(purchase.keepsCluster ? "Keep the" : "Make") \(best.shards.counted("shard")), with \(shape.text).",
            shardRemark(purchase),
            record.debtors.first.map {
                "The largest debtor has \($0.rounded(places: 2).percent) of the payments, and cannot be split."
            },
            "The largest shard fits one machine: \(largest(.memory)) memory and \(largest(.disk)) disk today.",
            month(of: first.growth).map { "This is enough until \($0): \(first.resource.name) runs out first." }
                ?? "This is enough for 50 years.",
            years > requirements.years
                ? "In \(year(years - 1)) you need \(best.machines[years - 1].counted("machine")) of this size."
                : month(of: limit.growth).map {
                    "After \($0), the largest shard outgrows the \(lacking) of this size."
                },
        ]
        return texts.compactMap { $0 }
    }

    /// What the shards and replicas of a running cluster cost it. `nil` = nothing.
    private func shardRemark(_ purchase: Purchase) -> String? {
        guard record.running != nil, let new = fresh?.best else { return nil }
        let old = record.cluster
        let shards = new.shards.counted("shard")
        if old.replicas != basis.replicas { return "The running cluster cannot get more replicas, so make a new one." }
        guard purchase.keepsCluster else {
            return "With the \(old.shards.counted("shard")) of the running cluster, the largest one fits no machine. "
                + "Shards never split, so make a new cluster."
        }
        guard new.machines.count > purchase.best.machines.count else { return nil }
        return "These machines need \(shards) to last longer. Shards never split, so that takes a new cluster."
    }

    /// What gives the advised cluster its machines for today. Empty if the running cluster has them.
    var commands: [String] {
        guard let purchase else { return [] }
        guard purchase.keepsCluster, let running = record.running else {
            let days = requirements.retainedDays
            return [
                "suanpan cluster create --nodes \(purchase.today) --sites \(basis.cities)x1 --shards "
                    + "\(purchase.best.shards) --replicas \(basis.replicas)"
                    + (days == Limits.usualRetainedDays ? "" : " --retained-days \(days)")
            ]
        }
        // The forecast has as many machines in each city.
        let others = SiteGrid.cityNames.filter { !running.cities.contains($0) }
        return (Set(running.cities).sorted() + others).prefix(basis.cities).compactMap { city in
            let count = purchase.today / basis.cities - running.cities.count { $0 == city }
            return count > 0 ? "suanpan cluster add-node --city \(city.shellWord) --count \(count)\(running.flag)" : nil
        }
    }

    /// The sentence before the commands. `nil` = the run has measured nothing.
    var commandsTitle: String? {
        guard let purchase else { return nil }
        guard purchase.keepsCluster else { return "To make this cluster (on other machines, with --topology):" }
        return commands.isEmpty
            ? "Nothing to do, if the running nodes have this size."
            : "To add the machines, if the others have this size:"
    }

    /// The month in which payments have grown so much. `nil` = not within 50 years.
    ///
    /// - Parameter rate: the growth in a year; `nil` = the middle one.
    func month(of growth: Double, rate: Double? = nil) -> String? {
        let years = Fleet.years(until: growth, rate: rate ?? requirements.growth.middle)
        return years < 50 ? time(after: years).month : nil
    }

    func year(_ count: Int) -> Int { time(after: 0).year + count }

    func time(after years: Double) -> WallTime {
        // The mean year of the calendar has 365.2425 days.
        WallTime(milliseconds: requirements.date + UInt64(years * 365.2425 * 86_400_000))
    }
}

extension PlanRecord.Cluster {
    /// `3 replicas in 3 cities`
    var text: String { "\(replicas.counted("replica")) in \(cities) \(cities == 1 ? "city" : "cities")" }
}

extension PlanRequirements.Machine {
    /// `8 cores, 64 GB memory, 2 TB disk`
    var text: String {
        let faster = speed == 1 ? "" : " at \(speed.plain) times the measured speed"
        return "\(cores.plain) \(cores == 1 ? "core" : "cores")\(faster), \(memoryBytes.bytes) memory, "
            + "\(diskBytes.bytes) disk"
    }
}
