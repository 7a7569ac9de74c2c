import ClearingModel
import CommandSupport
import Experiments
import LocalCluster
import Reports
import Workload

/// Measures a cluster's capacity.
///
/// ```
/// reference ──▶ search ──▶ overload, largest debtor, restart ──▶ a node down: outage, search ──▶ reference
///           ──▶ a city down: outage, search ──▶ reference
/// ```
/// A short run has only the references and the first search.
final class PlanRun {
    /// A run with less time is short, and its search does not confirm the rate.
    private static let shortSeconds = 600.0
    /// The length of a trial, as a part of the time of a short run. So it has time for two references, eight trials
    /// and their warm-ups.
    private static let trialPart = 1.0 / 15
    private static let longestTrial = 20.0
    /// Nodes are lost at this part of the highest rate. The others can take over their payments.
    private static let lossPart = 0.7
    /// With time for fewer trials, a search after a loss finds only a wide range.
    private static let fewestTrials = 8.0

    /// What is known so far, also after an error.
    private(set) var record: PlanRecord
    private let stage: PlanStage
    private let slo: ServiceLevelObjective
    private let isShort: Bool
    /// The length of a usual trial.
    private let seconds: Double
    private let end: UInt64

    /// - Parameter seconds: the time for the whole run.
    init(_ record: PlanRecord, _ stage: PlanStage, seconds: Double) {
        var record = record
        record.machine.coresPerNode = stage.shares?.cpus
        self.record = record
        self.stage = stage
        slo = record.slo
        isShort = seconds < Self.shortSeconds
        self.seconds = min(Self.longestTrial, seconds * Self.trialPart)
        end = Deadline.now() + UInt64(seconds * 1e9)
    }

    func measure() throws {
        defer {
            record.memoryBytesPerPayment = stage.footprint.memoryBytesPerPayment
            record.diskBytesPerPayment = stage.footprint.diskBytesPerPayment
        }
        let emptyStart = try isShort ? nil : stage.restart()
        let fastest = try reference()
        // The disk is still busy with the payments of the reference.
        try stage.empty()
        try search(.nothing, from: fastest / 2)
        // Later loads are uneven on purpose.
        record.imbalance = stage.footprint.imbalance
        if !isShort, let rate = record.searches.first?.found.rate, rate > 0 {
            Terminal.note("overload: \(Readable.whole(1.3 * rate)) TPS for 10 s, then fewer")
            record.overload = try stage.overload(rate, slo)
            if record.overload == nil {
                Terminal.note("    inconclusive: the load generator was the bottleneck; \(timeLeft)")
            }
            try measureDebtor(rate)
            if let emptyStart { try measureRestart(emptyStart) }
            for loss in [Trial.Loss.node, .city] {
                guard try lose(loss, at: Self.lossPart * rate) else { continue }
                try stage.restore()
                _ = try reference()
            }
        }
        // A single one cannot show whether something else has used the machine.
        if record.references.count == 1 {
            try stage.empty()
            _ = try reference()
        }
    }

    // MARK: - Parts

    private func reference() throws -> Double {
        Terminal.note("maximum throughput")
        let rate = try stage.fastest(seconds: seconds)
        guard rate > 0 else {
            throw LaunchError.failed(
                "the cluster accepts no payments: 'suanpan cluster status\(stage.workspace.flag)' shows why")
        }
        record.references.append(rate)
        Terminal.note("    \(Readable.whole(rate)) TPS; \(timeLeft)")
        return rate
    }

    private func search(_ loss: Trial.Loss, from start: Double) throws {
        var search = RateSearch(slo: slo, start: start, seconds: seconds, isQuick: isShort)
        let nodes = try stage.workspace.status(stage.cluster.topology).nodes.count { $0.state == .running }
        // Also after an error: the trials until then say something.
        defer {
            if let found = search.result {
                record.searches.append(PlanRecord.Search(loss: loss, nodes: nodes, found: found))
            }
        }
        let name = loss == .nothing ? "all nodes" : "one \(loss.rawValue) down"
        try run(&search, name) { record.trials.append($0) }
    }

