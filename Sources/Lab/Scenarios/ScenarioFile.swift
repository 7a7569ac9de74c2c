import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanText

/// Reads scenarios, which are YAML. docs/reference/scenarios.md describes the format by example.
package enum ScenarioFile {
    private static let example = """
        version: 1
        name: leader-killed
        faults:
          - {at: 5s, kill: leader:busiest, for: 2s}
          - {after: 1, partition: 3, for: 5s}
        """

    private static let csvEndings: [String] = [".csv", ".tsv", ".txt"]

    /// Reads a scenario's file, and those that it names.
    package static func read(at path: String, defaults: Scenario = .mainPath) throws(ConfigurationError) -> Scenario {
        try read(TopologyFile.readText(path), file: path, defaults: defaults, beside: ScenarioFolder(of: path))
    }

    /// Reads a scenario from its text. Error messages use `file` as its name.
    ///
    /// - Parameter defaults: has the load, subscribers and windows for a file that does not name them.
    package static func read(
        _ text: String, file: String, defaults: Scenario = .mainPath, beside folder: ScenarioFolder = ScenarioFolder()
    ) throws(ConfigurationError) -> Scenario {
        let top = try YAMLValue.top(
            text, file: file, "the scenario", required: ["name"],
            optional: [
                "cluster", "load", "banks", "subscribers", "windows", "gateways", "faults", "expect", "may-stop",
                "seed",
                "traps",
            ],
            example: example)
        var scenario = Scenario(name: try name(try top.required("name")), about: about(text))
        if let value = top["cluster"] { scenario.cluster = try cluster(value, folder) }
        scenario.load = defaults.load
        if let value = top["load"] { scenario.load = try load(value, defaults.load, folder) }
        let load = scenario.load
        if load.authorise == .always || load.authorise == .mix && load.mix == .clearing { scenario.banks = .usual }
        if let value = top["banks"], try value.text("banks").contains(".") {
            scenario.bankTable = try folder.read(value, "banks", endings: csvEndings, BankTable.init)
        } else if let value = top["banks"] {
            scenario.banks = try value.choice("banks")
        }
        if let value = top["load"], load.stored != nil, scenario.cluster == nil || scenario.banks != nil {
            throw value.error(
                "'stored' needs a new cluster without banks", "add a 'cluster', and give the load 'mix: transfers'")
        }
        // A cluster that exists has its own windows, and payments that the subscribers of a run cannot account for.
        if scenario.cluster != nil {
            scenario.subscribers = defaults.subscribers
            scenario.windows = defaults.windows
        }
        if let value = top["subscribers"] { scenario.subscribers = try subscribers(value) }
        if let value = top["windows"] {
            let seconds = try value.text("windows") == "never" ? nil : try value.seconds("windows")
            guard seconds == seconds?.rounded() else { throw value.error("a window lasts whole seconds", "write 1s") }
            scenario.windows = seconds.map { Int($0) }
        }
        scenario.seed = try top["seed"]?.number("seed", in: 0...UInt64.max)
        if let value = top["gateways"] { scenario.gateways = try gateways(value) }
        if let block = try top["traps"]?.block("'traps'", keys: ["for", "crash"]) {
            scenario.traps = Scenario.Traps(
                seconds: try block.required("for").seconds("for"), crashes: try block["crash"]?.flag("crash") ?? false)
        }
        if let value = top["may-stop"] { scenario.mayStop = try value.flag("may-stop") }
        if let faults = top["faults"] {
            scenario.steps = try StepReader.read(faults, of: scenario)
        } else if load.length == nil, load.payments == nil, scenario.traps == nil {
            throw top.whole.error(
                "the scenario has no 'faults', and its load has no end",
                "give the load 'for: 20s', or add faults, for example:\n\(example)")
        }
        if let value = top["expect"] { try readExpectations(value, into: &scenario) }
        return scenario
    }

    /// The comment before the first key.
    package static func about(_ text: String) -> String {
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

    private static func cluster(_ value: YAMLValue, _ folder: ScenarioFolder) throws(ConfigurationError)
        -> Scenario.Cluster
    {
        let block = try value.block(
            "'cluster'",
            keys: [
                "nodes", "cities", "shards", "replicas", "latency", "cpus", "nodes-per-machine", "program", "topology",
                "leaders",
            ])
        var cluster = Scenario.Cluster()
        if let file = block["topology"] {
            if let key = ["nodes", "cities", "nodes-per-machine"].first(where: { block[$0] != nil }) {
                throw file.error("the topology file has the nodes", "leave out '\(key)'")
            }
            try folder.read(file, "topology", endings: [".yaml", ".yml"]) {
                try cluster.read(topology: $0.text(), file: $0.path)
            }
        }
        cluster.program = try block["program"]?.code("program")
        cluster.nodesPerMachine = try block["nodes-per-machine"]?.number(
            "nodes-per-machine", in: 1...Limits.maximumNodes)
        if let cities = block["cities"] {
            let text = try cities.text("cities")
            guard let grid = SiteGrid(text) else { throw cities.error("cities is '\(text)'", SiteGrid.form) }
            cluster.cities = grid.description
            cluster.nodes = grid.count
        }
        cluster.nodes = try block["nodes"]?.number("nodes", in: 1...Limits.maximumNodes) ?? cluster.nodes
        cluster.shards = try block["shards"]?.number("shards", in: 1...Limits.maximumShards) ?? cluster.shards
        cluster.replicas = try block["replicas"]?.number("replicas", in: 1...Limits.maximumReplicas) ?? cluster.replicas
        if let latency = block["latency"], case let seconds = try latency.seconds("latency", mayBeZero: true),
            seconds > 0
        {
            let milliseconds = UInt32(exactly: (seconds * 1_000).rounded())
            guard let milliseconds, Limits.cityDistance.contains(milliseconds) else {
                throw latency.error("the latency is too long", "choose at most \(Limits.cityDistance.upperBound)ms")
            }
            cluster.latency = milliseconds
        }
        if let cpus = block["cpus"] {
            let text = try cpus.text("cpus")
            guard let cores = Double(text), cores > 0, cores.isFinite else {
                throw cpus.error("cpus is '\(text)'", "give the cores of each node, as in 0.25")
            }
            cluster.cpus = cores
        }
        if let leaders = block["leaders"] {
            let cities: [String] = Set(cluster.places.map(\.city)).sorted()
            let name: String = try leaders.text("leaders")
            cluster.leaders = cities.first { $0.spells(name) }
            if cluster.leaders == nil { _ = try leaders.choice("leaders", of: cities) }
        }
        guard cluster.nodes >= cluster.grid.count else {
            throw value.error(
                "\(cluster.nodes) nodes cannot fill \(cluster.grid.count) data centres",
                "add nodes, or choose fewer cities")
        }
        guard cluster.replicas % 2 == 1, cluster.replicas <= cluster.nodes else {
            throw value.error(
                "\(cluster.replicas) replicas on \(cluster.nodes) nodes",
                "choose an odd number of replicas, and at least as many nodes")
        }
        if let perMachine = cluster.nodesPerMachine, case let needed = max(cluster.replicas, cluster.grid.count),
            cluster.machineCount < needed || cluster.nodes % perMachine != 0
        {
            throw value.error(
                "\(cluster.nodes) nodes do not fill a machine for each replica and data centre",
                "give 'nodes' a multiple of \(perMachine), at least \(needed * perMachine)")
        }
        return cluster
    }

    private static func load(_ value: YAMLValue, _ defaults: Scenario.Load, _ folder: ScenarioFolder)
        throws(ConfigurationError) -> Scenario.Load
    {
        let keys = [
            "rate", "overload", "capacity", "largest-debtor", "mix", "credits", "authorise", "warm-up", "steady", "for",
            "payments", "batch", "connections", "in-flight", "per-connection", "per-shard", "seed", "stored", "city",
            "day", "faster", "scale", "from",
        ]
        for key in value.keys ?? [] {
            let name = try key.text("a key")
            if name.first?.isNumber == true {
                throw key.error(
                    "a comma has ended the rate before '\(name)'",
                    "write one rate without a comma, as in 1500, or put its steps in quotes, "
                        + "as in rate: \"1000:30s,2000\"")
            }
        }
        let block = try value.block("'load'", keys: keys)
        func count(_ key: String, upTo most: Int = 1_000_000) throws(ConfigurationError) -> Int? {
            try block[key]?.number(key, in: 1...most)
        }
        var load = defaults
        if let rate = block["rate"], case let text = try rate.text("rate") {
            do throws(RateCurve.Mistake) {
                load.rate = text == "max" ? nil : try RateCurve(reading: text)
            } catch {
                throw rate.error("rate is '\(text.shortened(to: 40))': \(error.problem)", error.remedy)
            }
        }
        try readDay(block, folder, into: &load)
        load.city = try block["city"]?.text("city")
        if let share = block["largest-debtor"], case let text = try share.text("largest-debtor") {
            guard text.hasSuffix("%"), let percent = Double(text.dropLast()), (1...100).contains(percent) else {
                throw share.error("largest-debtor is '\(text)'", "give its share of all payments, as in 60%")
            }
            load.largestDebtor = (percent / 100).rounded(places: 8)
        }
        load.isOverload = try block["overload"]?.flag("overload") ?? false
        load.capacity = try count("capacity", upTo: 100_000_000)
        load.mix = try block["mix"]?.choice("mix") ?? load.mix
        load.credits = try block["credits"]?.choice("credits") ?? load.credits
        load.authorise = try block["authorise"]?.choice("authorise") ?? load.authorise
        load.warmUp = try block["warm-up"]?.seconds("warm-up", mayBeZero: true) ?? load.warmUp
        load.steady = try block["steady"]?.seconds("steady") ?? load.steady
        load.seconds = try block["for"]?.seconds("for")
        load.payments = try block["payments"]?.number("payments", in: 1...1_000_000_000_000)
        load.stored = try count("stored", upTo: 10_000_000_000)
        load.batch = try count("batch", upTo: Limits.maximumRecords) ?? load.batch
        load.connections = try count("connections")
        load.inFlight = try count("in-flight")
        load.perConnection = try count("per-connection")
        load.perShard = try count("per-shard")
        load.seed = try block["seed"]?.number("seed", in: 0...UInt64.max) ?? load.seed
        return load
    }

    /// Reads a day's file, or the time of day with which a `rate` begins.
    private static func readDay(
        _ block: YAMLBlock, _ folder: ScenarioFolder, into load: inout Scenario.Load
    ) throws(ConfigurationError) {
        func factor(_ key: String, in range: ClosedRange<Double>, needs others: [String]) throws(ConfigurationError)
            -> Double
        {
            guard let value = block[key] else { return 1 }
            guard others.contains(where: { block[$0] != nil }) else {
                throw value.error("'\(key)' has no day", "add 'day'")
            }
            if let number = Double(try value.text(key)), range.contains(number) { return number }
            throw value.error("'\(key)' is no factor", "give \(range.lowerBound) to \(range.upperBound.exactText)")
        }
        let faster: Double = try factor("faster", in: DayCurve.speeds, needs: ["day", "from"])
        let scale: Double = try factor("scale", in: DayCurve.scales, needs: ["day"])
        if let day = block["day"] {
            guard block["rate"] == nil, block["from"] == nil else {
                throw day.error("the day has the rates and their times", "leave out 'rate' and 'from'")
            }
            try folder.read(day, "day", endings: csvEndings) {
                try load.play(DayCurve($0), faster: faster, scale: scale)
            }
        } else if let from = block["from"] {
            guard let time = DayClock.timeOfDay(try from.text("from")) else {
                throw from.error("'from' is no time of day", "write it as in \"20:30\"")
            }
            load.clock = DayClock(from: time, faster: faster)
        }
    }

    private static func subscribers(_ value: YAMLValue) throws(ConfigurationError) -> Scenario.Subscribers? {
        if (try? value.text("subscribers")) == "none" { return nil }
        let block = try value.block("'subscribers'", keys: ["bureaus", "unread"])
        switch (block["bureaus"], block["unread"]) {
        case (let count?, nil): return .bureaus(try count.number("bureaus", in: 1...100))
        case (nil, let count?): return .unread(try count.number("unread", in: 1...100))
        default: throw value.error("it is not clear who subscribes", "write {bureaus: 10}, {unread: 10} or none")
        }
    }

    private static func gateways(_ value: YAMLValue) throws(ConfigurationError) -> Scenario.Gateways {
        let block = try value.block("'gateways'", keys: ["count", "rate"])
        var gateways = Scenario.Gateways()
        gateways.count = try block["count"]?.number("count", in: Scenario.Gateways.numbers) ?? gateways.count
        gateways.rate = try block["rate"]?.number("rate", in: 1...2_000) ?? gateways.rate
        return gateways
    }

    /// The keys of `expect` whose value is one figure.
    package static let runLimits: [String] = ["availability", "p99", "credits", "outage", "recovery"]

    /// Sets limits of `runLimits`, as `expect` would. They replace those that the scenario has for the same figures.
    package static func expect(_ limits: [String: String], in scenario: inout Scenario) throws(ConfigurationError) {
        // JSON is valid YAML, and keeps each value a text.
        guard let value = try YAMLValue.parse(JSON.text(limits), file: "--expect") else { return }
        try readExpectations(value, into: &scenario)
    }

    private static func readExpectations(_ value: YAMLValue, into scenario: inout Scenario) throws(ConfigurationError) {
        let block = try value.block(
            "'expect'", keys: runLimits + ["collapse"] + Fault.Kind.allCases.map(\.name))
        if let value = block["availability"] {
            let text = try value.text("availability")
            guard text.hasSuffix("%"), let percent = Double(text.dropLast()), (0...100).contains(percent) else {
                throw value.error("availability is '\(text)'", "give a percentage up to 100%, as in 99.9%")
            }
            scenario.leastAvailability = percent
        }
        scenario.longestP99 = try block["p99"]?.seconds("p99") ?? scenario.longestP99
        scenario.longestCreditDelay = try block["credits"]?.seconds("credits") ?? scenario.longestCreditDelay
        if try block["collapse"]?.choice("collapse", of: ["never"]) != nil { scenario.forbidsCollapse = true }
        let figures: [String: WritableKeyPath<Scenario.Limit, Double?>] = ["outage": \.outage, "recovery": \.recovery]
        for (key, figure) in figures {
            guard let value = block[key], case let seconds = try value.seconds(key) else { continue }
            guard !scenario.steps.isEmpty else { throw value.error("'\(key)' needs a fault", "add one to 'faults'") }
            for step in scenario.steps { scenario.limits[step.fault.kind, default: .init()][keyPath: figure] = seconds }
        }
        for kind in Fault.Kind.allCases {
            guard let value = block[kind.name] else { continue }
            let fields = try value.block("'\(kind.name)'", keys: ["outage", "recovery"])
            let usual: Scenario.Limit? = scenario.limits[kind]
            scenario.limits[kind] = Scenario.Limit(
                outage: try fields["outage"]?.seconds("outage") ?? usual?.outage,
                recovery: try fields["recovery"]?.seconds("recovery") ?? usual?.recovery)
        }
    }
}

extension YAMLValue {
    /// Reads one of a few words.
    func choice(_ what: String, of words: [String]) throws(ConfigurationError) -> String {
        let word = try text(what)
        if words.contains(word) { return word }
        throw error("\(what) is '\(word)'", "choose from \(words.joined(separator: ", "))")
    }

    func choice<Word: CaseIterable & RawRepresentable<String>>(_ what: String) throws(ConfigurationError) -> Word {
        Word(rawValue: try choice(what, of: Word.allCases.map(\.rawValue)))!
    }

    /// Reads what is to be executed. Whoever allows that must be able to see all of it.
    func code(_ what: String) throws(ConfigurationError) -> String {
        let text = try text(what)
        guard text.contains(where: { $0.isInvisible && $0 != "\n" && $0 != "\t" }) else { return text }
        throw error("\(what) has a control character", "remove it, or let 'printf' make it")
    }

    /// Reads a time such as `800ms`, `5s` or `2m`. The result has whole milliseconds.
    func seconds(_ what: String, mayBeZero: Bool = false) throws(ConfigurationError) -> Double {
        let text = try text(what)
        guard let seconds = Double(seconds: text)?.rounded(places: 3), seconds > 0 || mayBeZero else {
            let time = mayBeZero ? "a time" : "a time above zero"
            throw error("\(what) is '\(text)'", "give \(time) with its unit, as in 800ms, 5s or 2m")
        }
        return seconds
    }
}
