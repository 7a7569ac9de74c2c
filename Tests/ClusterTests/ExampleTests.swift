import Foundation
import Testing

/// Runs every example of the help, the README and the tutorial as it is printed.
///
/// To save time, the examples of many commands share one default cluster. The tests run one at a time, because the
/// console has a fixed port.
@Suite(.serialized)
struct ExampleTests {
    /// These commands start clusters of their own.
    private static let experiments = ["demo", "chaos", "bench", "plan"]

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
        for command in root.children where !(Self.experiments + ["cluster"]).contains(command.path[0]) {
            for example in command.all.flatMap(\.examples) { try shell.run(example) }
        }
    }

    @Test func examplesOfTheClusterCommands() throws {
        defer { shell.end() }
        let commands = root.all.filter { $0.path.first == "cluster" }
        let (first, last) = ([["cluster", "up"]], [["cluster", "down"], ["cluster", "purge"]])
        let others = commands.filter { !(first + last).contains($0.path) }
        for command in commands.filter({ first.contains($0.path) }) + others {
            for example in command.examples { try shell.run(example) }
            try shell.run("suanpan cluster status --wait 60s")
        }
        for example in commands.filter({ last.contains($0.path) }).flatMap(\.examples) { try shell.run(example) }
        #expect(shell.cluster.processes.isEmpty)
    }

    @Test func examplesOfExperiments() throws {
        defer { shell.end() }
        // Several examples begin with the same chaos run, whose results they read. It runs once.
        var done: Set<String> = []
        for command in root.children where Self.experiments.contains(command.path[0]) {
            for example in command.all.flatMap(\.examples) where done.insert(example).inserted {
                try shell.run(example)
            }
        }
    }

    @Test(arguments: ["README.md", "docs/getting-started.md"])
    func commandsOfAPage(page: String) throws {
        defer { shell.end() }
        let text = try String(contentsOfFile: "\(CommandHelp.repository)/\(page)", encoding: .utf8)
        let blocks = text.matches(of: /(?s)```sh\n(.*?)```/).map { String($0.1) }
        let commands = blocks.shellCommands.filter { $0.hasPrefix("suanpan ") }
        #expect(!commands.isEmpty)
        for command in commands { try shell.run(command) }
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

/// A reader's shell: `suanpan` is in its PATH, and it has a new workspace and the repository's `cluster` and `docs`.
private struct ExampleShell {
    let cluster: LocalCluster
    private let setUp: String

    init() throws {
        cluster = try LocalCluster()
        let (files, home) = (FileManager.default, "\(cluster.root)/home")
        try files.createDirectory(atPath: "\(home)/bin", withIntermediateDirectories: true)
        try files.createSymbolicLink(atPath: "\(home)/bin/suanpan", withDestinationPath: LocalCluster.binary())
        for folder in ["cluster", "docs"] {
            try files.createSymbolicLink(
                atPath: "\(home)/\(folder)", withDestinationPath: "\(CommandHelp.repository)/\(folder)")
        }
        setUp = "set -o pipefail; cd '\(home)'; export PATH='\(home)/bin':$PATH SUANPAN_DIR='\(cluster.directory)'; "
    }

    /// Runs a command, and expects that it succeeds. One that runs until Ctrl-C is interrupted once it works.
    @discardableResult
    func run(_ command: String) throws -> Outcome {
        if command.hasSuffix(" &") {
            // It ends with the cluster.
            _ = try cluster.launch(["bash", "-c", setUp + "exec " + command.dropLast(2)])
            return try run("true")
        }
        let sign = Self.signOfLife(command)
        var command = command
        // The cluster of this machine stands in for one elsewhere.
        if command.hasPrefix("suanpan cluster connect") {
            let seed = try cluster.node(1).listener
            command = command.replacing("10.0.1.1:7401", with: "\(seed.address):\(seed.port)")
                .replacing(" keys ", with: " $SUANPAN_DIR/certificates ")
        }
        let child = try cluster.launch(["bash", "-c", setUp + (sign == nil ? "" : "exec ") + command])
        if let sign {
            try child.awaitWhileRunning("'\(sign)' from '\(command)'") { (child.out + child.error).contains(sign) }
            child.signal(SIGINT)
        }
        let outcome = try child.wait(seconds: 180)
        // A measurement on a busy machine may be inconclusive.
        let isMeasurement = command.contains(/^suanpan (load|bench|plan|chaos|demo)/)
        var codes: [Int32] = sign != nil ? [0, 130] : isMeasurement ? [0, 3] : [0]
        // A short plan on a busy machine may fail its self-check, or miss the SLO.
        if command.hasPrefix("suanpan plan"), outcome.out.hasPrefix("No advice") { codes += [1, 2] }
        #expect(codes.contains(outcome.code), "'\(command)' ended with \(outcome.code)\n\(outcome.out)\(outcome.error)")
        return outcome
    }

    /// What a command that runs until Ctrl-C prints when it works. `nil` = the command ends by itself.
    private static func signOfLife(_ command: String) -> String? {
        let words = command.split(separator: " ").dropFirst()
        if words.starts(with: ["cluster", "up"]), !words.contains("--detach") { return "Send a payment" }
        if words.first == "console" { return "http://" }
        if words.first == "gateway", !words.contains("add"), !words.contains("card-link") { return "listening" }
        if words.starts(with: ["simulate", "issuer"]) { return "listens" }
        if words.first == "backup", !words.contains("verify"), !words.contains("rehearse") { return "is current" }
        if words.first == "node" { return "node_waiting" }
        let isEndless =
            words.starts(with: ["payment", "subscribe"]) || words.contains("--follow") || words.contains("--watch")
            || words.starts(with: ["simulate", "bank"])
        return isEndless && !words.contains("--for") ? "\n" : nil
    }

    func end() {
        _ = try? cluster.run("cluster", "down")
        cluster.end()
    }
}
