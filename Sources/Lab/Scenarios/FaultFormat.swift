import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanText
import Yams

/// Reads and writes the faults of a scenario: what stands behind `kill:`, `partition:` and the others.
struct FaultFormat {
    /// At most this many bytes wait in a slow link between two nodes. If more come, the connection breaks.
    private static let mostHeldBytes = 64.0 * 1_048_576
    private static let bytesOfRecord = 128.0
    private static let units: [(name: String, bytes: UInt64)] = [("MB", 1_000_000), ("KB", 1_000), ("B", 1)]

    private static let linkKeys = ["node", "from", "to", "one-way", "clients"]
    private static let paceKeys = ["delay", "bandwidth"]
    private static let diskKeys = ["node", "stall", "slow", "full", "fail-write", "fail-sync"]

    /// Says which nodes, cities and shards exist, with the nodes that the steps above have added.
    let layout: NodeLayout
    /// Payments per second.
    let rate: Int

    func fault(_ kind: Fault.Kind, _ value: YAMLValue) throws(ConfigurationError) -> Fault {
        if let text = try? value.text("the target"), let fault = Fault(kind, service: text) { return fault }
        switch kind {
        case .kill: return .kill(try target(value))
        case .pause: return .pause(try target(value))
        case .powerOff: return .powerOff(try target(value))
        case .restart:
            guard value.keys != nil else { return .restart(try target(value)) }
            let block = try value.block("'restart'", keys: ["node", "program"])
            return .restart(try target(try block.required("node")), program: try block["program"]?.code("program"))
        case .wipe: return .wipe(try target(value))
        case .partition: return .partition(try links(value, kind))
        case .reset: return .reset(try links(value, kind))
        case .slow: return .slow(try links(value, kind, moreKeys: Self.paceKeys), try pace(value))
        case .disk: return try disk(value)
        case .clock: return try clock(value)
        case .bank, .centralBank, .gateway, .pauseGateway:
            preconditionFailure("a step names '\(kind.name)' by its target, and not by a key")
        case .loseResponse: return .insideGateways(GatewayFault(.loseResponse, count: try count(value)))
        case .repeatEvents: return .insideGateways(GatewayFault(.repeatEvents, count: try count(value)))
        case .delayResponse:
            let block = try value.block("'delay-response'", keys: ["count", "delay"])
            let delay = try milliseconds(try block.required("delay"), "delay")
            let count = try count(try block.required("count"))
            return .insideGateways(GatewayFault(.delayResponse(milliseconds: delay), count: count))
        case .refuseRequest:
            let block = try value.block("'refuse-request'", keys: ["count", "status"])
            let status = try block.required("status")
            _ = try status.choice("status", of: GatewayFault.refusals.map { "\($0)" })
            let effect = GatewayFault.Effect.refuseRequest(status: try status.number("status", in: 400...599))
            return .insideGateways(GatewayFault(effect, count: try count(try block.required("count"))))
        case .day:
            _ = try value.choice("day", of: ["next"])
            return .day
        case .addNode: return try addNode(value)
        case .decommission:
            let nodes = try target(value)
            guard nodes != .all else { throw value.error("no node would be left", "name fewer nodes") }
            return .decommission(nodes)
        case .rebalance:
            _ = try value.choice("rebalance", of: ["all"])
            return .rebalance
        case .upgrade:
            _ = try value.choice("upgrade", of: ["all"])
            return .upgrade
        case .recover: return .recover(fromBackup: try value.choice("recover", of: ["replicas", "backup"]) == "backup")
        case .command:
            let block = try value.block("'command'", keys: ["node", "run", "undo", "timeout"])
            let command = Fault.Command(
                run: try block.required("run").code("run"), undo: try block.required("undo").code("undo"),
                timeout: try block["timeout"]?.seconds("timeout"))
            return .command(try target(try block.required("node")), command)
        }
    }

    /// How long a fault lasts that needs no `for`.
    func ownLength(of fault: Fault, _ value: YAMLValue) throws(ConfigurationError) -> Double? {
        switch fault {
        case _ where fault.kind.endsByItself: return 0
        case .disk(_, .stall): return try value.block("'disk'", keys: Self.diskKeys)["stall"]?.seconds("stall")
        default: return nil
        }
    }

    /// How many responses or events a fault hits; `nil` for `all`.
    private func count(_ value: YAMLValue) throws(ConfigurationError) -> Int? {
        try value.text("the count") == "all" ? nil : try value.number("the count", in: GatewayFault.counts)
    }

