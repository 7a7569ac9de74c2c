import ClearingModel
import Text

extension Forecast {
    /// Something that nobody has measured.
    struct Assumption: Sendable {
        var name: String
        var value: String
        /// The flag of `suanpan plan` that changes it; empty = there is none.
        var flag: String
        var text: String { "\(name) \(value)" }
    }

    /// What the fullest of the planned machines has to do at the end of the planned years.
    func load(_ fleet: Fleet) -> [(name: String, text: String)] {
        let growth = fleet.growth(after: requirements.years)
        let payments = fleet.paymentsKept(machines: fleet.planned, growth: growth)
        func space(_ name: String, _ bytes: Double?, _ size: Double?) -> (name: String, text: String)? {
            bytes.map { (name: name, text: ($0 * payments).bytes + (size.map { " of \($0.bytes)" } ?? "")) }
        }
        let debtor = record.debtor.map { debtor -> (name: String, text: String) in
            let (rate, most) = (debtor.share * fleet.peak * growth, debtor.shardRate * fleet.speed)
            return (name: "largest debtor", text: "\(rate.rate) TPS, its shard takes \(most.rate)")
        }
        let restart = record.restartMicrosPerPayment.map { (name: "restart", text: ($0 * payments / 1e6).duration) }
        let facts = [
            debtor, space("memory", record.memoryBytesPerPayment, requirements.machine.memoryBytes),
            space("disk", record.diskBytesPerPayment, requirements.machine.diskBytes), restart,
        ]
        return facts.compactMap { $0 }
    }

    /// What else a planner must know.
    var remarks: [String] { [quorum, availability, cost].compactMap { $0 } + caveats }

    private var quorum: String? {
        let both = PlanRequirements.Survival.both
        let cluster = record.cluster
        let isPossible = both.isPossible(replicas: cluster.replicas, cities: cluster.cities)
        guard survival == .city, !isPossible else { return nil }
        return "While a city is down, one more lost machine stops its shards: \(cluster.text). To survive both takes "
            + "\(both.remedy)."
    }

    /// The time in which a payment finds no leader, in a mean year. A machine has its part of all shards, so the number
    /// of machines does not matter: more machines fail more often, but each of them concerns fewer payments.
    private var availability: String? {
        let parts: [(loss: Trial.Loss, faults: Double, name: String)] = [
            (.node, requirements.faults.node, "machines"), (.city, requirements.faults.city, "cities"),
        ]
        // Without an end, a single outage is longer than everything else.
        guard record.outages.allSatisfy({ $0.seconds != nil }) else { return nil }
        let times = parts.compactMap { loss, faults, name -> (seconds: Double, name: String)? in
            record.outage(loss)?.seconds.map { (seconds: $0 * faults, name: name) }
        }
        guard !times.isEmpty else { return nil }
        let all = times.reduce(0) { $0 + $1.seconds }
        let texts = times.map { "\(Fixed($0.seconds, 2)) s because of lost \($0.name)" }
        return "derived: each shard is unavailable for \(Fixed(all, 2)) s a year, \(texts.joined(separator: ", "))"
    }

    private var cost: String? {
        CostCurve(record).map { curve in
            // Busy nodes put more payments into each entry. With more payments, they may need no more time at all.
            let payment =
                curve.microsPerPayment < 0.005
                ? "" : "a payment takes \(Fixed(curve.microsPerPayment, 2)) µs of CPU time, and "
            return "derived: \(payment)the cluster takes \(Fixed(curve.idle, 2)) cores at any rate"
        }
    }

