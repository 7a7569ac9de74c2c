import SuanpanClearingModel
import SuanpanText

/// Reads and writes topology files, which are YAML.
package enum TopologyFile {
    /// Reads a topology file that may be incomplete.
    package static func plan(path: String) throws(ConfigurationError) -> TopologyPlan {
        try plan(text: try readText(path), file: path)
    }

    /// Reads the topology file that commands and clients use. This file must be complete.
    package static func topology(path: String) throws(ConfigurationError) -> ClusterTopology {
        let plan = try plan(path: path)
        func missing(_ what: String) -> ConfigurationError {
            ConfigurationError(
                file: path, problem: "\(what) is missing",
                remedy: "a running cluster needs it; "
                    + "'suanpan cluster create --topology \(path.shellWord)' makes a complete file")
        }
        guard let cluster = plan.cluster else { throw missing("'cluster'") }
        guard plan.placements != nil, plan.slots != nil, plan.pins != nil else {
            throw missing("'placements', 'slots' or 'pins'")
        }
        guard plan.nodes.allSatisfy({ $0.address != nil && $0.port != nil && $0.adminPort != nil }) else {
            throw missing("address, port or adminPort of a node")
        }
        let topology: ClusterTopology
        do {
            topology = try plan.complete(cluster: cluster, base: PortBlock.firstBase)
        } catch {
            throw ConfigurationError(file: path, problem: "\(error)", remedy: "change nodes or replicas")
        }
        if let conflict = topology.portConflict {
            throw ConfigurationError(file: path, problem: conflict, remedy: "give one of them another port")
        }
        return topology
    }

    private static let example = """
        version: 1
        shards: 12
        replicas: 3
        nodes:
          - {id: 1, city: Beijing, dataCentre: Beijing-A}
          - {id: 2, city: Shanghai, dataCentre: Shanghai-A}
          - {id: 3, city: Shenzhen, dataCentre: Shenzhen-A}
        """

    /// Reads a topology from its text. Error messages use `file` as its name.
    package static func plan(text: String, file: String) throws(ConfigurationError) -> TopologyPlan {
        let top = try YAMLValue.top(
            text, file: file, "the topology", required: ["shards", "replicas", "nodes"],
            optional: ["cluster", "calendar", "retainedDays", "latency", "leaders", "placements", "pins", "slots"],
            example: example)
        let shards = try top.required("shards")
        let shardCount = try shards.number("shards", in: 1...Limits.maximumShards)
        let nodes = try nodes(try top.required("nodes"))
        let replicas = try top.required("replicas")
        let replicaCount = try replicas.number("replicas", in: 1...Limits.maximumReplicas)
        guard replicaCount % 2 == 1 else {
            throw replicas.error(
                "\(replicaCount) replicas survive no more failures than \(replicaCount - 1) do", "choose an odd number")
        }
        guard replicaCount <= nodes.count else {
            throw replicas.error(
                "\(replicaCount) replicas do not fit on \(nodes.count) nodes", "add nodes or choose fewer replicas")
        }
        if case let machines = Set(nodes.map(\.machineName)).count, replicaCount > machines {
            throw replicas.error(
                "\(replicaCount) replicas do not fit on \(machines.counted("machine"))",
                "add machines or choose fewer replicas")
        }
        var plan = TopologyPlan(shards: shardCount, replicas: replicaCount, nodes: nodes)
        if let value = top["cluster"] {
            guard let cluster = ClusterID(try value.text("cluster")) else {
                throw value.error("the cluster id is not 32 hexadecimal digits", "leave it out to get a new one")
            }
            plan.cluster = cluster
        }
        if let value = top["calendar"] { plan.calendar = try calendar(value) }
        if let value = top["retainedDays"] {
            plan.retainedDays = try value.number("retainedDays", in: Limits.retainedDays)
        }
        if let value = top["latency"] { plan.distances = try distances(value, nodes: nodes) }
        if let value = top["leaders"] {
            guard top["placements"] == nil else {
                throw value.error("'placements' names the leaders too", "keep one of the two keys")
            }
            if let (problem, remedy) = plan.setLeaders(in: try value.text("leaders")) {
                throw value.error(problem, remedy)
            }
        }
        if let value = top["placements"] { plan.placements = try placements(value, plan: plan) }
        if let value = top["pins"] { plan.pins = try pins(value, shards: shardCount) }
        if let value = top["slots"] { plan.slots = try slots(value, shards: shardCount) }
        return plan
    }

    private static func nodes(_ value: YAMLValue) throws(ConfigurationError) -> [PlannedNode] {
        let list = try value.list("nodes")
        guard !list.isEmpty, list.count <= Limits.maximumNodes else {
            throw value.error("\(list.count) nodes", "list 1 to \(Limits.maximumNodes)")
        }
        var nodes: [PlannedNode] = []
        for item in list {
            let block = try item.block(
                "a node", keys: ["id", "city", "dataCentre", "machine", "address", "port", "adminPort"])
            let idValue = try block.required("id")
            let id = NodeID(try idValue.number("id", in: 1...UInt32.max))
            guard !nodes.contains(where: { $0.id == id }) else {
                throw idValue.error("two nodes have id \(id)", "give each its own id")
            }
            var node = PlannedNode(
                id: id, city: try block.required("city").name("city", among: nodes.map(\.city)),
                dataCentre: try block.required("dataCentre").name("dataCentre", among: nodes.map(\.dataCentre)))
            if let value = block["machine"] { node.machine = try machine(value) }
            if let other = nodes.first(where: { $0.machineName == node.machineName && $0.site != node.site }) {
                throw item.error(
                    "nodes \(other.id) and \(id) are on machine \(node.machineName), but in two data centres",
                    "give each machine a name of its own")
            }
            if let value = block["address"] { node.address = try address(value) }
            node.port = try block["port"]?.number("port", in: 1...UInt16.max)
            node.adminPort = try block["adminPort"]?.number("adminPort", in: 1...UInt16.max)
            nodes.append(node)
        }
        return nodes.sorted { $0.id < $1.id }
    }

    private static func calendar(_ value: YAMLValue) throws(ConfigurationError) -> ClearingCalendar {
        let block = try value.block("calendar", keys: ["zoneOffsetMinutes", "nextDayOpens", "previousDayCloses"])
        var calendar = ClearingCalendar()
        if let zone = block["zoneOffsetMinutes"] {
            calendar.zoneOffsetMinutes = try zone.number("zoneOffsetMinutes", in: -720...840)
        }
        if let opens = block["nextDayOpens"] { calendar.nextDayOpens = try timeOfDay(opens, "nextDayOpens") }
        if let closes = block["previousDayCloses"] {
            calendar.previousDayCloses = try timeOfDay(closes, "previousDayCloses")
        }
        guard calendar.previousDayCloses < calendar.nextDayOpens else {
            throw value.error(
                "the previous day closes after the next day opens", "at most three days may be open at one time")
        }
        return calendar
    }

    private static func distances(
        _ value: YAMLValue, nodes: [PlannedNode]
    ) throws(ConfigurationError) -> [CityDistance] {
        let cities = Set(nodes.map(\.city)).sorted()
        var distances: [CityDistance] = []
        for item in try value.list("latency") {
            let block = try item.block("a latency", keys: ["between", "milliseconds"])
            let between = try block.required("between")
            let ends = try between.list("between")
            guard ends.count == 2 else {
                throw between.error("'between' does not name two cities", "write it as in [Beijing, Shanghai]")
            }
            let from = try ends[0].name("city", among: cities)
            let to = try ends[1].name("city", among: cities)
            for (end, city) in [(ends[0], from), (ends[1], to)] where !cities.contains(city) {
                throw end.error(
                    "no node is in '\(city)'", "the nodes are in \(cities.joined(separator: ", "))")
            }
            guard !distances.contains(where: { $0.isBetween(from, to) }) else {
                throw between.error("\(from) and \(to) are paired twice", "keep one of the two lines")
            }
            let milliseconds = try block.required("milliseconds").number("milliseconds", in: Limits.cityDistance)
            distances.append(CityDistance(from: from, to: to, milliseconds: milliseconds))
        }
        return distances
    }

    private static func timeOfDay(_ value: YAMLValue, _ what: String) throws(ConfigurationError) -> UInt16 {
        let text = try value.text(what)
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map { UInt16($0) }
        guard parts.count == 2, let hour = parts[0], let minute = parts[1], hour < 24, minute < 60 else {
            throw value.error("\(what) is '\(text)'", "give hours and minutes in quotes, as in \"23:00\"")
        }
        return hour * 60 + minute
    }

    package static func readText(_ path: String) throws(ConfigurationError) -> String {
        do { return try InputFile(path, limit: .settings).text() } catch {
            throw ConfigurationError(file: path, problem: error.reason, remedy: "check the path and the file")
        }
    }
}