    // MARK: - Nodes

    /// A text that `Target` reads, or a list of nodes such as `[3, 4]`.
    private func target(_ value: YAMLValue) throws(ConfigurationError) -> Target {
        var words: [String] = []
        for item in value.items ?? [value] { words.append(try item.text("the target")) }
        let text = words.joined(separator: ",")
        guard let target = Target(text) else { throw value.error("'\(text)' is no target", "give \(Target.forms)") }
        guard let cluster = layout.cluster else { return target }
        let nodes: [NodeID] = layout.nodes(of: target) ?? []
        switch target {
        case .node, .list:
            let count: Int = cluster.nodes + layout.addedCities.count
            guard let node = nodes.first(where: { Int($0.rawValue) > count }) else { break }
            throw value.error("the cluster has no node \(node)", "its nodes are 1 to \(count)")
        case .city(let name) where nodes.isEmpty:
            let known = Set(layout.cities).sorted().joined(separator: ", ")
            throw value.error("the cluster has no city '\(name)'", "its cities are \(known)")
        case .dataCentre(let name) where nodes.isEmpty:
            let known = cluster.dataCentres.joined(separator: ", ")
            throw value.error("the cluster has no data centre '\(name)'", "its data centres are \(known)")
        case .machine(let name) where nodes.isEmpty:
            throw value.error(
                "the cluster has no machine '\(name)'", "with 'nodes-per-machine', its machines are m1, m2 and so on")
        case .leader(let shard) where Int(shard.rawValue) > cluster.shards,
            .follower(let shard) where Int(shard.rawValue) > cluster.shards:
            throw value.error("the cluster has no shard \(shard)", "its shards are 1 to \(cluster.shards)")
        case .follower where cluster.replicas == 1:
            throw value.error("a shard with one replica has no follower", "give the cluster 'replicas: 3'")
        case .all, .city, .dataCentre, .machine, .leader, .follower, .busiest, .random: break
        }
        return target
    }

    /// `Beijing`, `[Beijing, Shanghai]`, or `{city: Beijing, count: 2, rebalance: false}`. The count is for each city.
    private func addNode(_ value: YAMLValue) throws(ConfigurationError) -> Fault {
        let block = value.keys == nil ? nil : try value.block("'add-node'", keys: ["city", "count", "rebalance"])
        let names = try block?.required("city") ?? value
        let count = try block?["count"]?.number("count", in: 1...Limits.maximumNodes) ?? 1
        var cities: [String] = []
        for item in names.items ?? [names] {
            let name = try item.text("the city")
            guard name.wholeMatch(of: #/[A-Za-z][A-Za-z0-9-]{0,59}/#) != nil else {
                throw item.error("'\(name)' is no city", "give a name, as in Beijing or {city: Beijing, count: 2}")
            }
            cities += repeatElement(layout.cities.first { $0.spells(name) } ?? name, count: count)
        }
        guard !cities.isEmpty else { throw names.error("no city is given", "name one, as in Beijing") }
        return .addNode(cities: cities, rebalance: try block?["rebalance"]?.flag("rebalance") ?? true)
    }

    // MARK: - Links

    /// `3`, `ring`, `{from: 1, to: 2, one-way: true}` or `{clients: 3}`. `{node: 3}` is the same as `3`, for faults
    /// that need more keys.
    private func links(
        _ value: YAMLValue, _ kind: Fault.Kind, moreKeys: [String] = []
    ) throws(ConfigurationError) -> Fault.Links {
        guard value.keys != nil else { return try around(value) }
        let block = try value.block("'\(kind.name)'", keys: Self.linkKeys + moreKeys)
        let forms = ["node", "from", "clients"].filter { block[$0] != nil }
        let isPair = forms == ["from"]
        guard forms.count == 1, isPair || (block["to"] == nil && block["one-way"] == nil) else {
            throw value.error("it is not clear which links are meant", "give 'node', or 'from' and 'to', or 'clients'")
        }
        if let clients = block["clients"] { return .clients(try target(clients)) }
        guard isPair else { return try around(try block.required("node")) }
        let from = try target(try block.required("from"))
        let to = try target(try block.required("to"))
        guard from != to else { throw value.error("both ends are \(from)", "name two different ends") }
        return .between(from, to, isOneWay: try block["one-way"]?.flag("one-way") ?? false)
    }

