import ArgumentParser
import ClearingModel
import CommandSupport
import Experiments
import Faults
import LocalCluster
import SuanpanClient
import Workload

/// `suanpan chaos …`: injects faults under load, and evaluates whether the cluster kept its guarantees.
struct ChaosCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "chaos", abstract: "Inject faults into a cluster under load, and verify every payment.",
        discussion: """
            cluster/scenarios has scenarios. docs/operating/chaos.md explains faults, scenarios and reports.

            Example:
              suanpan chaos run --seed 19 --duration 10s --rate 2000 --out run-19
            """,
        subcommands: [ChaosRunCommand.self, ChaosPreview.self, ChaosCheck.self])
}

/// The flags for random faults.
struct DrawOptions: ParsableArguments {
    @Option(help: "The seed of the random faults. The same seed gives the same scenario. Default: a new one.")
    var seed: UInt64?
    @Option(
        help: """
            The blast radius: minority (one node at a time), site (one city), disk (one disk), or all (any \
            nodes: shards may be unavailable until the faults heal, but must stay correct). Default: minority.
            """,
        completion: .list(Scenario.Profile.allCases.map(\.rawValue)))
    var profile: String?
    @Option(help: "About how long the load runs. Default: 60s.") var duration: String?
    @Option(help: "The offered load, in payments per second (TPS). Default: 20000, or what the scenario says.")
    var rate: Int?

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
            seed: seed, profile: profile, seconds: seconds, rate: rate ?? 20_000,
            cluster: Scenario.Cluster())
    }
}

struct ChaosPreview: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "preview", abstract: "Print the scenario that a seed chooses, so that you can edit it.",
        discussion: """
            Save the output to a file, and pass the file to 'suanpan chaos run'.

            Example:
              suanpan chaos preview --seed 7 --duration 30s
            """)
    @OptionGroup var draw: DrawOptions

    func run() throws { Terminal.out(try draw.scenario(seed: draw.firstSeed).yaml) }
}

struct ChaosCheck: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Evaluate an earlier run again.",
        discussion: """
            This reads what the run has measured, and needs no cluster.

            Exit codes: 0 valid, 1 failed, 2 unknown, 3 inconclusive.

            Examples:
              suanpan chaos run --seed 19 --duration 10s --rate 2000 --out run-19
              suanpan chaos check run-19 --junit chaos.xml
            """)
    @Argument(help: "The directory of the run, which 'suanpan chaos run' has made.", completion: .directory)
    var directory: String
    @OptionGroup var output: EvaluationOutput

    func run() throws {
        try output.check()
        let folder = RunFolder(path: directory)
        let record = try RunFile(path: directory).runs[0]
        let evaluation = Evaluation(record)
        try output.write(record, evaluation, folder)
        if evaluation.verdict.exitCode != ExitStatus.ok { throw ExitCode(evaluation.verdict.exitCode) }
    }
}
