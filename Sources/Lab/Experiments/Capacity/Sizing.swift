import Glibc
import SuanpanClearingModel

/// Works out how much growth clusters of each shape take, and so which one to buy.
///
/// Growth is a multiple of today's payments: 1.4 = 40% more.
struct Sizing {
    /// A cluster, the growth that it takes, and what runs out then.
    struct Option {
        let cluster: ClusterShape
        let growth: Double
        let resource: Advice.Resource
        /// The most growth for which this cluster is advised. It is above `growth` if only the thread of the largest
        /// shard lacks headroom there, because no other cluster would have more.
        let advisable: Double
        /// What runs out at `advisable`.
        let lastResource: Advice.Resource
    }

    /// Event loops, cores, memory and disks are planned to be used up to this share.
    static let usable = 0.8

    let record: PlanRecord
    let requirements: PlanRequirements
    let model: CostModel
    let survival: PlanRequirements.Survival
    /// The cities, shards and replicas that all options have.
    private(set) var base: ClusterShape
    /// The share of all payments that each shard decides.
    private(set) var shares: [Double]
    /// Whether the busiest shard is the largest debtor's. Otherwise more shards would relieve it.
    let hasEnoughShards: Bool
    /// The cores that an event loop can use within the SLO, and the bytes per second that a machine's log can take.
    private var mostLoop = 1.0
    private var mostLogBytes = Double.infinity
    private let residentBytes: Double
    /// Rounds per second. A busy node needs the fewest with which a trial has met the SLO. A node with time to spare
    /// makes more, and each one pads the log to a whole block.
    private let neededRounds: Double
    private let mostRounds: Double

    /// - Parameter best: the fastest trial of `curve` that has met the SLO.
    init(_ record: PlanRecord, _ requirements: PlanRequirements, _ model: CostModel, _ curve: Curve, best: Trial) {
        self.record = record
        self.requirements = requirements
        self.model = model
        survival = requirements.survive ?? [.city, .machine].first { $0.isPossible(in: record.cluster) } ?? .nothing
        residentBytes = record.trials.flatMap(\.nodes).map(\.residentBytes).max() ?? 0
        neededRounds = record.trials.filter(curve.slo.isMet).compactMap { $0.nodes.map(\.rounds).max() }.min() ?? 0
        mostRounds = record.trials.flatMap(\.nodes).map(\.rounds).max() ?? 0
        base = record.cluster
        shares = best.shares
        if !survival.isPossible(in: base) {
            base.replicas = survival == .both ? 5 : 3
            if survival != .machine { base.cities = base.replicas }
        }
        // Shards never split. So a new cluster gets enough of them that none is busier than the largest debtor's.
        let largest = requirements.largestDebtor ?? Population.generate().largest[0].share
        if record.dirOption == nil || base != record.cluster {
            base.shards = max(base.shards, min(Int((1 / largest).rounded(.up)), Limits.maximumNodes / base.replicas))
        }
        hasEnoughShards = largest * Double(base.shards) >= 1
        if requirements.largestDebtor != nil || base.shards != shares.count {
            let first = max(largest, 1 / Double(base.shards))
            shares = [first] + Array(repeating: (1 - first) / Double(base.shards - 1), count: base.shards - 1)
        }
        let carried = best.nodes.map(\.use)
        if [.loop, .latency].contains(curve.bottleneck) { mostLoop = min(1, carried.map(\.loop).max() ?? 1) }
        if curve.bottleneck == .disk {
            let nodesOnDisk = record.isElsewhere ? record.cluster.nodesPerMachine : carried.count
            mostLogBytes = carried.map(\.logBytes).sorted().suffix(nodesOnDisk).reduce(0, +)
        }
    }

    /// A node that leads the largest shard, and has no other.
    private var largestShard: [NodeWork] { [NodeWork(led: shares.max() ?? 1)] }

    /// The growth at the end of the planned years.
    var plannedGrowth: Double { pow(1 + requirements.growth, Double(requirements.years)) }

    /// All clusters with as many machines in each city: the fewest machines first, and then the fewest nodes.
    func options() -> [Option] {
        // With more nodes than replicas, some would have nothing to do.
        let mostNodes = min(Limits.maximumNodes, (base.shards + 1) * base.replicas + base.cities - 1)
        return stride(from: base.cities, through: mostNodes, by: base.cities).flatMap { machines in
            // Few nodes fill a core, and all together are checked against the cores of their machine.
            let counts = 1...min(2 * requirements.machine.cores, mostNodes / machines)
            return counts.compactMap { option(machines: machines, nodesOnEach: $0) }
        }
    }

    /// The growth at which the largest shard alone fills an event loop. No machine has a larger one.
    var largestShardGrowth: Double { growth(until: .loop, of: largestShard, reaches: 1) }

    /// The bytes per second between all nodes at today's peak. With a replica in each city, they cross cities.
    var networkBytes: Double {
        let rate = requirements.highestRate
        let replicas = Double(base.replicas)
        return model.peerBytes.of(rounds: replicas * neededRounds, held: replicas * rate, led: (replicas - 1) * rate)
    }

