import SuanpanClearingModel

/// The content of a topology file that may be incomplete. `complete` adds what is missing: cluster id, addresses,
/// ports, placements, pins and slots.
package struct TopologyPlan: Hashable, Sendable {
    package var cluster: ClusterID?
    /// The number of shards, without the directory.
    package var shards: Int
    package var replicas: Int
    package var calendar = ClearingCalendar()
    package var retainedDays = Limits.usualRetainedDays
    package var distances: [CityDistance] = []
    /// In ascending order of their ids.
    package var nodes: [PlannedNode]
    /// First the directory, then the shards in order. With `nil`, the replicas are spread over the sites.
    package var placements: [ShardPlacement]?
    /// The city of all preferred leaders. With `nil`, they are spread over the nodes.
    package private(set) var leaders: String?
    /// The shard of each slot. With `nil`, the slots are spread evenly.
    package var slots: [ShardID]?
    /// Participants that belong to a chosen shard.
    package var pins: [SlotMap.Pin]?

    package init(shards: Int, replicas: Int, nodes: [PlannedNode]) {
        self.shards = shards
        self.replicas = replicas
        self.nodes = nodes
    }

    /// Puts the leaders into a city. Returns why that is not possible; `nil` = it is done.
    package mutating func setLeaders(in city: String) -> (problem: String, remedy: String)? {
        leaders = nodes.map(\.city).first { $0.lowercased() == city.lowercased() }
        let cities: String = Set(nodes.map(\.city)).sorted().joined(separator: ", ")
        return leaders == nil ? ("no node is in '\(city)'", "the nodes are in \(cities)") : nil
    }

    /// Gives every two cities this one-way latency. Those within cities stay.
    package mutating func setLatency(milliseconds: UInt32) {
        let cities: [String] = Set(nodes.map(\.city)).sorted()
        distances.removeAll { $0.from != $0.to }
        for from in cities {
            distances += cities.filter { $0 > from }.map {
                CityDistance(from: from, to: $0, milliseconds: milliseconds)
            }
        }
    }

    /// Makes the complete topology, which nodes and clients read.
    ///
    /// - Parameters:
    ///   - cluster: the cluster's id, if the plan has none.
    ///   - base: the first port of a free block (`PortBlock`), for nodes without ports.
    ///   - largest: the participants with the most payments, and their share of all debits. If the plan has no pins,
    ///     these participants are spread over different shards.
    package func complete(
        cluster fallback: ClusterID, base: UInt16, largest: [(participant: ParticipantID, share: Double)] = []
    ) throws(PlacementError) -> ClusterTopology {
        let sites = self.sites
        var inSite: [Site: Int] = [:]
        let block = PortBlock(base: base, nodes: nodes.count)
        let complete = nodes.enumerated().map { index, node in
            inSite[node.site, default: 0] += 1
            let number = sites.firstIndex(of: node.site)! + 1
            return TopologyNode(
                id: node.id, city: node.city, dataCentre: node.dataCentre,
                address: node.address ?? "127.77.\(number).\(inSite[node.site]!)",
                port: node.port ?? block.port(index), adminPort: node.adminPort ?? block.adminPort(index),
                machine: node.machine)
        }
        var placements = self.placements ?? []
        if placements.isEmpty {
            placements = try ShardPlacement.spread(shardCount: shards, replicas: replicas, nodes: complete)
        }
        if let leaders { placements = Self.led(placements, by: nodes.filter { $0.city == leaders }.map(\.id)) }
        var map = SlotMap(shardCount: shards, largest: pins == nil ? largest : [])
        if slots != nil || pins != nil {
            guard let own = SlotMap(shards: slots ?? map.shards, pins: pins ?? map.pins, shardCount: shards) else {
                preconditionFailure("a plan's slots and pins are checked when it is read")
            }
            map = own
        }
        return ClusterTopology(
            cluster: cluster ?? fallback, nodes: complete, placements: placements, slots: map, calendar: calendar,
            retainedDays: retainedDays, distances: distances)
    }

    /// Makes one of these nodes the preferred leader of each group: the one that leads fewest. A group that has none of
    /// them gives up its last replica for one.
    private static func led(_ placements: [ShardPlacement], by city: [NodeID]) -> [ShardPlacement] {
        var counts: [NodeID: Int] = [:]
        return placements.map { placement in
            let own: [NodeID] = placement.nodes.filter(city.contains)
            let leader: NodeID = (own.isEmpty ? city : own).min { counts[$0] ?? 0 < counts[$1] ?? 0 }!
            if !placement.shard.isDirectory { counts[leader, default: 0] += 1 }
            let followers = placement.nodes.filter { $0 != leader }.prefix(placement.nodes.count - 1)
            return ShardPlacement(shard: placement.shard, nodes: [leader] + followers)
        }
    }

    /// The data centres in the order of their first nodes. The nodes of the n-th data centre listen on 127.77.n.x.
    package var sites: [Site] { Site.distinct(nodes.map(\.site)) }
}

/// One node of a plan. `complete` adds every value that is `nil`.
package struct PlannedNode: Hashable, Sendable {
    package var id: NodeID
    package var city: String
    package var dataCentre: String
    /// This one stays `nil`: see `TopologyNode.machine`.
    package var machine: String?
    package var address: String?
    package var port: UInt16?
    package var adminPort: UInt16?

    package init(id: NodeID, city: String, dataCentre: String, machine: String? = nil) {
        self.id = id
        self.city = city
        self.dataCentre = dataCentre
        self.machine = machine
    }

    var machineName: String { machine ?? TopologyNode.ownMachine(of: id) }
    var site: Site { Site(city: city, dataCentre: dataCentre) }
}

package struct Site: Hashable, Sendable {
    package var city: String
    package var dataCentre: String

    package init(city: String, dataCentre: String) {
        self.city = city
        self.dataCentre = dataCentre
    }

    /// Each site once, in the order in which they come first.
    package static func distinct(_ sites: [Site]) -> [Site] {
        sites.reduce(into: []) { found, site in if !found.contains(site) { found.append(site) } }
    }
}

/// The ports of a local cluster. Nodes listen on `base + 1`, `base + 2` and so on. The admin ports follow in the same
/// way, from the next multiple of ten. For example, node 3 has the ports 7403 and 7413. The first gateway has 7400 and
/// 7410, and each further one the same ports of the next block.
package struct PortBlock {
    package static let firstBase: UInt16 = 7400
    let base: UInt16
    let nodes: Int

    package init(base: UInt16, nodes: Int) {
        self.base = base
        self.nodes = nodes
    }

    private var width: Int { (nodes + 10) / 10 * 10 }
    /// The number of ports in the block.
    package var length: Int { 2 * width }
    package func port(_ index: Int) -> UInt16 { base + UInt16(index + 1) }
    package func adminPort(_ index: Int) -> UInt16 { base + UInt16(width + index + 1) }
    package func gatewayPort(_ index: Int) -> UInt16 { UInt16(clamping: Int(base) + index * length) }
    package func gatewayAdminPort(_ index: Int) -> UInt16 { UInt16(clamping: Int(gatewayPort(index)) + width) }
}
