import SuanpanClearingModel
import SuanpanWire

/// One change of the map that needs no operator.
package enum PlannedChange: Hashable, Sendable, CustomStringConvertible {
    case move(ShardID, from: NodeID, to: NodeID)
    /// A leaving node has no replica any more.
    case drop(NodeID)
    case prefer(leader: NodeID, of: ShardID)
    case endRebalance

    package var description: String {
        switch self {
        case .move(let shard, let from, let to): "move \(shard.name) from node \(from) to node \(to)"
        case .drop(let node): "drop node \(node)"
        case .prefer(let node, let shard): "prefer node \(node) as the leader of \(shard.name)"
        case .endRebalance: "end the rebalance"
        }
    }
}

extension ShardID {
    var name: String { isDirectory ? "the directory" : "shard \(self)" }
}

extension ClusterMap {
    /// The next map. A replica that moves keeps its position, and so its preference as a leader.
    package func applying(_ change: PlannedChange) -> ClusterMap {
        var next = self
        next.number += 1
        switch change {
        case .move(let shard, let from, let to):
            next.topology.placements[Int(shard.rawValue)].nodes = wanted(shard).map { $0 == from ? to : $0 }
        case .drop(let node):
            next.topology.nodes.removeAll { $0.id == node }
            next.leaving.removeAll { $0 == node }
        case .prefer(let node, let shard):
            next.topology.placements[Int(shard.rawValue)].nodes = [node] + wanted(shard).filter { $0 != node }
        case .endRebalance: next.wantsRebalance = false
        }
        return next
    }
}

