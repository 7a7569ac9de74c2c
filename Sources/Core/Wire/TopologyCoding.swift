import SuanpanClearingModel

// The bytes of the cluster's topology, as in a `clusterReply`.

extension ClusterID: WireStruct {
    public static let blank = ClusterID(high: 0, low: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&high)
        try coder.field(&low)
    }
}

/// Node and incarnation are never 0.
extension ReplicaID: WireStruct {
    public static let blank = ReplicaID(node: NodeID(0), incarnation: Incarnation(0))

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&node)
        try coder.field(&incarnation)
        try coder.check(node.rawValue > 0 && incarnation.rawValue > 0, "replica", node.rawValue)
    }
}

/// The placements contain only nodes from the list of nodes. The slot map contains only shards that have a placement.
extension ClusterTopology: WireStruct {
    public static let blank = ClusterTopology(
        cluster: .blank, nodes: [], placements: [], slots: SlotMap(shardCount: 1), calendar: .blank)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&cluster)
        try coder.field(&calendar)
        try coder.list(&nodes, countAs: UInt16.self, "nodes", atMost: Limits.maximumNodes)
        try coder.check(!nodes.isEmpty, "nodes", 0)
        var last = NodeID(0)
        for node in nodes {
            try coder.check(node.id > last, "node order", node.id.rawValue)
            last = node.id
        }
        try coder.list(&placements, countAs: UInt16.self, "placements", atMost: Limits.maximumShards + 1)
        try coder.check(placements.count >= 2, "placements", placements.count)
        for position in placements.indices {
            placements[position].shard = ShardID(UInt16(position))
            for node in placements[position].nodes {
                try coder.check(nodes.contains { $0.id == node }, "placement node", node.rawValue)
            }
        }
        try coder.field(&slots)
        try coder.check(
            SlotMap(shards: slots.shards, pins: slots.pins, shardCount: shardCount) != nil, "slot map",
            slots.shards.count)
    }
}

extension TopologyNode: WireStruct {
    public static let blank = TopologyNode(id: NodeID(0), city: "", dataCentre: "", address: "", port: 0, adminPort: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&id)
        try coder.field(&port)
        try coder.field(&adminPort)
        try coder.field(&address)
        try coder.field(&city)
        try coder.field(&dataCentre)
        var name = machine ?? ""
        try coder.field(&name)
        machine = name.isEmpty ? nil : name
    }
}

/// Only the nodes are written. The position in the list of placements gives the shard.
extension ShardPlacement: WireStruct {
    public static let blank = ShardPlacement(shard: .directory, nodes: [])

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.ids(&nodes, countAs: UInt8.self, "replicas", atMost: Limits.maximumReplicas)
        try coder.check(!nodes.isEmpty, "replicas", 0)
        for position in nodes.indices {
            try coder.check(!nodes[..<position].contains(nodes[position]), "placement node", nodes[position].rawValue)
        }
    }
}

/// First the slots, run-length encoded: each range of one shard as its length and its shard. Then the pins.
///
/// The ranges of a generated map are short. A slot needs at most 4 bytes, and all slots together at most 16 KiB.
extension SlotMap: WireValue {
    public func encode(into writer: inout WireWriter) {
        var ranges: [(length: UInt16, shard: ShardID)] = []
        for shard in shards {
            if ranges.last?.shard == shard { ranges[ranges.count - 1].length += 1 } else { ranges.append((1, shard)) }
        }
        writer.u16(UInt16(ranges.count))
        for range in ranges {
            writer.u16(range.length)
            writer.id(range.shard)
        }
        writer.u32(UInt32(pins.count))
        for pin in pins {
            writer.id(pin.participant)
            writer.id(pin.shard)
        }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        var shards: [ShardID] = []
        shards.reserveCapacity(Self.slotCount)
        for _ in 0..<(try reader.u16()) {
            let length = Int(try reader.u16())
            let shard: ShardID = try reader.id()
            guard length >= 1, shards.count + length <= Self.slotCount else {
                throw .invalid(field: "slot run", value: UInt64(length))
            }
            shards += repeatElement(shard, count: length)
        }
        var pins: [Pin] = []
        for _ in 0..<(try reader.count("pins", atMost: Limits.maximumParticipants)) {
            pins.append(Pin(participant: try reader.id(), shard: try reader.id()))
        }
        guard let map = SlotMap(shards: shards, pins: pins, shardCount: Limits.maximumShards) else {
            throw .invalid(field: "slot map", value: UInt64(shards.count))
        }
        self = map
    }
}
