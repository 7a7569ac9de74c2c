import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanReports
import SuanpanSupervisor
import SuanpanWorkspace

/// Measures a cluster's capacity.
///
/// ```
/// reference ──▶ search ──▶ largest debtor, overload ──▶ a node down: outage, search ──▶ reference
///           ──▶ a city down: outage, search ──▶ reference
/// ```
/// A short run has only the references, the first search, and the largest debtor if time is left.
package final class PlanRun {
    /// A cluster that belongs to the plan is the usual one of a testbed: six nodes in three cities.
    package static let shape = Scenario.Cluster()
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

    private var record: PlanRecord
    private let stage: PlanStage
    private let slo: ServiceLevelObjective
    private let isShort: Bool
    /// The length of a usual trial.
    private let seconds: Double
    private let end: ContinuousClock.Instant

    /// Fills in a `PlanRecord`. After an error or an interruption, it has what is known so far. No process, fault or
    /// data of the plan stays behind.
    ///
    /// - Parameters:
    ///   - isOwn: whether new clusters are made in the workspace. Otherwise one runs there.
    ///   - seconds: the time for the whole run.
    package static func measure(
        _ record: PlanRecord, in workspace: Workspace, isOwn: Bool, seconds: Double,
        log: @escaping @Sendable (String) -> Void
    ) async throws -> (record: PlanRecord, failure: (any Error)?) {
        if !isOwn, workspace.admin.processes == nil, try workspace.supervision() == nil {
            return try await Supervisor.visit(workspace) { _ in
                try await measure(record, in: workspace, isOwn: false, seconds: seconds, log: log)
            }
        }
        let stage = try await PlanStage(in: workspace, isOwn: isOwn, mix: record.mix, log: log)
        let run = PlanRun(record, stage, seconds: seconds)
        var failure: (any Error)?
        do { try await run.measure() } catch { failure = error }
        await stage.end()
        return (run.record, failure)
    }

    private init(_ record: PlanRecord, _ stage: PlanStage, seconds: Double) {
        self.record = record
        self.record.share = stage.cpus
        self.record.conditions["machine"] = stage.testbed.isElsewhere ? Host.elsewhere : Host.machine
        self.stage = stage
        slo = record.slo
        isShort = seconds < Self.shortSeconds
        self.seconds = min(Self.longestTrial, seconds * Self.trialPart)
        end = .now + .seconds(seconds)
    }

    private func measure() async throws {
        defer { record.logBytesPerPayment = stage.footprint.logBytesPerPayment }
        let population = try await stage.population()
        record.debtors = population.largest.map(\.share)
        try await stage.startBanks()
        let fastest = try await reference()
        // The disk is still busy with the payments of the reference.
        try await stage.empty()
        try await search(.nothing, from: fastest / 2)
        // Later loads are uneven on purpose.
        record.imbalance = stage.footprint.imbalance
        let rate = record.searches.first?.found.rate ?? 0
        if rate > 0 { try await measureShard(of: population.banks[0], rate) }
        if rate > 0, !isShort {
            stage.log("overload: \(Readable.whole(1.3 * rate)) TPS for 10 s, then fewer")
            record.overload = try await stage.overload(rate, slo)
            if record.overload == nil {
                stage.log("    inconclusive: the load generator was the bottleneck; \(timeLeft)")
            }
            for loss in [Trial.Loss.node, .city] {
                guard try await lose(loss, at: Self.lossPart * rate) else { continue }
                try await stage.restore()
                _ = try await reference()
            }
        }
        // A single one cannot show whether something else has used the machine.
        if record.references.count == 1 {
            try await stage.empty()
            _ = try await reference()
        }
    }

    // MARK: - Parts

    private func reference() async throws -> Double {
        stage.log("maximum throughput")
        let rate = try await stage.fastest(seconds: seconds)
        guard rate > 0 else {
            throw Failure(.experiment, "the cluster accepts no payments: 'suanpan cluster status' shows why")
        }
        record.references.append(rate)
        stage.log("    \(Readable.whole(rate)) TPS; \(timeLeft)")
        return rate
    }

    private func search(_ loss: Trial.Loss, from start: Double) async throws {
        var search = RateSearch(slo: slo, start: start, seconds: seconds, isQuick: isShort)
        let nodes = try await stage.testbed.status().nodes.count { $0.state == .running }
        // Keeps the result even after an error, because the completed trials are still informative.
        defer {
            if let found = search.result {
                record.searches.append(PlanRecord.Search(loss: loss, nodes: nodes, found: found))
            }
        }
        try await run(&search, loss.name) { record.trials.append($0) }
    }

    /// Runs the trials of a search until it is over, or the time is.
    ///
    /// - Parameter debtor: the only bank that pays; `nil` = all do.
    private func run(
        _ search: inout RateSearch, _ name: String, debtor: ParticipantID? = nil, keep: (Trial) -> Void
    ) async throws {
        while case .trial(let rate, let seconds) = search.next() {
            guard left >= seconds else { return stage.log("\(name): no time is left for another trial") }
            stage.log("\(name): \(Readable.whole(rate)) TPS for \(Readable.seconds(seconds))")
            let trial = try await stage.trial(at: rate, seconds: seconds, slo, debtor: debtor)
            keep(trial)
            search.observe(trial)
            let latency = Readable.milliseconds(trial.latencyMs)
            stage.log("    latency \(latency), availability \(trial.availability.text)")
            stage.log("    \(trial.text(slo)); \(timeLeft)")
        }
    }

    /// Finds out what a single shard takes: only the largest debtor pays.
    private func measureShard(of debtor: Population.Share, _ rate: Double) async throws {
        var search = RateSearch(slo: slo, start: rate / 2, seconds: seconds / 2, isQuick: true)
        // The other figures are about usual payments, so these trials stay out of the `PlanRecord`.
        try await run(&search, "only the largest debtor", debtor: debtor.participant) { _ in }
        guard let found = search.result, found.rate > 0 else { return }
        // The shard has taken its share of the first search too. Institutions still make payouts, on other shards.
        record.shardRate = max(found.range.lowerBound, rate * debtor.share) * (1 - Population.payoutShare)
    }

    /// Returns whether the cluster has lost something.
    private func lose(_ loss: Trial.Loss, at rate: Double) async throws -> Bool {
        guard !stage.testbed.isElsewhere else {
            stage.log("\(loss.name): not measured, because nodes on other machines cannot be powered off from here")
            return false
        }
        guard let nodes = try await stage.nodes(of: loss) else {
            stage.log("\(loss.name): shards would stop, so there is nothing to measure")
            return false
        }
        // If the node has the city for itself, both losses are the same.
        if loss == .city, nodes.count == 1, var outage = record.outages.last,
            var search = record.searches.last(where: { $0.loss == .node })
        {
            outage.loss = loss
            search.loss = loss
            record.outages.append(outage)
            record.searches.append(search)
            return false
        }
        guard left > Self.fewestTrials * seconds else {
            stage.log("\(loss.name): no time is left for it")
            return false
        }
        stage.log("one \(loss.rawValue) loses power, at \(Readable.whole(rate)) TPS")
        let outage = try await stage.outage(loss, at: rate, slo)
        record.outages.append(outage)
        let time = outage.seconds.map { "for \(Readable.milliseconds($0 * 1_000))" } ?? "until the end"
        stage.log("    some shard accepted nothing \(time); \(timeLeft)")
        try await search(loss, from: rate)
        return true
    }

    // MARK: - Time

    private var left: Double { max(0, (end - .now) / .seconds(1)) }

    private var timeLeft: String { left < 90 ? "\(Int(left)) s left" : "\(Int((left / 60).rounded())) min left" }
}