/// Decides where replicas and leaders belong. It is a pure function of a census, and remembers nothing. The
/// directory's leader carries out its changes, and commands use it for their previews.
package struct Planner {
    /// A move must leave its target this far below where its source was. So moves end although sizes change.
    private static let moveGain = 0.05
    private static let leaderGain = 0.1
    /// Below this many records a second, no node is busy enough to give away a leadership.
    private static let busyLoad = 1_000.0
    /// The share of its disk and its memory that replicas may fill on a node.
    private static let mostFill = 0.8

    private let census: Census
    private var map: ClusterMap { census.map }
    /// For each shard, its leader's report.
    private let leaders: [ReplicaReport?]
    /// For each shard, what a replica costs. Half is the same for all shards, and half goes by their size.
    private let weights: [Double]
    private let settled: [ShardID]
    /// The nodes that are receiving a replica.
    private let receiving: [NodeID]

    package init(_ census: Census) {
        self.census = census
        let shards = census.map.topology.placements.map(\.shard)
        leaders = shards.map { census.leader(of: $0)?.replica }
        let sizes = leaders.map { Double($0?.diskBytes ?? 0) }
        let mean = sizes.reduce(0, +) / Double(sizes.count)
        weights = sizes.map { 1 + (mean > 0 ? $0 / mean : 0) }
        settled = shards.filter(census.isSettled)
        receiving = shards.flatMap(census.awaited)
    }

    /// The first change that fits; `nil` = there is nothing to do now.
    ///
    /// - Parameter balancesLeaders: whether leaders may follow the load now. Once a minute is enough.
    package func next(balancesLeaders: Bool = false) -> PlannedChange? {
        for node in census.dead + map.leaving {
            if let move = evacuation(of: node) { return move }
        }
        if let node = map.leaving.first(where: isVacant) { return .drop(node) }
        if map.wantsRebalance, let move = rebalancing() { return move }
        guard settled.count == leaders.count else { return nil }
        if map.wantsRebalance, absent.isEmpty { return preference(by: weights, above: 0) ?? .endRebalance }
        guard balancesLeaders else { return nil }
        return preference(by: leaders.map { Double($0?.recordsPerSecond ?? 0) }, above: Self.busyLoad)
    }

    /// Why a decommission or a rebalance makes no progress, or a dead node keeps its replicas. One line for each
    /// reason.
    package var blockers: [String] {
        var found = census.moves.compactMap { progress in
            progress.blocker.map { "\(progress.move.shard.name) waits: \($0)" }
        }
        for node in census.dead + map.leaving.filter({ !census.dead.contains($0) }) {
            guard let shard = stranded(on: node).first else { continue }
            found.append("\(shard.name) cannot leave node \(node): \(lack(of: shard, from: node))")
        }
        guard map.wantsRebalance || !map.leaving.isEmpty else { return found }
        if let leaderless = leaders.firstIndex(of: nil) {
            found.append("\(ShardID(UInt16(leaderless)).name) has no leader")
        }
        return found + (map.wantsRebalance ? absent.map { "the rebalance waits for node \($0)" } : [])
    }

    /// The shards of a node that no other node can take.
    package func stranded(on node: NodeID) -> [ShardID] {
        map.shards(of: node).filter { targets(for: $0, from: node).isEmpty }
    }

    /// The nodes that are neither connected nor dead yet. One that was just added is among them.
    private var absent: [NodeID] {
        map.topology.nodes.map(\.id).filter { census.report(of: $0) == nil && !census.dead.contains($0) }
    }

    // MARK: Where a replica may go

    private func weight(_ shard: ShardID) -> Double { weights[Int(shard.rawValue)] }

    private func fill(_ node: NodeID) -> Double { map.shards(of: node).reduce(0) { $0 + weight($1) } }

    /// The connected nodes that stay, and do not have the shard.
    private func spares(for shard: ShardID) -> [TopologyNode] {
        map.topology.nodes.filter {
            census.report(of: $0.id) != nil && !map.leaving.contains($0.id) && !map.wanted(shard).contains($0.id)
        }
    }

    /// The spares on whose machine no replica of the shard stays. The machine of the source is such a one.
    private func spares(for shard: ShardID, from: NodeID) -> [TopologyNode] {
        let staying = others(shard, than: from)
        return spares(for: shard).filter { !staying.contains(where: $0.sharesMachine) }
    }

    private func targets(for shard: ShardID, from: NodeID) -> [TopologyNode] {
        spares(for: shard, from: from).filter { keepsCities(shard, from: from, to: $0) && hasRoom($0.id, for: shard) }
    }

    /// Why `targets` is empty.
    private func lack(of shard: ShardID, from: NodeID) -> String {
        let city = map.topology.node(from)?.city ?? "its city"
        if spares(for: shard).isEmpty {
            return "too few connected nodes stay for \(map.wanted(shard).count) replicas; add a node in \(city)"
        }
        let apart = spares(for: shard, from: from)
        if apart.isEmpty { return "a machine would have two of its replicas; add a machine in \(city)" }
        return apart.contains { keepsCities(shard, from: from, to: $0) }
            ? "no other node has the disk and the memory for it; add a node in \(city)"
            : "it would be spread over fewer cities; add a node in \(city)"
    }

    private func others(_ shard: ShardID, than node: NodeID) -> [TopologyNode] {
        map.wanted(shard).filter { $0 != node }.compactMap(map.topology.node)
    }

    /// Whether the target's city would have no more replicas than the source's has now. Then the shard is in as many
    /// cities as before, and survives the loss of each as well.
    private func keepsCities(_ shard: ShardID, from: NodeID, to: TopologyNode) -> Bool {
        let others = others(shard, than: from)
        let city = map.topology.node(from)?.city
        return others.count { $0.city == to.city } <= others.count { $0.city == city }
    }

    /// How many replicas that stay are in the target's city, and in its data centre.
    private func neighbours(_ shard: ShardID, from: NodeID, to: TopologyNode) -> (city: Int, dataCentre: Int) {
        let near = others(shard, than: from).filter { $0.city == to.city }
        return (near.count, near.count { $0.dataCentre == to.dataCentre })
    }

    /// A node can use what its replicas have now, and what is free.
    private func hasRoom(_ node: NodeID, for shard: ShardID) -> Bool {
        guard let report = census.report(of: node) else { return false }
        func fits(_ bytes: KeyPath<ReplicaReport, UInt64>, free: UInt64) -> Bool {
            let used = report.replicas.reduce(0) { $0 + Double($1[keyPath: bytes]) }
            let needed = (map.shards(of: node) + [shard]).reduce(0) {
                $0 + Double(leaders[Int($1.rawValue)]?[keyPath: bytes] ?? 0)
            }
            return needed <= Self.mostFill * (used + Double(free))
        }
        return fits(\.diskBytes, free: report.freeDiskBytes) && fits(\.memoryBytes, free: report.freeMemoryBytes)
    }

    // MARK: The changes

    /// Moves a replica to the emptiest node that may take it. Only a live replica waits while that one is receiving.
    private func evacuation(of node: NodeID) -> PlannedChange? {
        for shard in map.shards(of: node).sorted(by: { (weight($1), $0) < (weight($0), $1) }) {
            // A shard changes one replica at a time. One that has not arrived yet may go elsewhere.
            guard settled.contains(shard) || census.awaited(shard).contains(node) else { continue }
            func rank(_ target: TopologyNode) -> (Int, Int, Double, NodeID) {
                let near = neighbours(shard, from: node, to: target)
                return (near.city, near.dataCentre, fill(target.id), target.id)
            }
            let mayWait = !census.dead.contains(node)
            let best = targets(for: shard, from: node).filter { mayWait || !receiving.contains($0.id) }
                .min { rank($0) < rank($1) }
            if let best, !receiving.contains(best.id) { return .move(shard, from: node, to: best.id) }
        }
        return nil
    }

    /// Whether no shard has the node or may still add it. A node that runs first deletes its replicas.
    private func isVacant(_ node: NodeID) -> Bool {
        map.shards(of: node).isEmpty && census.report(of: node)?.replicas.isEmpty ?? true
            && map.topology.placements.allSatisfy { placement in
                guard let (leader, replica) = census.leader(of: placement.shard) else { return false }
                return leader.mapNumber == map.number && !(replica.voters + replica.others).contains { $0.node == node }
            }
    }

    /// The move that relieves the fullest node most, or else the next fullest. Each move lowers the sum of the squared
    /// fills, so the moves end.
    private func rebalancing() -> PlannedChange? {
        let fills = census.reports.map { (node: $0.replica.node, fill: fill($0.replica.node)) }
        for source in fills.sorted(by: { ($1.fill, $0.node) < ($0.fill, $1.node) }) {
            guard let site = map.topology.node(source.node) else { continue }
            var best: (peak: Double, change: PlannedChange)?
            for shard in map.shards(of: source.node) where settled.contains(shard) {
                for (node, fill) in fills where !receiving.contains(node) {
                    let after = fill + weight(shard)
                    let peak = max(after, source.fill - weight(shard))
                    guard after <= (1 - Self.moveGain) * source.fill, peak < best?.peak ?? .infinity,
                        let target = spares(for: shard, from: site.id).first(where: { $0.id == node }),
                        hasRoom(node, for: shard),
                        neighbours(shard, from: site.id, to: target) <= neighbours(shard, from: site.id, to: site)
                    else { continue }
                    best = (peak, .move(shard, from: source.node, to: target.id))
                }
            }
            if let best { return best.change }
        }
        return nil
    }

    /// Prefers another leader for a shard of the busiest node, if the new one stays a tenth below that node's load.
    private func preference(by loads: [Double], above threshold: Double) -> PlannedChange? {
        let placements = map.topology.placements.dropFirst()
        func load(_ node: NodeID) -> Double {
            placements.reduce(0) { $0 + ($1.preferredLeader == node ? loads[Int($1.shard.rawValue)] : 0) }
        }
        let nodes = census.reports.map(\.replica.node).filter { !map.leaving.contains($0) }
        guard let busiest = nodes.max(by: { load($0) < load($1) }), load(busiest) > threshold else { return nil }
        // If all leaders are in one city, somebody has put them there.
        let cities: [String?] = placements.map { map.topology.node($0.preferredLeader)?.city }
        let isOneCity: Bool = cities.allSatisfy { $0 == cities[0] }
        var best: (peak: Double, change: PlannedChange)?
        for placement in placements where placement.preferredLeader == busiest {
            let moved = loads[Int(placement.shard.rawValue)]
            for node in placement.nodes.dropFirst() where nodes.contains(node) {
                if isOneCity, map.topology.node(node)?.city != cities[0] { continue }
                let peak = max(load(busiest) - moved, load(node) + moved)
                guard peak <= (1 - Self.leaderGain) * load(busiest), peak < best?.peak ?? .infinity else { continue }
                best = (peak, .prefer(leader: node, of: placement.shard))
            }
        }
        return best?.change
    }
}