    private func around(_ value: YAMLValue) throws(ConfigurationError) -> Fault.Links {
        if (try? value.text("")) == "ring" {
            guard layout.cluster?.nodes ?? 4 > 3 else {
                throw value.error("in a ring of so few nodes, all are neighbours", "use at least 4 nodes")
            }
            return .ring
        }
        let target = try target(value)
        guard target != .all else {
            throw value.error("all nodes together have no links to others", "name fewer nodes, or write 'ring'")
        }
        return .around(target)
    }

    private func pace(_ value: YAMLValue) throws(ConfigurationError) -> Fault.Pace {
        let block = try value.block("'slow'", keys: Self.linkKeys + Self.paceKeys)
        var pace = Fault.Pace()
        if let delay = block["delay"] {
            pace.delayMilliseconds = try milliseconds(delay, "delay")
            let most = Self.mostHeldBytes / linkBytesPerSecond
            guard Double(pace.delayMilliseconds) / 1_000 <= most else {
                throw delay.error(
                    "a link cannot hold so much: it breaks when 64 MiB wait",
                    "at this rate of the load, give at most \(Int(most * 1_000))ms")
            }
        }
        if let bandwidth = block["bandwidth"] { pace.bytesPerSecond = try bytes(bandwidth) }
        guard pace != Fault.Pace() else {
            throw value.error("'slow' does not say how slow", "add 'delay: 50ms' or 'bandwidth: 500KB'")
        }
        return pace
    }

    /// About how much one node sends to another: the payments of all shards that it leads.
    private var linkBytesPerSecond: Double {
        let shape = layout.cluster ?? Scenario.Cluster()
        let led = (shape.shards + shape.nodes - 1) / shape.nodes
        return Double(rate) * Self.bytesOfRecord * Double(led) / Double(shape.shards)
    }

    private func bytes(_ value: YAMLValue) throws(ConfigurationError) -> UInt64 {
        let text = try value.text("bandwidth")
        guard let unit = Self.units.first(where: { text.hasSuffix($0.name) }),
            let count = UInt64(text.dropLast(unit.name.count)), (1...1 << 40).contains(count)
        else {
            throw value.error("bandwidth is '\(text)'", "give bytes per second with a unit, as in 500KB or 2MB")
        }
        return count * unit.bytes
    }

    // MARK: - Disks and clocks

    private func disk(_ value: YAMLValue) throws(ConfigurationError) -> Fault {
        let block = try value.block("'disk'", keys: Self.diskKeys)
        let node = try target(try block.required("node"))
        let faults = Self.diskKeys.dropFirst().filter { block[$0] != nil }
        guard faults.count == 1 else {
            throw value.error(
                "'disk' needs one fault, but has \(faults.count)",
                "give 'stall: 800ms', 'slow: 20ms', 'full: true', 'fail-write: 1' or 'fail-sync: 1'")
        }
        if let delay = block["slow"] { return .disk(node, .slow(milliseconds: try milliseconds(delay, "slow"))) }
        func operation(_ key: String) throws(ConfigurationError) -> Int? {
            try block[key]?.number(key, in: 1...1_000_000)
        }
        if let number = try operation("fail-write") { return .disk(node, .failWrite(number)) }
        if let number = try operation("fail-sync") { return .disk(node, .failSync(number)) }
        guard let full = block["full"] else { return .disk(node, .stall) }
        guard try full.flag("full") else { throw full.error("a disk that is not full is no fault", "write true") }
        return .disk(node, .full)
    }

    private func clock(_ value: YAMLValue) throws(ConfigurationError) -> Fault {
        let block = try value.block("'clock'", keys: ["node", "ahead", "behind"])
        let node = try target(try block.required("node"))
        guard let skew = block["ahead"] ?? block["behind"], block["ahead"] == nil || block["behind"] == nil else {
            throw value.error("'clock' has no skew, or two", "give 'ahead: 3s' or 'behind: 3s'")
        }
        let milliseconds = Int64((try skew.seconds("the skew") * 1_000).rounded())
        return .clock(node, milliseconds: block["ahead"] == nil ? -milliseconds : milliseconds)
    }

    /// Reads a delay of at most an hour.
    private func milliseconds(_ value: YAMLValue, _ what: String) throws(ConfigurationError) -> UInt32 {
        let seconds = try value.seconds(what)
        guard seconds <= 3_600 else { throw value.error("\(what) is longer than an hour", "give less, as in 50ms") }
        return UInt32((seconds * 1_000).rounded())
    }
}

