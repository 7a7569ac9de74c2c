/// One node, as every node and every client knows it.
public struct TopologyNode: Codable, Hashable, Sendable {
    public var id: NodeID
    public var city: String
    public var dataCentre: String
    /// Where others find the node: an IP address or a host name. With an IP address, the node listens only there, and
    /// connects from there. With a name it listens on all addresses of its machine, because these may change. A
    /// local cluster uses 127.77.SITE.NODE.
    public var address: String
    /// TLS port for other nodes, participants and operators. The certificate identifies the peer.
    public var port: UInt16
    /// Port on the loopback address for `/metrics`, `/healthz` and `/status`.
    public var adminPort: UInt16
    /// The machine that the node may share with others. `nil` = the node's own, which is called `node-ID`.
    public var machine: String?

    public init(
        id: NodeID, city: String, dataCentre: String, address: String, port: UInt16, adminPort: UInt16,
        machine: String? = nil
    ) {
        self.id = id
        self.city = city
        self.dataCentre = dataCentre
        self.address = address
        self.port = port
        self.adminPort = adminPort
        self.machine = machine
    }

    /// The same node with the address and the ports of another one.
    public func moved(to other: TopologyNode) -> TopologyNode {
        TopologyNode(
            id: id, city: city, dataCentre: dataCentre, address: other.address, port: other.port,
            adminPort: other.adminPort, machine: machine)
    }

    /// Whether `address` is a host name. The last part of a name is never a number (RFC 1123).
    public var hasName: Bool {
        !address.contains(":") && (address.split(separator: ".").last ?? "").contains { !$0.isNumber }
    }
}

/// The nodes that hold the replicas of one group. The first one is the preferred leader.
public struct ShardPlacement: Hashable, Sendable {
    public var shard: ShardID
    public var nodes: [NodeID]
    public init(shard: ShardID, nodes: [NodeID]) {
        self.shard = shard
        self.nodes = nodes
    }
    public var preferredLeader: NodeID { nodes[0] }
}

/// Nodes, groups, placement and routing: of a topology file, or of a `ClusterMap`.
public struct ClusterTopology: Hashable, Sendable {
    public var cluster: ClusterID
    /// In ascending order of ids.
    public var nodes: [TopologyNode]
    /// The directory comes first, then the clearing shards in order: `placements[shard.rawValue]`.
    public var placements: [ShardPlacement]
    public var slots: SlotMap
    public var calendar: ClearingCalendar
    /// Number of closed business days whose payments the nodes keep. It never changes.
    public var retainedDays: Int
    /// Simulated latencies between cities, for nodes that are not really there.
    public var distances: [CityDistance]

    public init(
        cluster: ClusterID, nodes: [TopologyNode], placements: [ShardPlacement], slots: SlotMap,
        calendar: ClearingCalendar = ClearingCalendar(), retainedDays: Int = Limits.usualRetainedDays,
        distances: [CityDistance] = []
    ) {
        self.cluster = cluster
        self.nodes = nodes
        self.placements = placements
        self.slots = slots
        self.calendar = calendar
        self.retainedDays = retainedDays
        self.distances = distances
    }

    public var shardCount: Int { placements.count - 1 }
    public func node(_ id: NodeID) -> TopologyNode? { nodes.first { $0.id == id } }
    public func placement(of shard: ShardID) -> ShardPlacement? {
        Int(shard.rawValue) < placements.count ? placements[Int(shard.rawValue)] : nil
    }

    /// How long a message has to take from one node to another. Zero if `distances` does not have their cities.
    public func distance(from one: NodeID, to other: NodeID) -> MonotonicTime.Span {
        guard let here = node(one)?.city, let there = node(other)?.city else { return .zero }
        return distance(between: here, and: there)
    }

    /// The same for two cities, or within one.
    public func distance(between one: String, and other: String) -> MonotonicTime.Span {
        .milliseconds(UInt64(distances.first { $0.isBetween(one, other) }?.milliseconds ?? 0))
    }
}

/// The one-way latency between two cities. It is the same in both directions.
public struct CityDistance: Hashable, Sendable {
    public var from: String
    public var to: String
    public var milliseconds: UInt32

    public init(from: String, to: String, milliseconds: UInt32) {
        self.from = from
        self.to = to
        self.milliseconds = milliseconds
    }

    public func isBetween(_ one: String, _ other: String) -> Bool {
        (from == one && to == other) || (from == other && to == one)
    }
}

