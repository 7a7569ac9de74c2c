import ClearingModel
import Configuration
import Text

/// Reads scenarios, which are YAML. docs/operating/chaos.md describes the format by example.
package enum ScenarioFile {
    private static let example = """
        version: 1
        name: leader-killed
        faults:
          - {at: 5s, kill: leader:busiest, for: 2s}
          - {after: 1, partition: 3, for: 5s}
        """

    /// Reads a scenario from its text. Error messages use `file` as its name.
    package static func read(_ text: String, file: String) throws(ConfigurationError) -> Scenario {
        let top = try YAMLValue.top(
            text, file: file, "the scenario", required: ["name"],
            optional: ["cluster", "load", "faults", "random", "expect", "mayStop"], example: example)
        var scenario = Scenario(name: try name(try top.required("name")), about: about(text))
        if let value = top["cluster"] { scenario.cluster = try cluster(value) }
        if let value = top["load"] { scenario.load = try load(value) }
        if let value = top["expect"] { scenario.limits = try limits(value) }
        if let value = top["mayStop"] { scenario.mayStop = try value.flag("mayStop") }
        if let faults = top["faults"] {
            if let random = top["random"] {
                throw random.error("'random' cannot go with 'faults'", "keep one of the two")
            }
            scenario.steps = try StepReader.read(faults, of: scenario)
        } else if let random = top["random"] {
            var draw = try draw(random, text: text, cluster: scenario.cluster)
            scenario.steps = draw.steps(from: scenario.load.steady)
        } else {
            throw top.whole.error("the scenario has no 'faults'", "add them, for example:\n\(example)")
        }
        return scenario
    }

    /// The comment before the first key.
    private static func about(_ text: String) -> String {
        let comment = text.split(whereSeparator: \.isNewline).prefix { $0.hasPrefix("#") }
        return comment.flatMap { $0.dropFirst().split(whereSeparator: \.isWhitespace) }.joined(separator: " ")
    }

    /// Runs and reports are named after the scenario, so its name must be fit for a file name.
    private static func name(_ value: YAMLValue) throws(ConfigurationError) -> String {
        let name = try value.text("name")
        guard name.wholeMatch(of: #/[A-Za-z0-9][A-Za-z0-9-]*/#) != nil else {
            throw value.error("name is '\(name)'", "use letters, digits and hyphens, as in leader-killed")
        }
        return name
    }

    private static func cluster(_ value: YAMLValue) throws(ConfigurationError) -> Scenario.Cluster {
        let block = try value.block("'cluster'", keys: ["nodes", "sites", "shards", "replicas"])
        var cluster = Scenario.Cluster()
        if let sites = block["sites"] {
            let text = try sites.text("sites")
            guard let grid = SiteGrid(text) else { throw sites.error("sites is '\(text)'", SiteGrid.form) }
            cluster.sites = text
            cluster.nodes = grid.count
        }
        if let nodes = block["nodes"] { cluster.nodes = try nodes.number("nodes", in: 1...Limits.maximumNodes) }
        if let shards = block["shards"] { cluster.shards = try shards.number("shards", in: 1...Limits.maximumShards) }
        if let replicas = block["replicas"] {
            cluster.replicas = try replicas.number("replicas", in: 1...Limits.maximumReplicas)
        }
        guard cluster.nodes >= cluster.grid.count else {
            throw value.error(
                "\(cluster.nodes) nodes cannot fill \(cluster.grid.count) data centres",
                "add nodes, or choose fewer sites")
        }
        guard cluster.replicas % 2 == 1, cluster.replicas <= cluster.nodes else {
            throw value.error(
                "\(cluster.replicas) replicas on \(cluster.nodes) nodes",
                "choose an odd number of replicas, and at least as many nodes")
        }
        return cluster
    }

    private static func load(_ value: YAMLValue) throws(ConfigurationError) -> Scenario.Load {
        let block = try value.block("'load'", keys: ["rate", "mix", "steady"])
        var load = Scenario.Load()
        if let rate = block["rate"] { load.rate = try rate.number("rate", in: 1...100_000_000) }
        if let mix = block["mix"] {
            load.mix = try mix.text("mix")
            guard ["transfers", "clearing"].contains(load.mix) else {
                throw mix.error("mix is '\(load.mix)'", "write transfers or clearing")
            }
        }
        if let steady = block["steady"] { load.steady = try steady.seconds("steady") }
        return load
    }

    private static func limits(_ value: YAMLValue) throws(ConfigurationError) -> [Fault.Kind: Scenario.Limit] {
        let block = try value.block("'expect'", keys: Fault.Kind.allCases.map(\.rawValue))
        var limits: [Fault.Kind: Scenario.Limit] = [:]
        for kind in Fault.Kind.allCases {
            guard let value = block[kind.rawValue] else { continue }
            let fields = try value.block("'\(kind.rawValue)'", keys: ["outage", "recovery"])
            limits[kind] = Scenario.Limit(
                outage: try fields["outage"]?.seconds("outage"), recovery: try fields["recovery"]?.seconds("recovery"))
        }
        return limits
    }

    /// `random: {kinds: [kill, partition], every: 5s, atOnce: 2, profile: minority, for: 30s, seed: 7}`. Each key may
    /// be left out. Without a seed, the same text always gives the same faults.
    private static func draw(
        _ value: YAMLValue, text: String, cluster: Scenario.Cluster?
    ) throws(ConfigurationError) -> FaultDraw {
        let block = try value.block("'random'", keys: ["kinds", "every", "atOnce", "profile", "for", "seed"])
        guard let cluster else {
            throw value.error(
                "'random' chooses among nodes and cities, but the file has no 'cluster'",
                "add for example 'cluster: {nodes: 3, shards: 6}'")
        }
        var profile = Scenario.Profile.minority
        if let name = block["profile"] {
            let text = try name.text("profile")
            guard let wanted = Scenario.Profile(rawValue: text) else {
                let known = Scenario.Profile.allCases.map(\.rawValue)
                throw name.error("profile is '\(text)'", "known profiles: \(known.joined(separator: ", "))")
            }
            profile = wanted
        }
        // FNV-1a, of 64 bits.
        var seed: UInt64 = text.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        if let value = block["seed"] { seed = try value.number("seed", in: 0...UInt64.max) }
        var draw = FaultDraw(seed: seed, profile: profile, cluster: cluster)
        if let value = block["kinds"] {
            draw.kinds = []
            for item in try value.list("kinds") { draw.kinds.append(try Fault.Kind(item)) }
            guard !draw.kinds.isEmpty else { throw value.error("'kinds' is empty", "name some, or leave 'kinds' out") }
            guard !draw.kinds.contains(.wipe) || draw.mayWipe else {
                throw value.error(
                    "payments would be lost if several disks were wiped at one time",
                    "leave 'wipe' out, or choose the profile minority and 3 replicas")
            }
        }
        if let value = block["every"] { draw.every = try value.seconds("every") }
        if let value = block["atOnce"] { draw.atOnce = try value.number("atOnce", in: 1...4) }
        if let value = block["for"] { draw.length = try value.seconds("for") }
        return draw
    }
}

extension YAMLValue {
    /// Reads a time such as `800ms`, `5s` or `2m`. The result has whole milliseconds.
    func seconds(_ what: String) throws(ConfigurationError) -> Double {
        let text = try text(what)
        let seconds = Double(seconds: text)?.rounded(places: 3) ?? 0
        guard seconds > 0 else {
            throw error("\(what) is '\(text)'", "give a time above zero with its unit, as in 800ms, 5s or 2m")
        }
        return seconds
    }
}

extension Fault.Kind {
    /// Reads the name of a fault.
    ///
    /// - Parameter others: names that the user may have meant, too.
    init(_ value: YAMLValue, or others: [String] = []) throws(ConfigurationError) {
        let name = try value.text("a fault")
        guard let kind = Self(rawValue: name) else {
            let known = Self.allCases.map(\.rawValue)
            let near = Spelling(name).closest(of: known + others, name: { $0 })
            throw value.error(
                "there is no fault '\(name)'",
                near.map { "did you mean '\($0)'?" } ?? "known faults: \(known.joined(separator: ", "))")
        }
        self = kind
    }
}