    /// Runs the trials of a search until it is over, or the time is.
    ///
    /// - Parameter population: who pays; `nil` = as usual.
    private func run(
        _ search: inout RateSearch, _ name: String, _ population: Population? = nil, keep: (Trial) -> Void
    ) throws {
        while case .trial(let rate, let seconds) = search.next() {
            guard left >= seconds else { return Terminal.note("\(name): no time is left for another trial") }
            Terminal.note("\(name): \(Readable.whole(rate)) TPS for \(Readable.seconds(seconds))")
            let trial = try stage.trial(at: rate, seconds: seconds, slo, population)
            keep(trial)
            search.observe(trial)
            let latency = Readable.milliseconds(trial.latencyMs)
            Terminal.note("    latency \(latency), \(trial.passes(slo).text); \(timeLeft)")
        }
    }

    /// Finds out what a single shard takes: only the largest debtor pays.
    private func measureDebtor(_ rate: Double) throws {
        var population = try stage.load(.rate(rate, seconds: 1)).population
        guard let debtor = population.banks.first else { return }
        population.banks = [Population.Share(participant: debtor.participant, share: 1)]
        var search = RateSearch(slo: slo, start: rate / 4, seconds: seconds / 2, isQuick: true)
        // The other figures are about usual payments, so these trials stay out of the record.
        try run(&search, "only the largest debtor", population) { _ in }
        guard let found = search.result, found.verdict != .atLeast, found.isNarrow else { return }
        // Institutions still make payouts, on other shards.
        let part = 1 - Population.payoutShare
        record.debtor = PlanRecord.Debtor(share: debtor.share * part, shardRate: found.rate * part)
    }

    /// - Parameter emptyStart: how many seconds the nodes needed without payments.
    private func measureRestart(_ emptyStart: Double) throws {
        let payments = stage.footprint.fullest
        // With fewer, the difference may be chance.
        guard payments > 5e6, let start = try stage.restart() else { return }
        Terminal.note("    \(Readable.seconds(start)) with \(Readable.whole(payments)) payments on a node; \(timeLeft)")
        record.restartMicrosPerPayment = max(0, start - emptyStart) * 1e6 / payments
    }

    /// Returns whether the cluster has lost something.
    private func lose(_ loss: Trial.Loss, at rate: Double) throws -> Bool {
        guard let nodes = try stage.nodes(of: loss) else {
            Terminal.note("one \(loss.rawValue) down: shards would stop, so there is nothing to measure")
            return false
        }
        // If the node has the city for itself, both losses are the same.
        if loss == .city, nodes.count == 1, var outage = record.outages.last,
            var search = record.searches.last(where: { $0.loss == .node })
        {
            (outage.loss, search.loss) = (loss, loss)
            record.outages.append(outage)
            record.searches.append(search)
            return false
        }
        guard left > Self.fewestTrials * seconds else {
            Terminal.note("one \(loss.rawValue) down: no time is left for it")
            return false
        }
        Terminal.note("one \(loss.rawValue) loses power, at \(Readable.whole(rate)) TPS")
        let outage = try stage.outage(loss, at: rate, slo)
        record.outages.append(outage)
        let time = outage.seconds.map { "for \(Readable.milliseconds($0 * 1_000))" } ?? "until the end"
        Terminal.note("    some shard accepted nothing \(time); \(timeLeft)")
        try search(loss, from: rate)
        return true
    }

    // MARK: - Time

    private var left: Double {
        let now = Deadline.now()
        return Double(end - min(now, end)) / 1e9
    }

    private var timeLeft: String { left < 90 ? "\(Int(left)) s left" : "\(Int((left / 60).rounded())) min left" }
}
