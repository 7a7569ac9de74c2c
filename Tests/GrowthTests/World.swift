import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

func node(_ id: UInt32, in city: Int, dataCentre: Int = 0, on machine: String? = nil) -> TopologyNode {
    TopologyNode(
        id: NodeID(id), city: "city\(city)", dataCentre: "dc\(dataCentre)", address: "10.0.0.\(id)", port: 7400,
        adminPort: 7500, machine: machine)
}

/// Nodes 1, 2, … in the cities 1, 2, 0, 1, …
func topology(nodes count: Int = 3, shards: Int = 4, replicas: Int = 3) throws -> ClusterTopology {
    try topology(of: (1...count).map { node(UInt32($0), in: $0 % 3) }, shards: shards, replicas: replicas)
}

func topology(of nodes: [TopologyNode], shards: Int, replicas: Int) throws -> ClusterTopology {
    ClusterTopology(
        cluster: ClusterID(high: 1, low: 2), nodes: nodes,
        placements: try ShardPlacement.spread(shardCount: shards, replicas: replicas, nodes: nodes),
        slots: SlotMap(shardCount: shards), calendar: ClearingCalendar())
}

/// A cluster without logs. Its shards follow the map in a random order, and each change of the planner is checked.
struct World {
    var map: ClusterMap
    /// The voters of each shard.
    var members: [[NodeID]]
    /// Of a replica of each shard, on disk and in memory.
    var sizes: [UInt64]
    var loads: [UInt32]
    /// What a node has for replicas. Without an entry it has plenty.
    var disks: [NodeID: UInt64] = [:]
    var memories: [NodeID: UInt64] = [:]
    /// The nodes that are not connected, and those of them that count as dead.
    var down: [NodeID] = []
    var dead: [NodeID] = []
    var random: SeededRandom

    init(nodes: Int = 3, shards: Int = 4, replicas: Int = 3, seed: UInt64 = 1) throws {
        self.init(try topology(nodes: nodes, shards: shards, replicas: replicas), seed: seed)
    }

    init(_ topology: ClusterTopology, seed: UInt64 = 1) {
        map = ClusterMap(topology, bootstrapID: 1)
        members = map.topology.placements.map(\.nodes)
        sizes = members.map { _ in 100 }
        loads = members.map { _ in 0 }
        random = SeededRandom(seed: seed)
    }

    /// 3 to 9 nodes, and shards of very different sizes.
    init(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let nodes = 3 + Int(random.below(7))
        try self.init(nodes: nodes, shards: 1 + Int(random.below(12)), replicas: seed % 4 == 0 && nodes >= 6 ? 5 : 3)
        sizes = sizes.map { _ in 1 << random.below(10) }
        self.random = random
    }

    var nodes: [NodeID] { map.topology.nodes.map(\.id) }
    var planner: Planner { Planner(census) }

    private func leader(_ shard: Int) -> NodeID? {
        let live = members[shard].filter { !down.contains($0) }
        return live.count > members[shard].count / 2 ? live.first : nil
    }

    var census: Census {
        let reports = nodes.filter { !down.contains($0) }.map { node in
            var report = NodeReport(replica: ReplicaID(node: node, incarnation: .first), mapNumber: map.number)
            report.replicas = members.indices.filter { members[$0].contains(node) }.map { shard in
                var replica = ReplicaReport(shard: ShardID(UInt16(shard)))
                (replica.diskBytes, replica.memoryBytes) = (sizes[shard], sizes[shard])
                replica.recordsPerSecond = loads[shard]
                guard leader(shard) == node else { return replica }
                replica.leadsIn = Term(1)
                replica.voters = members[shard].map { ReplicaID(node: $0, incarnation: .first) }
                return replica
            }
            let used = report.replicas.reduce(0) { $0 + $1.diskBytes }
            report.freeDiskBytes = disks[node].map { $0 - min($0, used) } ?? .max
            report.freeMemoryBytes = memories[node].map { $0 - min($0, used) } ?? .max
            return report
        }
        return Census(map: map, reports: reports, dead: dead.filter(nodes.contains))
    }

    @discardableResult
    mutating func edit(_ edit: MapEdit) throws(MapEditError) -> Preview {
        let result = try census.applying(edit)
        map = result.map
        return result.preview
    }

    mutating func kill(_ nodes: [NodeID]) {
        down += nodes
        dead += nodes
    }

    /// Makes the planner's next change, and checks what every move promises.
    @discardableResult
    mutating func plan(balancesLeaders: Bool = false) -> PlannedChange? {
        guard let change = planner.next(balancesLeaders: balancesLeaders) else { return nil }
        let next = map.applying(change)
        defer { map = next }
        if case .drop(let node) = change { #expect(!members.joined().contains(node)) }
        guard case .move(let shard, let from, let to) = change else { return change }
        func cities(_ map: ClusterMap) -> [Int] {
            Dictionary(grouping: map.wanted(shard)) { map.topology.node($0)?.city }.values.map(\.count)
        }
        #expect(cities(next).count >= cities(map).count && cities(next).max()! <= cities(map).max()!, "\(change)")
        #expect(map.wanted(shard).contains(from) && !map.wanted(shard).contains(to), "\(change)")
        let machines = next.wanted(shard).map { next.topology.node($0)?.machineName }
        #expect(Set(machines).count == machines.count, "\(change)")
        #expect(!down.contains(to) && !map.leaving.contains(to), "\(change)")
        #expect(next.shards(of: to).count { !members[Int($0.rawValue)].contains(to) } <= 1, "\(change)")
        #expect(next.wanted(shard).count { !members[Int(shard.rawValue)].contains($0) } <= 1, "\(change)")
        let needed = next.shards(of: to).reduce(0) { $0 + sizes[Int($1.rawValue)] }
        #expect(needed * 5 / 4 <= min(disks[to] ?? .max, memories[to] ?? .max), "\(change)")
        return change
    }

    /// Lets one shard finish its move; `false` if none can.
    mutating func finishOne() -> Bool {
        let moving = members.indices.filter { shard in
            let wanted = map.topology.placements[shard].nodes
            return Set(wanted) != Set(members[shard]) && leader(shard) != nil
                && !wanted.contains { down.contains($0) && !members[shard].contains($0) }
        }
        guard !moving.isEmpty else { return false }
        let shard = moving[Int(random.below(UInt64(moving.count)))]
        members[shard] = map.topology.placements[shard].nodes
        return true
    }

    /// Runs until nothing changes any more, and returns the planner's changes.
    @discardableResult
    mutating func run(balancesLeaders: Bool = false) -> [PlannedChange] {
        var changes: [PlannedChange] = []
        for _ in 0..<1_000 {
            if random.below(3) == 0, finishOne() { continue }
            if let change = plan(balancesLeaders: balancesLeaders) {
                changes.append(change)
            } else if !finishOne() {
                return changes
            }
        }
        Issue.record("the plan does not end: \(changes.suffix(6))")
        return changes
    }
}
