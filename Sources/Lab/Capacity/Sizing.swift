import Glibc
import SuanpanClearingModel
import SuanpanRunner

/// Works out how much growth clusters of each shape take, and so which one to buy.
///
/// Growth is a multiple of today's payments: 1.4 = 40% more.
struct Sizing {
    /// A cluster, the growth that it takes, and what runs out then.
    struct Option {
        let cluster: ClusterShape
        /// What the nodes of a machine can have to do, for each machine and loss.
        let loads: Set<[NodeWork]>
        let growth: Double
        /// The most growth for which this cluster is advised. It is above `growth` if only the node of the largest
        /// shard lacks headroom there, because no other cluster would have more.
        let advisable: Double
        /// What runs out at `advisable`.
        let lastResource: Resource
    }

    /// Nodes, cores, memory, disks and networks are planned to be used up to this share.
    static let usable = 0.8
    /// A growth that is found may be too low by this factor.
    private static let precision = 1.001
    /// The bytes that a leader sends to clients for a payment: an authorisation request, two notifications and the
    /// replies, each at most a record with its decision. It receives less.
    private static let clientBytes = 4.0 * 160
    /// The bytes per second of a node's heartbeats and of the headers of small rounds, as measured with 12 shards. They
    /// matter only at low rates, which the model is not fitted to.
    private static let chatter = 700e3

    let record: PlanRecord
    let requirements: PlanRequirements
    let model: CostModel
    let survival: PlanRequirements.Survival
    /// The cities, shards and replicas that all options have.
    private(set) var base: ClusterShape
    /// The share of all payments that each shard decides.
    private(set) var shares: [Double]
    let ceiling: Advice.Ceiling
    let node: NodeCapacity
    /// What is known of a machine: `--machine`, the capacity of a node, and the bytes per second that a full disk has
    /// taken. Of all else, it has as much as it needs.
    private(set) var sizes: [Resource: Double]
    private let residentBytes: Double
    /// Rounds per second. Each one pads the log to a whole block.
    private let mostRounds: Double

    init(_ record: PlanRecord, _ requirements: PlanRequirements, _ model: CostModel, node: NodeCapacity) {
        self.record = record
        self.requirements = requirements
        self.model = model
        self.node = node
        survival = requirements.survival(in: record.cluster)
        residentBytes = record.trials.flatMap(\.nodes).map(\.residentBytes).max() ?? 0
        mostRounds = record.trials.map(\.mostRounds).max() ?? 0
        base = record.cluster
        shares = record.shares
        if !survival.isPossible(in: base) {
            base.replicas = survival == .both ? 5 : 3
            if survival != .machine { base.cities = base.replicas }
        }
        // Shards never split. So a new cluster gets enough of them that none is busier than the largest debtor's.
        let largest = requirements.largestDebtor ?? Population.generate().largest[0].share
        // With this many, each node of the largest cluster has one replica. More would not lessen its share.
        let mostShards = Limits.maximumNodes / base.replicas
        if record.dirOption == nil || base != record.cluster {
            base.shards = max(base.shards, min(Int((1 / largest).rounded(.up)), mostShards))
        }
        let isDebtor = largest * Double(min(base.shards, mostShards)) >= 1
        ceiling = isDebtor ? .debtor : base.shards < mostShards ? .shards : .nodes
        if requirements.largestDebtor != nil || base.shards != shares.count {
            let first = max(largest, 1 / Double(base.shards))
            shares = [first] + Array(repeating: (1 - first) / Double(base.shards - 1), count: base.shards - 1)
        }
        sizes = requirements.machine.sizes
        sizes[.node] = node.rate
        // A disk is no faster for a tighter SLO, even if latency has then ended the curve before the disk was full.
        let full = record.throughputCurve
        if full.bottleneck == .disk, let best = full.best {
            let held = best.nodes.map(\.work.held).sorted().suffix(record.nodesOnDisk(in: best)).reduce(0, +)
            sizes[.diskSpeed] = held * model.logBytes.perReplica
        }
    }

    /// The least share of all payments that the busiest node can have.
    var largestShare: Double { shares.reduce(1 / Double(Limits.maximumNodes / base.replicas), max) }

    /// The growth at the end of the planned years.
    var plannedGrowth: Double { pow(1 + requirements.growth, Double(requirements.years)) }

    /// All clusters with as many machines in each city: the fewest machines first, and then the fewest nodes.
    func options() -> [Option] {
        // With more nodes than replicas, some would have nothing to do.
        let mostNodes = min(Limits.maximumNodes, (base.shards + 1) * base.replicas + base.cities - 1)
        return stride(from: base.cities, through: mostNodes, by: base.cities).flatMap { machines in
            // Every node makes rounds of its own. So a second node on a core would make each payment dearer.
            let counts = 1...min(requirements.machine.cores ?? mostNodes, mostNodes / machines)
            return counts.compactMap { option(machines: machines, nodesOnEach: $0) }
        }
    }

    /// The growth at which the largest shard alone fills a node, or a disk of its own.
    var largestShardGrowth: Double {
        let disk = (sizes[.diskSpeed] ?? .infinity) / model.logBytes.perReplica
        return min(node.rate, disk) / (largestShare * requirements.highestRate)
    }

    /// The bytes per second between all nodes at today's peak. With a replica in each city, they cross cities.
    var networkBytes: Double {
        let rate = requirements.highestRate
        let replicas = Double(base.replicas)
        return model.peerBytes.of(rounds: 0, held: replicas * rate, led: (replicas - 1) * rate) + replicas
            * Self.chatter
    }

