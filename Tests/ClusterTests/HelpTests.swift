import Foundation
import SuanpanTestKit
import Testing

/// The rules that the help of every command follows. `ExampleTests` runs its examples.
@Suite(.needsCluster)
struct HelpTests {
    private let root: CommandHelp

    init() throws { root = try CommandHelp.root() }

    @Test func fewCommandsAreAtTheTop() throws {
        #expect(root.children.count <= 23 && root.children.first?.path == ["demo"])
        let help = try Outcome(of: [LocalCluster.binary(), "--help"]).out
        let groups = help.matches(of: /\n([A-Z]+) SUBCOMMANDS:/).map(\.1)
        #expect(groups == ["PAYMENT", "SETTLEMENT", "OVERSIGHT", "OPERATION", "TESTING"])
        for command in root.children {
            #expect(command.children.count(where: \.shouldDisplay) <= 13, "\(command.name)")
        }
    }

    @Test func theHelpBeginsWithTheUsesOfTheReadme() throws {
        let readme = try String(contentsOfFile: "\(CommandHelp.repository)/README.md", encoding: .utf8)
        let uses = root.parts.text.split(separator: "\n").prefix(4).map { $0.prefix { $0 != ":" } }
        #expect(uses == readme.matches(of: /\n## (.+)/).prefix(4).map(\.1))
    }

    @Test(arguments: [
        "Sources", "cluster", "scripts", "docs", "README.md", "Tests/Harness", "Tests/Judges", "Tests/System",
    ])
    func everyAdviceNamesACommandThatExists(folder: String) throws {
        let path = "\(CommandHelp.repository)/\(folder)"
        let files = [path] + (FileManager.default.subpaths(atPath: path) ?? []).map { "\(path)/\($0)" }
        let reader = try AdviceReader(root)
        // These quoted texts only look like commands.
        let labels = ["agreement ended", "fault injection"]
        var count = 0
        for file in files {
            guard let text = try? String(contentsOfFile: file, encoding: .utf8) else { continue }
            let commands = reader.commands(in: text)
            #expect(commands.filter { !reader.exists($0) && !labels.contains($0) } == [], "\(file)")
            count += commands.count
        }
        #expect(count > 3, "the reader finds hardly any commands")
    }

    @Test(arguments: [
        ("type 'suanpan fault kill \\(node) --for 2s', or --other", true), ("`payment 17-1-20261123-4 --json`", true),
        ("ExecStart=suanpan backup /files --admin :7391", true), ("suanpan cluster run -- pytest --other", true),
        ("see 'suanpan cluster \"\n    + \"kill 3'", false), ("run 'cluster \\\n    recover'", false),
        ("remedy: suanpan load --rate {{ rate }} --duration 3s", false), ("'suanpan upgrade'", false),
        ("\"$suanpan\" cluster generate alerts", false), ("`window calendar release`", false),
    ])
    func adviceIsFoundInEveryForm(text: String, exists: Bool) throws {
        let reader = try AdviceReader(root)
        #expect(reader.commands(in: text).map(reader.exists) == [exists])
    }

    @Test func everyHelpEndsWithAnExampleOfItsCommand() {
        for command in root.all {
            // A default subcommand needs no name.
            let parent = root.all.first { $0.path == command.path.dropLast() }
            let name = parent?.defaultSubcommand == command.path.last ? parent?.name ?? "" : command.name
            #expect(command.examples.contains { $0.contains(name) }, "\(command.name) has no example")
            // The argument parser would wrap a longer line, and then nobody could copy it.
            let misfits = command.parts.examples.filter { !$0.hasPrefix("  ") || $0.count > 79 }
            #expect(misfits.isEmpty, "\(command.name)")
        }
    }

    @Test func everyCommandWithAResultHasJSON() {
        let without = root.all.filter { $0.children.isEmpty && !$0.ownArguments.contains { $0.name == "--json" } }
        // These serve until they are stopped, or their output is a screen, a document, or another program's.
        let exempt: Set = [
            "node", "gateway run", "gateway card-link run", "backup run", "console", "simulate issuer", "demo",
            "cluster run",
        ]
        #expect(Set(without.map { $0.path.joined(separator: " ") }).subtracting(exempt) == [])
    }

    @Test func everyDurationTakesAUnit() throws {
        let duration = /(?i)how long|duration|\bseconds\b|^\S*timeout|\b\d+(ms|s|m|h)\b/
        // These have a duration inside a value with several parts.
        let composite = ["--rate", "--resume", "--outage", "--slo"]
        var count = 0
        for command in root.all {
            for option in command.ownArguments where option.kind == .option && !composite.contains(option.name) {
                let help = "\(option.name) \(option.abstract ?? "") \(option.defaultValue ?? "")"
                guard help.contains(duration) else { continue }
                // Either ending stops the command before it does anything.
                let hasWorkspace = command.ownArguments.contains { $0.name == "--dir" }
                let ending = hasWorkspace ? "--dir /dev/null/cluster" : "--no-such-option"
                let example = command.examples.last { $0.hasPrefix(command.name) } ?? command.name
                let words = example.replacing(/\s[>|].*/, with: "").trimmingPrefix("suanpan")
                let script = "\"$0\" \(words) \(option.name) 5s \(ending)"
                let error = try Outcome(of: ["bash", "-c", script, LocalCluster.binary()]).error
                let isOutOfRange = error.contains(/give \d+(ms|s|m|h|d) to|shorter than/)
                #expect(!error.contains("'5s'") || isOutOfRange, "\(command.name) \(option.name): \(error)")
                count += 1
            }
        }
        #expect(count > 30)
    }

    @Test func theCommandReferenceIsUpToDate() throws {
        let (path, text) = ("\(CommandHelp.repository)/docs/reference/commands.md", CommandReference(root).text)
        if ProcessInfo.processInfo.environment["SUANPAN_WRITE_DOCS"] != nil {
            try text.write(toFile: path, atomically: true, encoding: .utf8)
        }
        let isCurrent = try String(contentsOfFile: path, encoding: .utf8) == text
        #expect(isCurrent, "docs/reference/commands.md differs from the help: run 'make golden'")
    }
}
