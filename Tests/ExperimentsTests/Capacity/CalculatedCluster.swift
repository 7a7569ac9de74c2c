import SuanpanCapacity
import SuanpanClearingModel
import SuanpanWorkload

/// A cluster whose true costs are known. Like real nodes, its nodes make fewer rounds when the cores are short.
final class CalculatedCluster: TrialCluster {
    static let perRound = 700e-6
    static let perReplica = 1.5e-6
    static let perLeader = 7e-6
    /// 1 January 2026.
    static let requirements = PlanRequirements(date: 1_767_225_600_000)

    /// The cores that load and banks leave to the nodes.
    var cores = 1.3
    /// The TPS that the disk takes.
    var diskRate = Double.infinity
    /// The cores that each node may use.
    var cpus: Double?
    /// By up to this share, each trial is slower or faster than the true costs.
    var noise = 0.0
    var random = SeededRandom(seed: 1)
    /// Whether it runs already, and so can neither lose nor gain nodes.
    var isFixed = false
    /// The required peak, if the plan is for a cluster in `--dir`.
    var runningPeak: Double?
    /// Changes a trial after it is calculated.
    var distort: (inout Trial) -> Void = { _ in }
    private var nodes = 3
    private var loss = Trial.Loss.nothing

    static func record(_ change: (CalculatedCluster) -> Void = { _ in }) async throws -> PlanRecord {
        let cluster = CalculatedCluster()
        change(cluster)
        var empty = PlanRecord(command: "suanpan plan", cluster: ClusterShape(), requirements: requirements)
        empty.cpus = cluster.cpus
        if let peak = cluster.runningPeak {
            empty.dirOption = " --dir mine"
            empty.requirements.peak = peak
        }
        let run = PlanRun(empty, on: cluster, budget: 300) { _ in }
        try await run.measure()
        return run.record
    }

    func maximumRate(seconds: Double) -> Double { min(diskRate, min(cores, 2.4 * (cpus ?? 1)) * 70_000) }

    func lose() -> Trial.Loss {
        loss = isFixed ? .nothing : .city
        return loss
    }

    func doubleNodes() -> Bool {
        if !isFixed { nodes *= 2 }
        loss = .nothing
        return !isFixed
    }

    func trial(at rate: Double, seconds: Double, largestBank: Double?) -> Trial {
        var trial = Trial(loss: loss, rate: rate)
        let largest = largestBank.map { 0.85 * $0 } ?? 0.23
        trial.shares = [largest] + Array(repeating: (1 - largest) / 5, count: 5)
        let alive = (0..<6).map { shard in
            (shard..<shard + 3).map { $0 % nodes }.filter { loss == .nothing || $0 > 0 }.map { NodeID(UInt32($0 + 1)) }
        }
        let work = NodeWork.of(alive, rates: trial.shares.map { $0 * rate }).sorted { $0.key < $1.key }.map(\.value)
        let slowness = 1 + noise * (Double(random.below(2_001)) / 1_000 - 1)
        let costs = work.map { slowness * (Self.perReplica * ($0.led + $0.followed) + Self.perLeader * $0.led) }
        let left = min((cores - costs.reduce(0, +)) / Double(work.count), (cpus ?? 1) - (costs.max() ?? 0))
        let rounds = max(0, min(300, left / Self.perRound / slowness))
        trial.nodes = zip(work, costs).map { work, cost in
            let cpu = cost + slowness * Self.perRound * rounds
            let log = 240 * (work.led + work.followed) + 3_000 * rounds
            var node = Trial.Node(
                work: work, use: NodeUse(cores: cpu, loop: 0.95 * cpu, logBytes: log, peerBytes: 250 * work.replicated))
            node.rounds = rounds
            node.diskBusy = min(1, rate / diskRate)
            node.residentBytes = 5e8
            return node
        }
        let used = trial.nodes.reduce(0) { $0 + $1.use.cores }
        trial.hostBusy = used / cores
        let isOverloaded = rounds < 80 || rate > diskRate
        trial.served = isOverloaded ? 0.9 * rate : rate
        trial.availability = Availability(served: 900, unserved: isOverloaded ? [.refused: 100] : [:])
        trial.latencies = [.p50: 6_000 / max(rounds, 10), .p99: 18_000 / max(rounds, 10)]
        distort(&trial)
        return trial
    }
}

extension PlanRecord {
    func forecast(_ change: (inout PlanRequirements) -> Void = { _ in }) -> Forecast {
        var requirements = requirements
        change(&requirements)
        return Forecast(self, requirements)
    }
}