    /// Why the figures may be wrong.
    private var caveats: [String] {
        var caveats: [String] = []
        let nodes = record.cluster.nodes
        if record.searches.contains(where: { $0.loss != .nothing }), record.machine.coresPerNode == nil {
            caveats.append("The nodes shared the CPU, so the rates after a loss are too high.")
        }
        if let rate = record.safeRate, let whole = record.search(.nothing)?.found.rate, rate < whole {
            caveats.append(
                "After an overload the cluster recovers only at \(rate.rate) TPS. The forecast uses this rate.")
        }
        let unconfirmed = record.searches.filter { $0.found.verdict == .unconfirmed }
            .map { $0.loss.name(nodes: nodes) }
        if !unconfirmed.isEmpty {
            caveats.append("Only short trials support these rates: \(unconfirmed.joined(separator: ", ")).")
        }
        guard let fleet else { return caveats }
        if !unmeasured.isEmpty {
            caveats.append("Not measured: \(unmeasured.joined(separator: ", ")). So the forecast may be too good.")
        }
        if requirements.machine.memoryBytes == nil || requirements.machine.diskBytes == nil {
            caveats.append("Memory and disk count only if --machine says how much of them a machine has.")
        }
        if let cores = requirements.machine.cores, cores > fleet.cores {
            caveats.append(
                "Only \(fleet.cores.rounded(places: 2).json) of the \(cores.json) cores of a machine count. A measured "
                    + "node had \(record.coresPerNode.rounded(places: 2).json), and one thread does most of its work.")
        }
        if fleet.machines(for: fleet.growth(after: requirements.years)) == nil {
            caveats.append(
                "The planned years need more than \(Limits.maximumNodes) machines. No cluster can have them.")
        }
        if fleet.planned > 2 * nodes {
            caveats.append(
                "\(fleet.planned.machines.sentence) are more than twice the \(nodes.word) that were measured. "
                    + "Measure a larger cluster before you buy them.")
        }
        return caveats
    }

    /// What the forecast should know, and this run has not measured. Short runs leave out most of it.
    private var unmeasured: [String] {
        var names: [String] = []
        if survival != .nothing, record.search(survival.measured) == nil { names.append(survival.name) }
        if record.overload == nil { names.append("an overload") }
        if record.debtor == nil { names.append("the shard of the largest debtor") }
        if record.memoryBytesPerPayment == nil || record.diskBytesPerPayment == nil {
            names.append("the memory and disk of a payment")
        }
        return names
    }
}

// MARK: - Assumptions

extension Forecast {
    var assumptions: [Assumption] {
        guard let fleet else { return [] }
        let growth = requirements.growth
        let rates = [growth.low, growth.middle, growth.high].map(\.percent).joined(separator: ", ")
        let kept = requirements.retainedDays + Fleet.openDays
        let (speed, space) = (Fleet.usableSpeed.percent, Fleet.usableSpace.percent)
        return [
            Assumption(name: "usual peak", value: "\((fleet.peak / requirements.events).rate) TPS", flag: "--peak"),
            Assumption(name: "busiest day", value: "\(requirements.events.json) × the usual peak", flag: "--events"),
            Assumption(name: "average", value: "\(fleet.average.rate) TPS", flag: "--average"),
            Assumption(name: "growth in a year", value: rates, flag: "--growth"),
            Assumption(name: "must survive", value: survival.name, flag: "--survive"),
            Assumption(name: "a machine has", value: machine, flag: "--machine"),
            Assumption(name: "a machine fails", value: Self.often(requirements.faults.node), flag: "--faults"),
            Assumption(name: "a city fails", value: Self.often(requirements.faults.city), flag: "--faults"),
            Assumption(name: "retention", value: "\(kept) days", flag: "--retain"),
            Assumption(name: "utilisation at most", value: "\(speed) of the measured capacity", flag: ""),
            Assumption(name: "memory and disk are at most", value: "\(space) full", flag: ""),
            Assumption(name: "capacity grows", value: "linearly with machines and cores", flag: ""),
        ]
    }

    private var machine: String {
        let machine = requirements.machine
        let parts = [
            machine.cores.map { "\($0.json) cores" }, machine.memoryBytes.map { "\($0.bytes) of memory" },
            machine.diskBytes.map { "\($0.bytes) of disk" }, machine.price.map { "$\(Fixed($0, 2)) an hour" },
        ]
        let said = parts.compactMap { $0 }
        return said.isEmpty ? "the cores of a measured node" : said.joined(separator: ", ")
    }

    private static func often(_ timesInYear: Double) -> String {
        if timesInYear == 0 { return "never" }
        if timesInYear == 1 { return "once a year" }
        return timesInYear > 1
            ? "\(timesInYear.json) times a year" : "every \((1 / timesInYear).rounded(places: 1).json) years"
    }
}
