import SuanpanConfiguration
import SuanpanFaults
import SuanpanText

extension Fault {
    private static let example = #"{"kill": "3"}"#

    /// Reads one fault from JSON, with the keys of a scenario: `{"kill": "3"}`, `{"partition": {"from": "1", "to":
    /// "2"}}`.
    ///
    /// Somebody who injects a fault by hand heals it by hand too. So the text has no times, and the one behind
    /// `stall` does not count.
    package init(json: String) throws(ConfigurationError) {
        // JSON is valid YAML, so the YAML parser reads it.
        guard let value = try YAMLValue.parse(json, file: "fault") else {
            throw ConfigurationError(
                file: "fault", problem: "no fault is given", remedy: "write one, as in \(Self.example)")
        }
        let kind = try Kind(of: value, besides: [], example: Self.example)
        guard kind != .day else {
            throw value.error("only a scenario has the fault 'day'", "type 'suanpan window calendar open-next' instead")
        }
        guard kind != .command else {
            throw value.error("only a scenario has the fault 'command'", "type the command yourself instead")
        }
        let block = try value.block("the fault", keys: [kind.name])
        // Nobody knows here which nodes exist, and how much traffic the links have.
        let reader = FaultFormat(layout: NodeLayout(cluster: nil), rate: 0)
        self = try reader.fault(kind, try block.required(kind.name))
        // Whoever may use the console must not run any program of the machine.
        if case .restart(_, _?) = self {
            throw value.error("only a scenario can name a program", "type 'suanpan cluster restart --program' instead")
        }
    }
}

extension Fault.Kind {
    /// What to write instead of keys that people try.
    private static let guesses = [
        "gateway": "kill: gateway:NUMBER", "bank": "kill: bank:ID",
        "central-bank": "kill: central-bank", "duration": "for",
    ]

    /// Finds the one key of a block that names a fault.
    ///
    /// - Parameters:
    ///   - others: the keys that may stand beside it.
    ///   - example: a block with a fault. The user sees it if there is none.
    init(of block: YAMLValue, besides others: [String], example: String) throws(ConfigurationError) {
        let keyed = Self.allCases.filter { $0.key == $0.name }
        var kinds: [Self] = []
        for key in block.keys ?? [] {
            let name = try key.text("a fault")
            if others.contains(name) { continue }
            if UInt32(name) != nil {
                throw key.error("'\(name)' has no key", "write several nodes in brackets, as in [3, 4]")
            }
            guard let kind = keyed.first(where: { $0.key == name }) else {
                let known = keyed.map(\.key)
                let near = Self.guesses[name] ?? Spelling(name.lowercased()).closest(of: known + others, name: { $0 })
                throw key.error(
                    "there is no fault '\(name)'",
                    near.map { "did you mean '\($0)'?" } ?? "known faults: \(known.joined(separator: ", "))")
            }
            kinds.append(kind)
            if kinds.count > 1 { throw key.error("'\(name)' is a second fault", "write it in a line of its own") }
        }
        guard let kind = kinds.first else { throw block.error("no fault is given", "write one, as in \(example)") }
        self = kind
    }
}
