import SuanpanEmbedded
import SuanpanFaults

extension Scenario {
    /// The chaos scenarios that are compiled into the program.
    package static var builtIn: [Scenario] { builtIn(in: nil) }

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
