import SuanpanEmbedded

extension Scenario {
    /// The chaos scenarios that are compiled into the program.
    package static var builtIn: [Scenario] { builtIn(in: nil) }

    /// The built-in scenarios to begin with, the simplest first.
    package static var introductory: [Scenario] {
        let all = builtIn
        return [
            "leader-killed-under-load", "all-nodes-killed", "city-power-loss-at-peak", "city-partitioned",
            "network-faults", "disk-faults", "disk-wiped", "clock-ahead", "bank-outage", "overload", "busiest-night",
            "growth-at-peak", "integration",
        ].compactMap { name in all.first { $0.name == name } }
    }

    /// The first sentence of `about`. In a built-in scenario, it says what happens.
    package var summary: String { about.firstRange(of: ". ").map { String(about[...$0.lowerBound]) } ?? about }

    /// The files of `cluster/scenarios`, or of a folder in it, in the order of their names. Scenarios in a folder are
    /// measurements, so they contain only what their files name.
    package static func builtIn(in folder: String?) -> [Scenario] {
        Embedded.folder(folder.map { "scenarios/\($0)" } ?? "scenarios").filter { !$0.name.contains("/") }.map { file in
            do {
                return try ScenarioFile.read(
                    file.text, file: file.name, defaults: folder == nil ? .mainPath : Scenario(name: ""))
            } catch {
                preconditionFailure("a built-in scenario is wrong: \(error)")
            }
        }
    }
}
