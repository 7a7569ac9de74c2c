import SuanpanTestKit
import Testing

/// Runs the examples of the commands that start clusters of their own. They take as long as all other examples, and a
/// separate file lets them run beside `ExampleTests`.
@Suite(.needsCluster)
struct ExperimentExampleTests {
    static let commands = ["demo", "chaos", "bench", "plan"]

    @Test func examplesOfExperiments() throws {
        let shell = try ExampleShell()
        defer { shell.end() }
        // Several examples begin with the same chaos run, whose results they read. It runs once.
        var done: Set<String> = []
        for command in try CommandHelp.root().children where Self.commands.contains(command.path[0]) {
            for example in command.all.flatMap(\.examples) where done.insert(example).inserted {
                try shell.run(example)
            }
        }
    }
}
