import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanRunner
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The real processes on which a plan runs its trials: clusters of its own, or one that runs already.
package final class PlanStage: TrialCluster {
    private let workspace: Workspace
    private let log: Testbed.Log
    /// The cluster and the load of every trial. It has no banks, because the stage's banks serve all trials.
    private var scenario = Scenario(name: "trial")
    private var testbed: any Testbed
    private var loss = Trial.Loss.nothing
    private var lostNodes: [NodeID] = []
    /// The simulated banks that ran in a cluster that does not belong to the plan.
    private var earlierBanks: Child?
    /// About how many payments the cluster has decided.
    private var payments = 0.0
    private var index: StorageCost.Index?
    /// As in `PlanRecord`.
    private let latency: Double?
    private let cpus: Double?

    /// Fills in a `PlanRecord`. After an error or an interruption, it has what is known so far. No process or
    /// fault stays behind. The files of a cluster stay only if it has failed, because its logs say why.
    ///
    /// - Parameters:
    ///   - running: the workspace of the running cluster, if the record has a `dirOption`.
    ///   - scratch: where new clusters are made.
    ///   - budget: about how many seconds the whole run takes.
    package static func measure(
        _ record: PlanRecord, running: Workspace?, scratch: Workspace, budget: Double, log: @escaping Testbed.Log
    ) async throws -> (record: PlanRecord, failure: (any Error)?) {
        let lock = try RunLock(existing: running, new: [scratch])
        defer { lock.release() }
        var (result, failure) = try await measureNodes(record, in: running ?? scratch, budget: budget, log: log)
        guard failure == nil, record.requirements.httpsShare > 0 else { return (result, failure) }
        log("measuring a gateway on this machine, with single and bulk requests")
        do {
            result.gateway = try await .measure(in: scratch, seconds: budget / PlanRun.trialsPerBudget)
        } catch {
            // The advice for the nodes does not depend on it.
            if Task.isShuttingDownGracefully { return (result, Failure.interrupted) }
            log("no gateway was measured: \(error)")
        }
        return (result, nil)
    }

    private static func measureNodes(
        _ record: PlanRecord, in workspace: Workspace, budget: Double, log: @escaping Testbed.Log
    ) async throws -> (record: PlanRecord, failure: (any Error)?) {
        if record.dirOption != nil, workspace.admin.processes == nil, try workspace.supervision() == nil {
            return try await Supervisor.visit(workspace) { _ in
                try await measureNodes(record, in: workspace, budget: budget, log: log)
            }
        }
        let stage = try await PlanStage(for: record, in: workspace, log: log)
        var record = record
        record.isElsewhere = stage.testbed.isRemote
        record.conditions["machine"] = stage.testbed.conditions["machine"]
        (record.latency, record.cpus) = (stage.latency, stage.cpus)
        let run = PlanRun(record, on: stage, budget: budget, log: log)
        var failure: (any Error)?
        do {
            try await stage.startBanks()
            try await run.measure()
        } catch {
            failure = error
        }
        await stage.end(keepsFiles: failure != nil && !Task.isShuttingDownGracefully)
        var result = run.record
        result.index = stage.index
        return (result, failure)
    }

    private init(for record: PlanRecord, in workspace: Workspace, log: @escaping Testbed.Log) async throws {
        self.workspace = workspace
        self.log = log
        scenario.load.mix = record.mix
        scenario.load.largestDebtor = record.largestDebtor
        scenario.bankTable = record.banks
        guard record.dirOption == nil else {
            // The user learns of a share that cannot be sent before anything has changed in the cluster.
            var load = try await workspace.loadConfiguration(plan: .maximum(seconds: 1), banks: record.banks)
            try scenario.load.configure(&load)
            testbed = try await AttachedCluster.attach(to: workspace, log: log)
            let children = try await testbed.supervisor.children()
            earlierBanks = children.first { $0.isRunning && $0.name == Child.banks().name }?.child
            let status = try await testbed.supervisor.status()
            let simulated = testbed.topology.withUsedDistances.distances.map { Double($0.milliseconds) }.max()
            latency = testbed.isRemote ? status.latencyBetweenCities : simulated
            cpus = status.cpuLimit?.cpus
            return
        }
        (latency, cpus) = (record.latency, record.cpus)
        var cluster: Scenario.Cluster = record.layout ?? Scenario.Cluster()
        if cluster.topology == nil {
            cluster.nodes = record.cluster.nodes
            cluster.cities = "\(record.cluster.cities)x1"
            cluster.shards = record.cluster.shards
            cluster.latency = record.latency.map { UInt32($0) }
        }
        cluster.cpus = record.cpus
        scenario.cluster = cluster
        log("making a cluster of \(cluster.nodes) nodes in \(workspace.root)")
        testbed = try await OwnCluster.start(for: scenario, in: workspace)
    }

    private var needsBanks: Bool { scenario.load.mix == .clearing }

    /// Starts banks that respond at once, in place of the usual ones. A bank's own time would hide the cluster's.
    private func startBanks() async throws {
        guard needsBanks else { return }
        try await cancelWhenGracefulShutdown { [testbed] in
            try await testbed.supervisor.start(.banks(["--latency", "0", "--bookings"]))
            try await testbed.supervisor.awaitBanks()
        }
    }

    /// Removes a cluster that belongs to the plan. Another one gets its nodes and its banks back.
    private func end(keepsFiles: Bool) async {
        await testbed.close(keepingFiles: keepsFiles)
        if keepsFiles, testbed.isDisposable { log("the cluster's files and logs stay in \(workspace.root)") }
        guard !testbed.isDisposable, needsBanks else { return }
        do { try await testbed.supervisor.restoreBanks(earlierBanks) } catch {
            log("the banks are not as they were: \(error)")
        }
    }

    // MARK: - Trials

    /// With too many payments in flight, authorisation requests would time out in the queues of a slow cluster. With
    /// too few, a distance or a slow disk would set the rate. So their number doubles while the rate clearly rises.
    package func maximumRate(seconds: Double) async throws -> Double {
        var maximum = 0.0
        for inFlight in (0..<6).map({ 8_192 << $0 }) {
            let rate = try await rate(inFlight: inFlight, seconds: seconds)
            guard rate > 1.5 * maximum else { break }
            maximum = rate
        }
        return maximum
    }

    private func rate(inFlight: Int, seconds: Double) async throws -> Double {
        var experiment = try await experiment(at: nil, seconds: seconds)
        experiment.scenario.load.inFlight = inFlight
        // A busy machine may decide nothing for seconds. So the load continues until it has a rate, or is hopeless.
        experiment.scenario.load.payments = 1_000
        experiment.isOver = { $0.tenths.last?.end ?? 0 > seconds + 60 }
        return try await run(experiment).load.servedPerSecond
    }

    package func trial(at rate: Double, seconds: Double, largestBank: Double?) async throws -> Trial {
        var experiment = try await experiment(at: rate, seconds: seconds)
        if let largestBank { experiment.configure = { $0.population.setLargestBank(largestBank) } }
        let run = try await run(experiment)
        let alive = try await testbed.supervisor.status().shards.map { shard in
            let nodes = shard.replicas.filter { !lostNodes.contains($0) }
            return nodes.filter { $0 == shard.leader } + nodes.filter { $0 != shard.leader }
        }
        return Trial(run, loss: loss, alive: alive)
    }

    /// Single payments, as most clients send them.
    ///
    /// - Parameter rate: `nil` = as many as the cluster takes.
    private func experiment(at rate: Double?, seconds: Double) async throws -> Experiment {
        var scenario = scenario
        scenario.load.rate = rate.map { RateCurve(max(1, Int($0.rounded()))) }
        scenario.load.seconds = seconds
        // Until the first payments have ended, fewer are served than offered. One takes up to three round trips.
        scenario.load.warmUp = seconds / 6 + 6 * (latency ?? 0) / 1_000
        scenario.load.connections = 4 * testbed.topology.nodes.count
        // Hardly any machine takes half a million single payments a second.
        let logBytes = StorageCost.Log().bytes(at: rate ?? 5e5) * (seconds + scenario.load.warmUp)
        // Sorted runs and checkpoints take less than the rest of this.
        try await makeRoom(for: 1.8 * logBytes)
        var experiment = Experiment(scenario, on: testbed)
        experiment.stopsTestbed = false
        experiment.heals = false
        return experiment
    }

    private func run(_ experiment: Experiment) async throws -> RunRecord {
        let run = try await experiment.run()
        if run.interrupted { throw Failure.interrupted }
        // A trial that a crashed node has ended says nothing about the rate.
        try await testbed.supervisor.requireChildren(during: "a trial")
        let acceptedShare = Double(max(run.accepted, 1)) / Double(max(run.accepted + run.rejected, 1))
        payments += Double(run.warmUpAccepted + run.accepted) / acceptedShare
        if let lack = run.load.lackOfLiquidity { log(lack) }
        guard let disturbance = run.disturbance else { return run }
        // The fault may have changed which nodes are lost, so no later trial could be compared with the earlier ones.
        guard run.foreignFaults == nil else {
            throw Failure(.experiment, "\(disturbance.texts.joined(separator: "; ")). Measure again, undisturbed")
        }
        log("the trial is repeated, because \(disturbance.texts[0])")
        return try await self.run(experiment)
    }

    /// Reads what the payments so far take in the sorted runs, which hold the records below each shard's horizon.
    private func measureIndex() async throws {
        let pages = try await Nodes(of: workspace).metrics().values.map(\.metricSums)
        func sum(_ name: String) -> Double { pages.reduce(0) { $0 + $1["suanpan_\(name)", default: 0] } }
        let replicas: Double = Double(ClusterShape(testbed.topology).replicas)
        let indexed = sum("shard_horizon") / sum("applied_records_total") * payments * replicas
        // Only in a cluster of the plan are all stored payments known.
        guard testbed.isDisposable, indexed > 0 else { return }
        index = .init(diskBytes: sum("shard_run_bytes") / indexed, memoryBytes: sum("shard_filter_bytes") / indexed)
    }

    // MARK: - Changing the cluster

    package func lose() async throws -> Trial.Loss {
        try await measureIndex()
        let status = try await testbed.supervisor.status()
        guard let busiest = status.busiest, !testbed.isRemote || status.allowsFaults else { return .nothing }
        let city = status.nodes.filter { $0.city == busiest.city }.map(\.id)
        guard let nodes = [city, [busiest.id]].first(where: { status.warning(without: $0) == nil }) else {
            return .nothing
        }
        lostNodes = nodes
        loss = nodes == city ? .city : .node
        // The second curve begins as the first did: with empty disks.
        if testbed.isDisposable { try await renew() } else { try await takeLostNodesAway() }
        return loss
    }

    package func doubleNodes() async throws -> Bool {
        guard testbed.isDisposable else { return false }
        scenario.cluster?.nodes *= 2
        loss = .nothing
        lostNodes = []
        try await renew()
        return true
    }

    /// Replaces the plan's cluster by an empty one, which has lost the same nodes.
    private func renew() async throws {
        await testbed.close(keepingFiles: false)
        testbed = try await OwnCluster.start(for: scenario, in: workspace)
        payments = 0
        try await startBanks()
        if !lostNodes.isEmpty { try await takeLostNodesAway() }
    }

    private func takeLostNodesAway() async throws {
        let lost = Target.list(lostNodes)
        // Only nodes on this machine can be powered off. A partition is as silent.
        _ = try await testbed.supervisor.inject(testbed.isRemote ? .partition(.around(lost)) : .powerOff(lost))
        try await cancelWhenGracefulShutdown { [testbed] in try await testbed.supervisor.awaitLeaders() }
    }

    /// Makes sure that there is room for so many bytes of each replica. The plan's own cluster is emptied for that.
    private func makeRoom(for count: Double) async throws {
        if testbed.isDisposable, payments > 0, try await shortage(for: count) != nil { try await renew() }
        if let shortage = try await shortage(for: count) { throw shortage }
    }

    private func shortage(for count: Double) async throws -> Failure? {
        let copies = testbed.isRemote ? 1 : testbed.topology.placements[0].nodes.count
        let needed = count * Double(copies) + 2 * StorageCost.reserve
        let free =
            testbed.isRemote
            ? try await testbed.supervisor.status().nodes.compactMap(\.freeBytes).min().map { Double($0) }
            : FileStore.freeBytes(workspace.root).map { Double($0) }
        guard let free, free < needed else { return nil }
        return .configuration(
            "the disk of \(testbed.isRemote ? "a node" : workspace.root) is too small for the next trial: "
                + "\(free.bytes) are free, and \(needed.bytes) are needed. Free space, or shorten --for")
    }
}

extension ClusterStatus {
    /// Half the round trip between the two cities that are farthest apart, in milliseconds. The shortest round trip
    /// between their nodes counts, because the others include waiting. `nil` = there is only one city.
    fileprivate var latencyBetweenCities: Double? {
        var shortest: [Set<String>: Double] = [:]
        for node in nodes {
            for link in node.speed?.links ?? [] {
                guard let city = nodes.first(where: { $0.id == NodeID(link.peer) })?.city, city != node.city
                else { continue }
                shortest[[node.city, city]] = min(link.roundTripMs, shortest[[node.city, city]] ?? .infinity)
            }
        }
        return shortest.values.max().map { $0 / 2 }
    }
}
