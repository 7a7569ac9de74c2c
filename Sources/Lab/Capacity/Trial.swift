import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkload

/// What a load at a fixed rate has measured: the service that payers got, and what each node has used for it.
package struct Trial: Codable, Hashable, Sendable {
    /// What the cluster had lost during the trial.
    package enum Loss: String, Codable, CaseIterable, Sendable {
        case nothing, node, city

        var name: String { self == .nothing ? "all nodes" : "a \(rawValue) lost" }
    }

    /// Why a trial has run. Only the first two kinds go into the model, and all others check it.
    package enum Purpose: String, Codable, Sendable {
        case curve
        /// The largest bank pays most, so that what leaders do stands out from what followers do.
        case uneven
        case otherRate
        /// Only the largest bank pays.
        case hotShard
        case moreNodes
        /// A curve of twice as many nodes, each under the same CPU limit.
        case scaling
        /// Below the predicted capacity, where the SLO should hold.
        case belowCapacity
        /// Above the predicted capacity, where it should not.
        case aboveCapacity
        /// The required peak, on a cluster that runs already.
        case peak

        /// The largest bank's share of what all banks pay. `nil` = as usual.
        var largestBank: Double? { self == .hotShard ? 1 : self == .uneven ? 0.7 : nil }
        /// Whether the trial has the cluster and the load of a curve.
        var isUsual: Bool { largestBank == nil && self != .moreNodes && self != .scaling }
        var isCheck: Bool { self != .curve && self != .uneven }
    }

    /// A node that was alive.
    package struct Node: Codable, Hashable, Sendable {
        package var work: NodeWork
        package var use: NodeUse
        /// The share of the time in which the log thread waited for the disk.
        package var diskBusy = 0.0
        /// The rounds of entries per second, each of which ends with a sync of the log.
        package var rounds = 0.0
        package var residentBytes = 0.0

        package init(work: NodeWork, use: NodeUse) {
            self.work = work
            self.use = use
        }
    }

    package var purpose = Purpose.curve
    package var loss: Loss
    /// The offered and the served load, in TPS.
    package var rate: Double
    package var served = 0.0
    /// In milliseconds, from the moment when a payment was due.
    package var latencies: [ServiceLevelObjective.Quantile: Double] = [:]
    package var availability = Availability()
    /// By how many the payments in flight grew each second.
    package var backlogGrowth = 0.0
    /// The share of the payments that were rejected for a reason that the load does not intend, such as liquidity.
    package var unintended = 0.0
    /// How busy the load generator's thread was, and the cores of the machine of load and banks, from 0 to 1.
    package var generatorBusy = 0.0
    package var hostBusy = 0.0
    /// The share of the payments that each shard has decided, from shard 1 on.
    package var shares: [Double] = []
    package var nodes: [Node] = []

    package init(loss: Loss, rate: Double) {
        self.loss = loss
        self.rate = rate
    }

    /// Whether the cluster has kept up with the load, whatever the latency was.
    var isSustained: Bool { served >= 0.95 * rate }

    /// The rounds per second of the node that made most.
    var mostRounds: Double { nodes.map(\.rounds).max() ?? 0 }

    func latency(_ quantile: ServiceLevelObjective.Quantile) -> Double { latencies[quantile] ?? .infinity }
}

extension Trial {
    /// - Parameter alive: the replicas of each shard that were alive, the leader first. It begins with shard 1.
    package init(_ run: RunRecord, loss: Loss, alive: [[NodeID]]) {
        let load = run.load
        self.init(loss: loss, rate: run.rate.highest)
        served = load.servedPerSecond
        latencies = [.p50: load.p50Ms, .p90: load.p90Ms, .p99: load.p99Ms, .p999: load.p999Ms, .p9999: load.p9999Ms]
        availability = load.availability
        // While the load waits for its last replies, the backlog always shrinks.
        backlogGrowth = run.tenths.filter { $0.end <= load.seconds }.growthPerSecond
        unintended = load.unintended

        let seconds = max(load.seconds, 1e-3)
        generatorBusy = load.generatorBusy
        hostBusy = Double(run.host.busy + run.host.stolen) / Double(max(run.host.total, 1))

        let accepted = run.acceptedByShard.dropFirst().map { Double($0) }
        shares = accepted.map { $0 / max(accepted.reduce(0, +), 1) }
        let work = NodeWork.of(alive, rates: shares.map { $0 * load.decidedPerSecond })
        nodes = work.sorted { $0.key < $1.key }.compactMap { id, work in
            guard let process = run.processes[Child.node(id).name] else { return nil }
            let use = NodeUse(
                cores: Double(process.cpu.total) / 1e9 / seconds, loop: Double(process.loopTime) / 1e9 / seconds,
                logBytes: Double(process.logBytes) / seconds, peerBytes: Double(process.peerBytes) / seconds)
            var node = Node(work: work, use: use)
            node.diskBusy = Double(process.diskTime) / 1e9 / seconds
            node.rounds = Double(process.syncs) / seconds
            node.residentBytes = Double(process.residentBytes)
            return node
        }
    }
}

extension LoadResult {
    fileprivate var unintended: Double {
        let invalid: [Outcome] = [.creditorUnknown, .amountZero, .currencyNotAccepted]
        let others = Outcome.allCases.filter {
            !invalid.contains($0) && !Outcome.declineReasons.contains($0) && !$0.blamesBank
        }
        return Double(others.reduce(0) { $0 + rejected[$1.name, default: 0] }) / Double(max(sent, 1))
    }
}
