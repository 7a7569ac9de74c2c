import Foundation
import SuanpanTestKit
import Testing

/// Runs every example of the help, the README and the tutorial as it is printed.
///
/// To save time, the examples of many commands share one default cluster. The tests run one at a time, because the
/// console has a fixed port.
@Suite(.serialized, .needsCluster)
struct ExampleTests {
    /// The commands that change the nodes. Their examples have a cluster of their own.
    private static let groups = ["cluster", "fault", "admin"]

    private let root: CommandHelp
    private let shell: ExampleShell

    init() throws {
        root = try CommandHelp.root()
        shell = try ExampleShell()
    }

    @Test func examplesOfPaymentsAndSettlement() throws {
        defer { shell.end() }
        // The example of the top command starts the cluster. Its output ends with a command that sends a payment.
        let up = try #require(try root.examples.map(shell.run).first)
        let payment = try #require(up.out.split(separator: "\n").last)
        #expect(try shell.run(String(payment)).out.contains("accepted"), "\(payment)")
        for command in root.children where !(ExperimentExampleTests.commands + Self.groups).contains(command.path[0]) {
            for example in command.all.flatMap(\.examples) { try shell.run(example) }
        }
    }

    @Test func examplesOfTheClusterCommands() throws {
        defer { shell.end() }
        let commands = root.all.filter { Self.groups.contains($0.path.first ?? "") }
        let (first, last) = ([["cluster", "up"]], [["cluster", "down"], ["cluster", "purge"]])
        let others = commands.filter { !(first + last).contains($0.path) }
        for command in commands.filter({ first.contains($0.path) }) + others {
            for example in command.examples { try shell.run(example) }
            try shell.run("suanpan cluster status --wait 60s")
        }
        for example in commands.filter({ last.contains($0.path) }).flatMap(\.examples) { try shell.run(example) }
        #expect(shell.cluster.processes.isEmpty)
    }

    /// The tutorial finds the cluster that the README has left behind.
    @Test func commandsOfThePagesForNewcomers() throws {
        defer { shell.end() }
        for page in ["README.md", "docs/getting-started.md"] {
            let text = try String(contentsOfFile: "\(CommandHelp.repository)/\(page)", encoding: .utf8)
            let blocks =
                text.matches(of: /(?s)```sh\n(.*?)```/).map { String($0.1) }
                + text.matches(of: /\n\$ (suanpan plan .*\n)/).map { String($0.1) }
            let commands = blocks.shellCommands.filter { $0.hasPrefix("suanpan ") }
            #expect(!commands.isEmpty)
            for command in commands { try shell.run(command) }
        }
    }

    /// All commands run in one shell, which stops at the first failure.
    @Test func thePageOnBackupAndDisastersCanBeFollowed() throws {
        defer { shell.end() }
        let text = try String(contentsOfFile: "\(CommandHelp.repository)/docs/operating/disasters.md", encoding: .utf8)
        let commands = text.matches(of: /(?s)```sh\n(.*?)```/).map { String($0.1) }.joined()
        let setUp = #"set -ex; trap 'kill $(jobs -p) || :' EXIT; ln -s "$SUANPAN_DIR" .suanpan"#
        let out = try shell.run("bash " + shell.cluster.file("page.sh", setUp + "\n" + commands)).out
        #expect(out.contains("1 lost payment, in 3 files") && out.contains(",CNY,3.00,"), "\(out)")
        for log in (1...3).map(shell.cluster.log) { #expect(!log.contains(".swift:"), "\(log.suffix(4_000))") }
    }
}