/// The directory would have more participants than the nodes have room for.
public struct TooManyParticipants: Error, Hashable, Sendable, CustomStringConvertible {
    public var participants: Int
    public var maximum: Int
    /// The node with the most shards, and their number.
    public var node: NodeID
    public var shards: Int

    public var description: String {
        let room = "the cluster has room for \(maximum) participants, not for \(participants)"
        guard maximum < Limits.maximumParticipants else { return room }
        return "\(room): each shard has an account of every participant, and node \(node) has \(shards) shards. "
            + "Use fewer participants, or make a cluster with fewer shards or more nodes"
    }
}

extension ClusterTopology {
    /// The node with the most clearing shards, and their number.
    private var fullest: (node: NodeID, shards: Int) {
        let held = placements.dropFirst().flatMap(\.nodes)
        let counts = Set(held).sorted().map { node in (node: node, shards: held.count { $0 == node }) }
        return counts.max { $0.shards < $1.shards } ?? (NodeID(0), 0)
    }

    /// The largest number of participants in the directory (`Limits.maximumAccounts`). It is a rule of the directory's
    /// ledger, so it must never change: a cluster uses that of `ClusterMap.fixed`.
    public var maximumParticipants: Int {
        min(Limits.maximumParticipants, Limits.maximumAccounts / max(1, fullest.shards))
    }

    /// Throws if the directory has no room for so many participants.
    public func check(participants: Int) throws(TooManyParticipants) {
        guard participants > maximumParticipants else { return }
        let (node, shards) = fullest
        throw TooManyParticipants(participants: participants, maximum: maximumParticipants, node: node, shards: shards)
    }
}

public struct PlacementError: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String
    fileprivate init(_ text: String) { description = text }
}

extension ShardPlacement {
    /// Spreads each group's replicas over cities, then data centres, then nodes, and the leaders evenly over nodes and
    /// machines. No machine gets two replicas of a group.
    ///
    /// Deterministic; O(shards × nodes²). The directory comes first in the result.
    public static func spread(
        shardCount: Int, replicas: Int, nodes: [TopologyNode]
    ) throws(PlacementError) -> [ShardPlacement] {
        guard replicas % 2 == 1, replicas >= 1, replicas <= Limits.maximumReplicas else {
            throw PlacementError(
                "\(replicas) replicas are not possible: choose an odd number from 1 to \(Limits.maximumReplicas)")
        }
        guard replicas <= nodes.count else {
            throw PlacementError(
                "\(replicas) replicas do not fit on \(nodes.count) nodes: add nodes or use fewer replicas")
        }
        guard replicas <= nodes.machineCount else {
            throw PlacementError(
                "\(replicas) replicas need as many machines, and the nodes are on \(nodes.machineCount): add machines "
                    + "or use fewer replicas")
        }
        // For each node, the nodes of its machine.
        let together = nodes.map { node in nodes.indices.filter { nodes[$0].sharesMachine(with: node) } }
        var held = [Int](repeating: 0, count: nodes.count)
        var led = [Int](repeating: 0, count: nodes.count)
        return (0...shardCount).map { shard in
            var chosen: [Int] = []
            func rank(_ index: Int) -> [Int] {
                func ofMachine(_ counts: [Int]) -> Int { together[index].reduce(0) { $0 + counts[$1] } }
                let inCity = chosen.filter { nodes[$0].city == nodes[index].city }
                let inCentre = inCity.filter { nodes[$0].dataCentre == nodes[index].dataCentre }
                let first =
                    chosen.isEmpty && shard > 0 ? [led[index], ofMachine(led)] : [inCity.count, inCentre.count]
                return first + [held[index], ofMachine(held), led[index]]
            }
            for _ in 0..<replicas {
                let free = nodes.indices.filter { !together[$0].contains(where: chosen.contains) }
                let ranked = free.map { (index: $0, rank: rank($0)) }
                chosen.append(ranked.min { $0.rank.lexicographicallyPrecedes($1.rank) }!.index)
            }
            for index in chosen { held[index] += 1 }
            // The directory's leader is not counted, so that the leaders of clearing shards are spread evenly.
            if shard > 0 { led[chosen[0]] += 1 }
            return ShardPlacement(shard: ShardID(UInt16(shard)), nodes: chosen.map { nodes[$0].id })
        }
    }
}