    func purchase(_ option: Option, for growth: Double) -> Advice.Purchase {
        var used: [Resource: Double] = [:]
        var sizes = sizes
        for resource in Resource.allCases {
            let most = option.loads.map { use(of: resource, by: $0, growth: growth) }.max() ?? 0
            used[resource] = most
            if sizes[resource] == nil, Resource.forSale.contains(resource) {
                let least = resource == .cores ? Double(option.cluster.nodesPerMachine) : 0
                sizes[resource] = max(least, resource.size(for: most))
            }
        }
        return .init(cluster: option.cluster, sizes: sizes, used: used)
    }

    /// Whether refunds take most of a machine's resource at this growth. More machines do not divide them.
    func isFilledByRefunds(_ resource: Resource, at growth: Double) -> Bool {
        use(of: resource, by: [], growth: growth) > Self.usable * (sizes[resource] ?? .infinity) / 2
    }

    /// The sizes that a cluster needs today, where `--machine` has too little.
    func lacking(in option: Option) -> [Resource: Double] {
        purchase(option, for: 1).used.reduce(into: [:]) { lacking, used in
            guard let size = requirements.machine.sizes[used.key], Self.precision * used.value > Self.usable * size
            else { return }
            lacking[used.key] = used.key.size(for: Self.precision * used.value)
        }
    }

    /// The growth at which each resource runs out of headroom, the earliest first.
    func ends(of loads: Set<[NodeWork]>) -> [(resource: Resource, growth: Double)] {
        Resource.allCases.map { resource -> (resource: Resource, growth: Double) in
            guard let size = sizes[resource] else { return (resource, .infinity) }
            return (resource, loads.map { growth(until: resource, of: $0, reaches: Self.usable * size) }.min() ?? 0)
        }.sorted { $0.growth < $1.growth }
    }

    private func option(machines: Int, nodesOnEach: Int) -> Option? {
        var cluster = base
        cluster.machines = machines
        cluster.nodes = machines * nodesOnEach
        guard let topology = cluster.topology else { return nil }
        let groups = Dictionary(grouping: topology.nodes, by: \.machineName).values
        let loads = Set(groups.flatMap { workAfterEachLoss(of: $0, in: topology) })
        let ends = ends(of: loads)
        var last = ends[0]
        let isSpread = loads.joined().allSatisfy { $0.held <= largestShare }
        if last.resource == .node, isSpread { last.growth = max(last.growth, largestShardGrowth) }
        if ends[1].growth < last.growth { last = ends[1] }
        return Option(
            cluster: cluster, loads: loads, growth: ends[0].growth, advisable: last.growth, lastResource: last.resource)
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

    /// The growth at which the use of a machine's resource reaches a limit, found by bisection.
    ///
    /// - Parameter nodes: the shares of all payments that the machine's nodes lead and follow.
    private func growth(until resource: Resource, of nodes: [NodeWork], reaches limit: Double) -> Double {
        var fits = 1e-9
        var exceeds = 1e9
        while exceeds > Self.precision * fits {
            let growth = (fits * exceeds).squareRoot()
            if use(of: resource, by: nodes, growth: growth) <= limit { fits = growth } else { exceeds = growth }
        }
        return fits
    }

    /// How much of a resource the nodes of one machine take.
    private func use(of resource: Resource, by nodes: [NodeWork], growth: Double) -> Double {
        let index = record.index ?? .byFormat
        let peak = growth * requirements.highestRate
        let mean = growth * requirements.meanRate
        // Two institutions send nearly all refunds, so one machine may have to keep all their rows.
        let refunds = mean * 86_400 * StorageCost.refunds * Double(Limits.refundDays)
        func sum(_ part: (NodeWork) -> Double) -> Double { nodes.reduce(0) { $0 + part($1) } }
        func ids(days: Int) -> Double { sum { $0.held * mean * 86_400 * Double(days) + StorageCost.merge } }
        switch resource {
        case .node:
            let shares = nodes.map {
                $0.held <= largestShare ? node.share(forOneShard: $0 * peak) : node.share(for: $0 * peak)
            }
            return node.rate * (shares.max() ?? 0)
        case .cores:
            return sum {
                model.cores.of(rounds: node.rounds, held: $0.held * peak, led: $0.led * peak)
                    + ($0 * peak).storageCores
            }
        // A full disk makes the rounds larger, so their padding is left out, here and in the disk's size.
        case .diskSpeed: return sum { model.logBytes.perReplica * $0.held * peak }
        case .network:
            // Each led payment goes to all followers, because a lost city returns. The busier direction counts.
            let copies = max(sum(\.led) * Double(base.replicas - 1), sum(\.followed))
            let peers = model.peerBytes.of(rounds: 0, held: sum(\.held) * peak, led: copies * peak)
            return peers + sum { Self.chatter + $0.led * peak * Self.clientBytes }
        case .memory:
            let filters = ids(days: StorageCost.openDays) * index.memoryBytes + refunds * StorageCost.filter
            return Double(nodes.count) * residentBytes + filters
        case .disk:
            let days = requirements.retainedDays + StorageCost.openDays
            let cost = StorageCost.Log(perPayment: model.logBytes.perReplica, measuredWrites: mostRounds)
            let log = sum { cost.bytes(at: $0.held * mean) } * 86_400 * Double(days)
            let runs = ids(days: days) * index.diskBytes + refunds * StorageCost.refundRow
            return Double(nodes.count) * StorageCost.reserve + log + runs
        }
    }
}
