import SuanpanFaults
import SuanpanText
import Yams

extension Scenario {
    /// The file that `ScenarioFile.read` reads as the same scenario. Its times have whole milliseconds.
    package var yaml: String {
        let words = about.split(whereSeparator: \.isWhitespace).map(String.init)
        let comment = words.wrapped(indent: "", columns: 119).map { "# \($0)\n" }
        let file = try? Yams.serialize(node: node, width: -1, allowUnicode: true)
        guard let file else { preconditionFailure("texts, lists and blocks are always YAML") }
        return comment.joined() + file
    }

    /// The values of that file by their paths, such as `cluster.latency` or `faults.2.kill`.
    package var keys: [String: String] { Dictionary(node.values(below: [])) { first, _ in first } }

    private var node: Node {
        let shape = cluster.map {
            Node(line: [
                .init("topology", $0.topology?.name), .init("nodes", $0.topology == nil ? $0.nodes : nil),
                .init("cities", $0.cities), .init("shards", $0.shards),
                .init("replicas", $0.replicas), .init("latency", $0.latency.map { "\($0)ms" }),
                .init("cpus", $0.cpus), .init("nodes-per-machine", $0.nodesPerMachine), .init("program", $0.program),
                .init("leaders", $0.leaders),
            ])
        }
        let readers = subscribers.map { Node(line: [.init($0.areReading ? "bureaus" : "unread", $0.count)]) }
        let served = gateways.map { Node(line: [.init("count", $0.count), .init("rate", $0.rate)]) }
        let forProgram = traps.map { Node(line: [.init("for", $0.seconds.timeText), .init("crash", $0.crashes)]) }
        let ofKinds = Fault.Kind.allCases.map { kind in
            let times = limits[kind].map {
                Node(line: [.init("outage", $0.outage?.timeText), .init("recovery", $0.recovery?.timeText)])
            }
            return Node.Field(kind.name, times)
        }
        let expected: [Node.Field] =
            [
                .init("availability", leastAvailability.map { "\($0)%" }), .init("p99", longestP99?.timeText),
                .init("credits", longestCreditDelay?.timeText), .init("collapse", forbidsCollapse ? "never" : nil),
            ] + ofKinds
        // A run may have left out some steps. The others keep their numbers.
        let faults = (0..<(steps.last?.number ?? 0)).map { position in
            steps.first { $0.number == position + 1 }?.node ?? Node(StepReader.leftOut)
        }
        let fields: [Node.Field] = [
            .init("version", 1), .init("name", name), .init("seed", seed), .init("cluster", shape),
            .init("load", load.node),
            .init("banks", bankTable?.name ?? banks?.rawValue), .init("subscribers", readers ?? Node("none")),
            .init("windows", windows.map { "\($0)s" } ?? "never"), .init("gateways", served),
            .init("traps", forProgram), .init("faults", Node(faults)),
            .init("expect", expected.allSatisfy { $0.value == nil } ? nil : Node(line: expected)),
            .init("may-stop", mayStop ? true : nil),
        ]
        return Node(fields, style: .block)
    }
}

extension Scenario.Load {
    fileprivate var node: Node {
        func changed<Value: Equatable>(_ key: KeyPath<Self, Value>) -> Value? {
            self[keyPath: key] == Self()[keyPath: key] ? nil : self[keyPath: key]
        }
        return Node(line: [
            .init("rate", rate?.description ?? "max"), .init("overload", changed(\.isOverload)),
            .init("capacity", capacity), .init("mix", mix.rawValue),
            .init("largest-debtor", largestDebtor.map { "\(($0 * 100).rounded(places: 6).exactText)%" }),
            .init("warm-up", changed(\.warmUp)?.timeText), .init("steady", steady.timeText),
            .init("for", seconds?.timeText), .init("payments", payments),
            .init("credits", changed(\.credits)?.rawValue),
            .init("authorise", changed(\.authorise)?.rawValue), .init("batch", changed(\.batch)),
            .init("connections", connections), .init("in-flight", inFlight), .init("per-connection", perConnection),
            .init("per-shard", perShard), .init("seed", changed(\.seed)), .init("stored", stored), .init("city", city),
            .init("from", clock.map { Node($0.text(at: 0, withSeconds: true), .implicit, .doubleQuoted) }),
            .init("faster", clock?.faster.exactText),
        ])
    }
}

extension Scenario.Step {
    fileprivate var node: Node {
        let begin: [Node.Field] =
            switch begins {
            case .at(let seconds): [.init("at", seconds.timeText)]
            case .after(let earlier): [.init("after", earlier), .init("wait", wait > 0 ? wait.timeText : nil)]
            }
        let style: Node.Mapping.Style = fault.kind == .command ? .block : .flow
        return Node(begin + FaultFormat.fields(of: fault, seconds: seconds), style: style)
    }
}

extension Node {
    /// A key of a block. Without a value, it is left out.
    struct Field {
        let key: String
        let value: Node?

        init(_ key: String, _ value: Node?) {
            self.key = key
            self.value = value
        }

        init(_ key: String, _ value: (some LosslessStringConvertible)?) {
            self.init(key, value.map { Node($0.description) })
        }
    }

    init(_ fields: [Field], style: Mapping.Style) {
        self.init(fields.compactMap { field in field.value.map { (Node(field.key), $0) } }, .implicit, style)
    }

    /// `{a: 1, b: 2}`
    init(line fields: [Field]) { self.init(fields, style: .flow) }

    /// All texts in this node, each with its path. The items of a list count from 1.
    fileprivate func values(below path: [String]) -> [(String, String)] {
        if let mapping { return mapping.flatMap { $0.value.values(below: path + [$0.key.string ?? ""]) } }
        if let sequence { return zip(1..., sequence).flatMap { $1.values(below: path + ["\($0)"]) } }
        return [(path.joined(separator: "."), string ?? "")]
    }
}
