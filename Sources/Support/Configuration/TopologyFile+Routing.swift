import SuanpanClearingModel
import SuanpanText

/// Reads the placement of replicas and participants, which `cluster create` usually writes. Writes topology files.
extension TopologyFile {
    static func placements(_ value: YAMLValue, plan: TopologyPlan) throws(ConfigurationError) -> [ShardPlacement] {
        let list = try value.list("placements")
        guard list.count == plan.shards + 1 else {
            throw value.error(
                "\(list.count) placements for the directory and \(plan.shards) shards",
                "list the directory as shard 0 first, then shards 1 to \(plan.shards)")
        }
        let cities = Set(plan.nodes.map(\.city)).count
        var placements: [ShardPlacement] = []
        for (index, item) in list.enumerated() {
            let block = try item.block("a placement", keys: ["shard", "nodes"])
            let shardValue = try block.required("shard")
            let shard = try shardValue.number("shard", in: 0...UInt16(plan.shards))
            guard Int(shard) == index else {
                throw shardValue.error(
                    "shard \(shard) is listed where shard \(index) belongs", "list them in order from 0")
            }
            let nodesValue = try block.required("nodes")
            var nodes: [PlannedNode] = []
            for item in try nodesValue.list("nodes") {
                let id = NodeID(try item.number("node", in: 1...UInt32.max))
                guard let node = plan.nodes.first(where: { $0.id == id }) else {
                    throw item.error("there is no node \(id)", "the nodes are listed above under 'nodes'")
                }
                guard !nodes.contains(node) else {
                    throw item.error("node \(id) appears twice", "a node has only one replica of a shard")
                }
                if let other = nodes.first(where: { $0.machineName == node.machineName }) {
                    throw item.error(
                        "nodes \(other.id) and \(id) are both on machine \(node.machineName)",
                        "a machine has only one replica of a shard")
                }
                nodes.append(node)
            }
            guard nodes.count == plan.replicas else {
                throw nodesValue.error(
                    "\(nodes.count) nodes for \(plan.replicas) replicas", "list one node per replica")
            }
            // Spread the replicas evenly over the cities, so that the loss of a city takes as few replicas as possible.
            let fair = (plan.replicas + cities - 1) / cities
            for city in Set(nodes.map(\.city)).sorted() where nodes.filter({ $0.city == city }).count > fair {
                throw nodesValue.error(
                    "\(city) has too many replicas of shard \(shard): at most \(fair) may be there",
                    "spread them over the \(cities) cities, or leave 'placements' out")
            }
            placements.append(ShardPlacement(shard: ShardID(shard), nodes: nodes.map(\.id)))
        }
        return placements
    }

    static func pins(_ value: YAMLValue, shards: Int) throws(ConfigurationError) -> [SlotMap.Pin] {
        var pins: [SlotMap.Pin] = []
        for item in try value.list("pins") {
            let block = try item.block("a pin", keys: ["participant", "shard"])
            let idValue = try block.required("participant")
            let participant = ParticipantID(try idValue.number("participant", in: ParticipantID.directIDs))
            let shard = try block.required("shard").number("shard", in: 1...UInt16(shards))
            guard !pins.contains(where: { $0.participant == participant }) else {
                throw idValue.error("participant \(participant) is pinned twice", "keep one of the two")
            }
            pins.append(SlotMap.Pin(participant: participant, shard: ShardID(shard)))
        }
        return pins.sorted { $0.participant < $1.participant }
    }

    static func slots(_ value: YAMLValue, shards: Int) throws(ConfigurationError) -> [ShardID] {
        let words = try value.text("slots").split(whereSeparator: { $0 == " " || $0 == "\n" })
        guard words.count == SlotMap.slotCount else {
            throw value.error(
                "\(words.count) slots instead of \(SlotMap.slotCount)", "leave 'slots' out to have them spread evenly")
        }
        var slots: [ShardID] = []
        for (index, word) in words.enumerated() {
            guard let shard = UInt16(word), shard >= 1, Int(shard) <= shards else {
                throw value.error("slot \(index) is '\(word)'", "give a shard from 1 to \(shards)")
            }
            slots.append(ShardID(shard))
        }
        return slots
    }

    /// Writes a complete topology. `plan(text:)` reads the same topology from this text.
    package static func text(_ topology: ClusterTopology) -> String {
        var text = """
            # Nodes and clients of one cluster read this file.
            # Only the places of the nodes and the latencies may ever change.
            version: 1
            cluster: "\(topology.cluster)"
            shards: \(topology.shardCount)
            replicas: \(topology.placements[0].nodes.count)
            calendar:
              zoneOffsetMinutes: \(topology.calendar.zoneOffsetMinutes)
              nextDayOpens: "\(hoursAndMinutes(topology.calendar.nextDayOpens))"
              previousDayCloses: "\(hoursAndMinutes(topology.calendar.previousDayCloses))"
            retainedDays: \(topology.retainedDays)
            \(Self.text(topology.nodes))
            """
        if !topology.distances.isEmpty {
            text += "# Simulated one-way latency between cities, the same in both directions.\nlatency:\n"
        }
        for distance in topology.distances {
            let cities = "\(quoted(distance.from)), \(quoted(distance.to))"
            text += "  - {between: [\(cities)], milliseconds: \(distance.milliseconds)}\n"
        }
        text += "# Shard 0 is the directory; the first node of each list is the preferred leader.\nplacements:\n"
        for placement in topology.placements {
            let nodes = placement.nodes.map(\.description).joined(separator: ", ")
            text += "  - {shard: \(placement.shard.rawValue), nodes: [\(nodes)]}\n"
        }
        text += "# Participants pinned to a shard: the largest, kept apart.\npins:"
        text += topology.slots.pins.isEmpty ? " []\n" : "\n"
        for pin in topology.slots.pins { text += "  - {participant: \(pin.participant), shard: \(pin.shard)}\n" }
        text += "# Shard of each of the \(SlotMap.slotCount) slots.\nslots: |\n"
        for row in stride(from: 0, to: SlotMap.slotCount, by: 64) {
            text += "  " + topology.slots.shards[row..<row + 64].map(\.description).joined(separator: " ") + "\n"
        }
        return text
    }

    /// Writes the key `nodes`.
    package static func text(_ nodes: [TopologyNode]) -> String {
        nodes.reduce(into: "nodes:\n") { text, node in
            text += """
                  - id: \(node.id)
                    city: \(quoted(node.city))
                    dataCentre: \(quoted(node.dataCentre))
                    address: \(quoted(node.address))
                    port: \(node.port)
                    adminPort: \(node.adminPort)

                """
            if let machine = node.machine { text += "    machine: \(JSON.text(machine))\n" }
        }
    }

    /// Writes a text without quotes if YAML reads it as a text anyway, otherwise in double quotes.
    private static func quoted(_ text: String) -> String {
        text.wholeMatch(of: #/[A-Za-z][A-Za-z0-9-]*/#) == nil ? JSON.text(text) : text
    }
}
