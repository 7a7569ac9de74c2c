import ArgumentParser
import Chaos
import ClearingModel
import ClientConnection
import CommandSupport
import Faults
import LocalCluster
import Workload

/// `suanpan chaos …`: breaks a cluster under load, and judges whether it has kept its promises.
struct ChaosCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "chaos", abstract: "Break a cluster under load, and check every payment.",
        discussion: """
            For example, this kills the busiest node three times, and writes a report:
              suanpan chaos run cluster/scenarios/leader-killed-under-load.yaml

            docs/operating/chaos.md explains faults, scenarios and reports.
            """,
        subcommands: [ChaosRunCommand.self, ChaosPreview.self, ChaosCheck.self, ChaosDoctor.self])
}

/// The flags for faults that are drawn from a number.
struct DrawOptions: ParsableArguments {
    @Option(help: "A number that chooses the faults. The same number gives the same plan. Default: a new one.")
    var seed: UInt64?
    @Option(
        help: """
            What the seed may break: minority (one node at a time), site (one city), disk (one disk), or all (any \
            nodes: shards may stop until the faults are over, but never be wrong). Default: minority.
            """,
        completion: .list(Scenario.Profile.allCases.map(\.rawValue)))
    var profile: String?
    @Option(help: "About how long the load runs. Default: 60s.") var duration: String?
    @Option(help: "Payments a second. Default: 20000, or what the scenario says.") var rate: Int?

    /// Whether there is a flag that a file makes useless.
    var isForDrawing: Bool { seed != nil || profile != nil || duration != nil }

    /// The chosen seed, or a new one.
    var firstSeed: UInt64 { seed ?? Clocks.wall().milliseconds % 1_000_000 }

    func checkRate() throws(FlagError) {
        guard let rate, !(1...1_000_000).contains(rate) else { return }
        throw FlagError("--rate \(rate): give 1 to 1000000")
    }

    /// Draws a scenario with a cluster of its own.
    func scenario(seed: UInt64) throws(FlagError) -> Scenario {
        try checkRate()
        let name = profile ?? Scenario.Profile.minority.rawValue
        guard let profile = Scenario.Profile(rawValue: name) else {
            let names = Scenario.Profile.allCases.map(\.rawValue).joined(separator: ", ")
            throw FlagError("--profile '\(name)': choose one of \(names)")
        }
        guard let seconds = LoadPlan.seconds(duration ?? "60s"), (10...3_600).contains(seconds) else {
            throw FlagError("--duration '\(duration ?? "")': give 10s to 1h")
        }
        return Scenario.drawn(
            seed: seed, profile: profile, seconds: seconds, rate: rate ?? Scenario.Load().rate,
            cluster: Scenario.Cluster())
    }
}

struct ChaosPreview: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "preview", abstract: "Print the scenario that a seed chooses, so that you can change it.",
        discussion: """
            For example:
              suanpan chaos preview --seed 7 > my.yaml
              suanpan chaos run my.yaml
            """)
    @OptionGroup var draw: DrawOptions

    func run() throws { Terminal.out(try draw.scenario(seed: draw.firstSeed).yaml) }
}

struct ChaosCheck: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Judge an earlier run again.",
        discussion: """
            This reads what the run has measured, and needs no cluster.

            Exit codes: 0 valid, 1 failed, 2 unknown, 3 void.
            """)
    @Argument(help: "The directory of the run, which 'suanpan chaos run' has made.", completion: .directory)
    var directory: String
    @OptionGroup var output: EvaluationOutput

    func run() throws {
        try output.check()
        let folder = RunFolder(path: directory)
        let record = try folder.read()
        let evaluation = Evaluation(record)
        try output.write(record, evaluation, folder)
        if evaluation.exitCode != ExitStatus.ok { throw ExitCode(evaluation.exitCode) }
    }
}
