import ClearingModel
import Text

extension Scenario {
    /// The file that `ScenarioFile.read` reads as the same scenario. Its times have whole milliseconds.
    package var yaml: String {
        let words = about.split(whereSeparator: \.isWhitespace).map(String.init)
        var lines = words.wrapped(indent: "", columns: 119).map { "# \($0)" }
        lines += ["version: 1", "name: \(name)"]
        if let cluster {
            let sites = cluster.sites.map { "sites: \($0), " } ?? ""
            let copies = "shards: \(cluster.shards), replicas: \(cluster.replicas)"
            lines.append("cluster: {nodes: \(cluster.nodes), \(sites)\(copies)}")
        }
        lines.append("load: {rate: \(load.rate), mix: \(load.mix), steady: \(load.steady.timeText)}")
        lines.append(steps.isEmpty ? "faults: []" : "faults:")
        var next = 1
        for step in steps {
            // A run may have left out some steps. The others keep their numbers.
            while next < step.number {
                lines.append("  - \(StepReader.leftOut)")
                next += 1
            }
            lines.append("  - \(step.yaml)")
            next += 1
        }
        let limits = Fault.Kind.allCases.compactMap { kind in
            self.limits[kind].map { "\(kind.rawValue): \($0.yaml)" }
        }
        if !limits.isEmpty { lines.append("expect: \(block(limits))") }
        if mayStop { lines.append("mayStop: true") }
        return lines.joined(separator: "\n") + "\n"
    }
}

extension Double {
    /// Seconds as `800ms`, `5s` or `12.5s`.
    package var timeText: String { self < 1 ? "\(Int((self * 1_000).rounded()))ms" : "\(rounded(places: 3).json)s" }
}

/// `{a: 1, b: 2}`, without the texts that are empty.
private func block(_ fields: [String]) -> String { "{\(fields.filter { !$0.isEmpty }.joined(separator: ", "))}" }

extension Scenario.Limit {
    fileprivate var yaml: String {
        block([outage.map { "outage: \($0.timeText)" } ?? "", recovery.map { "recovery: \($0.timeText)" } ?? ""])
    }
}

extension Scenario.Step {
    fileprivate var yaml: String {
        let begin =
            switch begins {
            case .at(let seconds): "at: \(seconds.timeText)"
            case .after(let earlier): "after: \(earlier)"
            }
        let pause = wait > 0 ? "wait: \(wait.timeText)" : ""
        let end = fault.hasOwnLength ? "" : "for: \(seconds.timeText)"
        return block([begin, pause, "\(fault.kind.rawValue): \(fault.yaml(seconds: seconds))", end])
    }
}

extension Fault {
    /// Whether the fault ends without `for`.
    fileprivate var hasOwnLength: Bool {
        switch self {
        case .restart, .disk(_, .stall): true
        default: false
        }
    }

    fileprivate func yaml(seconds: Double) -> String {
        switch self {
        case .kill(let target), .pause(let target), .powerOff(let target), .restart(let target), .wipe(let target):
            target.yaml
        case .partition(let links), .reset(let links): links.yaml
        case .slow(let links, let pace): block(links.fields + pace.fields)
        case .disk(let target, let fault): block(["node: \(target.yaml)", fault.field(seconds: seconds)])
        case .clock(let target, let milliseconds):
            block([
                "node: \(target.yaml)",
                "jump: \(milliseconds < 0 ? "-" : "+")\((Double(milliseconds.magnitude) / 1_000).timeText)",
            ])
        }
    }
}

extension Fault.Links {
    fileprivate var yaml: String {
        switch self {
        case .around(let target): target.yaml
        case .ring: "ring"
        case .between, .clients: block(fields)
        }
    }

    /// For a block that has more keys.
    fileprivate var fields: [String] {
        switch self {
        case .around(let target): ["node: \(target.yaml)"]
        case .between(let from, let to, let isOneWay):
            ["from: \(from.yaml)", "to: \(to.yaml)", isOneWay ? "oneWay: true" : ""]
        case .ring: ["node: ring"]
        case .clients(let target): ["clients: \(target.yaml)"]
        }
    }
}

extension Fault.Pace {
    fileprivate var fields: [String] {
        let delay = delayMilliseconds > 0 ? "delay: \((Double(delayMilliseconds) / 1_000).timeText)" : ""
        guard let rate = bytesPerSecond else { return [delay] }
        let units: [(String, UInt64)] = [("MB", 1_000_000), ("KB", 1_000)]
        let (unit, size) = units.first { rate % $0.1 == 0 } ?? ("B", 1)
        return [delay, "rate: \(rate / size)\(unit)"]
    }
}

extension Fault.DiskFault {
    fileprivate func field(seconds: Double) -> String {
        switch self {
        case .stall: "stall: \(seconds.timeText)"
        case .slow(let milliseconds): "slow: \((Double(milliseconds) / 1_000).timeText)"
        case .full: "full: true"
        case .failWrite(let number): "failWrite: \(number)"
        case .failSync(let number): "failSync: \(number)"
        }
    }
}

extension Target {
    /// Several nodes as a list. Other texts have quotes if YAML needs them.
    fileprivate var yaml: String {
        if case .list(let nodes) = self { return "[\(nodes.map(\.description).joined(separator: ", "))]" }
        let isPlain = description.wholeMatch(of: #/[A-Za-z0-9-]+(:[A-Za-z0-9-]+)?/#) != nil
        return isPlain ? description : description.json
    }
}