    private func option(machines: Int, nodesOnEach: Int) -> Option? {
        var cluster = base
        cluster.machines = machines
        cluster.nodes = machines * nodesOnEach
        guard let topology = cluster.topology else { return nil }
        let groups = Dictionary(grouping: topology.nodes, by: \.machineName).values
        let loads = Set(groups.flatMap { workAfterEachLoss(of: $0, in: topology) })
        let ends = Advice.Resource.allCases.map { resource in
            (resource: resource, growth: loads.map { growth(until: resource, of: $0) }.min() ?? 0)
        }.sorted { $0.growth < $1.growth }
        let isBestPossible = ends[0].resource == .loop && ends[0].growth >= growth(until: .loop, of: largestShard)
        var last = ends[0]
        if isBestPossible { last.growth = largestShardGrowth }
        if ends[1].growth < last.growth { last = ends[1] }
        return Option(
            cluster: cluster, growth: ends[0].growth, resource: ends[0].resource,
            advisable: last.growth, lastResource: last.resource)
    }

    /// The shares of all payments that the nodes of a machine have, if they win every election after a loss.
    private func workAfterEachLoss(of machine: [TopologyNode], in topology: ClusterTopology) -> [[NodeWork]] {
        let others = topology.nodes.filter { !$0.sharesMachine(with: machine[0]) }
        let cities = Dictionary(grouping: others.filter { $0.city != machine[0].city }, by: \.city).values
        let losses: [[TopologyNode]] =
            switch survival {
            case .nothing: [[]]
            case .machine: Array(Dictionary(grouping: others, by: \.machineName).values)
            case .city: Array(cities)
            // A second city stands for the machine, which leads at most as much.
            case .both: cities.flatMap { city in cities.map { city + $0 } }
            }
        let held = machine.map { node in
            zip(topology.placements.dropFirst(), shares).filter { $0.0.nodes.contains(node.id) }
        }
        return losses.map { lost in
            let leaders = Set((lost + machine).map(\.id))
            return held.map { shards in
                shards.reduce(into: NodeWork()) { work, shard in
                    if leaders.contains(shard.0.preferredLeader) {
                        work.led += shard.1
                    } else {
                        work.followed += shard.1
                    }
                }
            }
        }
    }

    /// The growth at which the utilisation of a machine's resource reaches a limit, found by bisection.
    ///
    /// - Parameter nodes: the shares of all payments that the machine's nodes lead and follow.
    private func growth(until resource: Advice.Resource, of nodes: [NodeWork], reaches limit: Double = usable) -> Double
    {
        var fits = 1e-9
        var exceeds = 1e9
        while exceeds > 1.001 * fits {
            let growth = (fits * exceeds).squareRoot()
            if utilisation(resource, nodes, growth: growth) <= limit { fits = growth } else { exceeds = growth }
        }
        return fits
    }

    /// The share of a resource that the nodes of one machine take.
    private func utilisation(_ resource: Advice.Resource, _ nodes: [NodeWork], growth: Double) -> Double {
        let machine = requirements.machine
        let index = record.index ?? .byFormat
        let peak = growth * requirements.highestRate
        let mean = growth * requirements.meanRate
        // Two institutions send nearly all refunds, so one machine may have to keep all their rows.
        let refunds = mean * 86_400 * StorageCost.refunds * Double(Limits.refundDays)
        func sum(_ part: (NodeWork) -> Double) -> Double { nodes.reduce(0) { $0 + part($1) } }
        func ids(days: Int) -> Double { sum { $0.held * mean * 86_400 * Double(days) + StorageCost.merge } }
        func logBytes(at rate: Double, rounds: Double) -> Double {
            // A payment causes at most three rounds: for itself, its authorisation, and its credit.
            sum { model.logBytes.of(rounds: min(rounds, 3 * $0.held * rate), held: $0.held * rate) }
        }
        func cores(_ cost: CostModel.Cost, _ node: NodeWork) -> Double {
            let whenFull = node.led * StorageCost.fullLeader + node.followed * StorageCost.fullFollower
            return cost.of(rounds: neededRounds, held: node.held * peak, led: node.led * peak) + whenFull * peak
        }
        switch resource {
        case .loop: return (nodes.map { cores(model.loop, $0) }.max() ?? 0) / mostLoop
        case .cores: return sum { cores(model.cores, $0) } / Double(machine.cores)
        case .diskSpeed: return logBytes(at: peak, rounds: neededRounds) / mostLogBytes
        case .memory:
            let filters = ids(days: StorageCost.openDays) * index.memoryBytes + refunds * StorageCost.filter
            return (Double(nodes.count) * residentBytes + filters) / machine.memoryBytes
        case .disk:
            let days = requirements.retainedDays + StorageCost.openDays
            let log = logBytes(at: mean, rounds: mostRounds) * 86_400 * Double(days)
            let runs = ids(days: days) * index.diskBytes + refunds * StorageCost.refundRow
            return (Double(nodes.count) * StorageCost.reserve + log + runs) / machine.diskBytes
        }
    }
}