// MARK: - Writing

extension FaultFormat {
    /// The keys of a step that say what happens, and for how long.
    static func fields(of fault: Fault, seconds: Double) -> [Node.Field] {
        let name = fault.kind.key
        let end = Node.Field("for", seconds.timeText)
        switch fault {
        case .kill(let target), .pause(let target), .powerOff(let target), .wipe(let target):
            return [.init(name, node(target)), end]
        case .restart(let target, let program?):
            return [.init(name, Node(line: [.init("node", node(target)), .init("program", program)]))]
        case .restart(let target, nil), .decommission(let target): return [.init(name, node(target))]
        case .addNode(let cities, let rebalance):
            let list = cities.count == 1 ? Node(cities[0]) : Node(cities.map { Node($0) }, .implicit, .flow)
            return [.init(name, rebalance ? list : Node(line: [.init("city", list), .init("rebalance", false)]))]
        case .rebalance, .upgrade: return [.init(name, "all")]
        case .recover(let fromBackup): return [.init(name, fromBackup ? "backup" : "replicas")]
        case .partition(let links), .reset(let links):
            let fields = fields(of: links)
            return [.init(name, fields[0].key == "node" ? fields[0].value! : Node(line: fields)), end]
        case .slow(let links, let pace):
            let delay = pace.delayMilliseconds > 0 ? time(pace.delayMilliseconds) : nil
            let more = [Node.Field("delay", delay), .init("bandwidth", pace.bytesPerSecond.map(size))]
            return [.init(name, Node(line: fields(of: links) + more)), end]
        case .disk(let target, let disk):
            let what: Node.Field =
                switch disk {
                case .stall: .init("stall", seconds.timeText)
                case .slow(let milliseconds): .init("slow", time(milliseconds))
                case .full: .init("full", true)
                case .failWrite(let number): .init("fail-write", number)
                case .failSync(let number): .init("fail-sync", number)
                }
            return [.init(name, Node(line: [.init("node", node(target)), what]))] + (disk == .stall ? [] : [end])
        case .clock(let target, let milliseconds):
            let skew = Node.Field(milliseconds < 0 ? "behind" : "ahead", time(milliseconds.magnitude))
            return [.init(name, Node(line: [.init("node", node(target)), skew])), end]
        case .bank(let bank): return [.init(name, bank.map { "bank:\($0)" } ?? "banks"), end]
        case .centralBank: return [.init(name, "central-bank"), end]
        case .gateway(let number), .pauseGateway(let number): return [.init(name, "gateway:\(number)"), end]
        case .insideGateways(let fault):
            let count = fault.count?.description ?? "all"
            if case .refuseRequest(let status) = fault.effect {
                return [.init(name, Node(line: [.init("count", count), .init("status", status)])), end]
            }
            guard fault.delay > 0 else { return [.init(name, count), end] }
            return [.init(name, Node(line: [.init("count", count), .init("delay", fault.delay.timeText)])), end]
        case .day: return [.init(name, "next"), end]
        case .command(let target, let command):
            func script(_ text: String) -> Node { Node(text, .implicit, text.contains("\n") ? .literal : .any) }
            let fields: [Node.Field] = [
                .init("node", node(target)), .init("run", script(command.run)), .init("undo", script(command.undo)),
                .init("timeout", command.timeout.timeText),
            ]
            return [end, .init(name, Node(fields, style: .block))]
        }
    }

    private static func fields(of links: Fault.Links) -> [Node.Field] {
        switch links {
        case .around(let target): [.init("node", node(target))]
        case .between(let from, let to, let isOneWay):
            [.init("from", node(from)), .init("to", node(to)), .init("one-way", isOneWay ? true : nil)]
        case .ring: [.init("node", "ring")]
        case .clients(let target): [.init("clients", node(target))]
        }
    }

    private static func node(_ target: Target) -> Node {
        guard case .list(let nodes) = target else { return Node(target.description) }
        return Node(nodes.map { Node($0.description) }, .implicit, .flow)
    }

    private static func time(_ milliseconds: some BinaryInteger) -> String { (Double(milliseconds) / 1_000).timeText }

    private static func size(_ bytes: UInt64) -> String {
        let unit = units.first { bytes % $0.bytes == 0 }!
        return "\(bytes / unit.bytes)\(unit.name)"
    }
}
