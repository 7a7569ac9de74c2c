import SuanpanRunner

/// How many payments one node takes within the SLO (docs/internals/tools.md#the-planner).
///
/// The model knows what a payment costs, but no latency. So a node has two limits, and the lower one counts: the CPU
/// time that the model leaves for payments, and the payments that a node has had in a trial that met the SLO.
package struct NodeCapacity {
    /// The fewest rounds per second with which a trial has met the SLO. A node with time to spare makes more.
    let rounds: Double
    /// The cost that fills a node first: that of its event loop, or under a CPU limit that of its process.
    private let cost: CostModel.Cost
    /// The CPU seconds per second that the rounds leave for payments.
    private let seconds: Double
    /// The TPS that a node may lead, and that it may lead and follow together.
    private let led: Double
    private let held: Double
    /// The TPS of the busiest shard in the fastest trial that has met the SLO, with any number of nodes.
    private let shown: Double

    /// - Parameters:
    ///   - curve: the trials of `record` after the measured loss, judged by the required SLO.
    ///   - extrapolates: whether a node may get more payments than one had, if a resource has filled first.
    package init(_ record: PlanRecord, _ curve: Curve, _ model: CostModel, extrapolates: Bool) {
        let carried = curve.carried
        let (cost, cores) = if let cpus = record.cpus, cpus < 1 { (model.cores, cpus) } else { (model.loop, 1.0) }
        self.cost = cost
        rounds = carried.map(\.mostRounds).min() ?? 0
        seconds = Self.most(on: curve) { trial in
            let spent = trial.nodes.map { cost.of(rounds: 0, held: $0.work.held, led: $0.work.led) }
            return spent.reduce(cores - cost.perRound * trial.mostRounds, max)
        }
        // The curve of more nodes has no light trials, so a single pass on it is not enough.
        let withMoreNodes = record.curve(curve.loss, of: .scaling, curve.slo).carried.dropFirst()
        shown = (record.shares.max() ?? 0) * max(carried.last?.rate ?? 0, withMoreNodes.last?.rate ?? 0)

        // The waiting time in a queue grows as 1 / (1 - utilisation). The more of a trial's latency came from a full
        // resource, the more the model takes over. Until a resource counts as full, the factor is 1.
        func factor(at utilisation: Double) -> Double { max(1, (1 - Curve.saturated) / max(1 - utilisation, 0.001)) }
        let throughput = record.throughputCurve
        let (bottleneck, highest) = (throughput.bottleneck, throughput.best?.rate ?? .infinity)
        func factor(of trial: Trial) -> Double {
            guard extrapolates else { return 1 }
            let shared = factor(at: max(trial.hostBusy, trial.generatorBusy))
            // Spare time goes into smaller rounds, so only the rate says how full a node's own thread or disk was.
            let own = factor(at: trial.rate / highest)
            return switch bottleneck {
            case .loop, .quota: max(shared, own)
            // The model knows nothing of a disk's stalls. So a node gains at most the shares of its neighbours.
            case .disk: max(shared, min(own, Double(record.nodesOnDisk(in: trial))))
            case .host, .generator, .latency, nil: shared
            }
        }
        led = Self.most(on: curve) { factor(of: $0) * ($0.nodes.map(\.work.led).max() ?? 0) }
        held = Self.most(on: curve) { factor(of: $0) * ($0.nodes.map(\.work.held).max() ?? 0) }
    }

    /// The share of its capacity that a node uses. The work is in TPS.
    ///
    /// - Parameter isFull: whether the node stores days of payments, which makes each further one dearer.
    func share(for work: NodeWork, isFull: Bool = true) -> Double {
        let time = cost.of(rounds: 0, held: work.held, led: work.led) + (isFull ? work.storageCores : 0)
        return max(time / seconds, work.led / led, work.held / held)
    }

    /// The same for a node that has no more than the largest shard. No cluster can spread its work further. So this
    /// node takes what that shard had in the trials, whatever the model says, and no refusal contradicts them.
    func share(forOneShard work: NodeWork) -> Double { min(share(for: work), work.held / shown) }

    /// The TPS that a node can lead if it has no other shard.
    package var rate: Double { 1 / share(forOneShard: NodeWork(led: 1)) }

    /// Whether the trials limit a node before its CPU time is used up.
    var isSetByTrials: Bool {
        led * (cost.of(rounds: 0, held: 1, led: 1) + StorageCost.fullLeader) < seconds
    }

    /// The most that one of the trials within the SLO permits a node.
    ///
    /// A trial that has only just met the SLO may have been lucky. So this is the mean over the limits for the latency
    /// from that of the SLO down to the one that leaves the planned headroom. One millisecond then changes little.
    /// The lowest median of a trial needs no headroom: it is the time of distances and disks, and hardly varies.
    private static func most(on curve: Curve, permitted: (Trial) -> Double) -> Double {
        func most(in trials: [Trial]) -> Double { trials.map(permitted).max() ?? 0 }
        // Under a light load, fewer payments on each node would not lower the latency.
        let light = min(most(in: curve.lightTrials), most(in: curve.carried))
        let fixed = curve.trials.map { $0.latency(.p50) }.reduce(curve.slo.milliseconds, min)
        let amounts = stride(from: Sizing.usable, to: 1, by: 0.01).map { part in
            max(light, most(in: curve.within(milliseconds: fixed + part * (curve.slo.milliseconds - fixed)).carried))
        }
        return amounts.reduce(0, +) / Double(amounts.count)
    }
}
