import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

/// `suanpan chaos …`: injects faults under load, and evaluates whether the cluster kept its guarantees.
struct ChaosCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "chaos", abstract: "Inject faults into a cluster under load, and verify every payment.",
        discussion: """
            docs/operating/chaos.md explains faults, scenarios and reports.

            Example:
              suanpan chaos run --seed 19 --for 10s --rate 2000 --out run-19
            """,
        subcommands: [ChaosRunCommand.self, ChaosList.self, ChaosReport.self])
}

/// The flags for random faults.
struct DrawOptions: ParsableArguments {
    @Option(help: "The seed of the random faults. The same seed gives the same scenario. Default: a new one.")
    var seed: UInt64?
    @Option(
        help: """
            The blast radius: minority (one node at a time), city (one city), disk (one disk), or all (any \
            nodes: shards may be unavailable until the faults heal, but must stay correct). Default: minority.
            """)
    var profile: Scenario.Profile?
    @Option(
        name: .customLong("for"), in: DurationOption(seconds: 10)...DurationOption(argument: "1h")!,
        help: """
            The time for which faults are drawn. The run takes longer by the time that nodes need to catch up. \
            Default: 60s.
            """)
    var duration: DurationOption?
    @Option(
        help: """
            The offered load: payments per second (TPS), a share of the capacity as in 70%, or steps as in \
            2000:30s,0:5s,70%. Default: 5000, or what the scenario says.
            """, transform: { try RateCurve(reading: $0) })
    var rate: RateCurve?

    /// The chosen seed, or a new one.
    var firstSeed: UInt64 { seed ?? Clocks.wall().milliseconds % 1_000_000 }

    /// Draws a scenario with a cluster of its own.
    func scenario(seed: UInt64, cluster: Scenario.Cluster) -> Scenario {
        .drawn(
            seed: seed, profile: profile ?? .minority, seconds: duration?.seconds ?? 60, rate: rate,
            cluster: cluster)
    }

    /// Draws a scenario for a cluster that runs, of the faults that it allows. It never wipes one of its disks.
    func scenario(seed: UInt64, for workspace: Workspace) async throws -> Scenario {
        try workspace.admin.requireRunning()
        let status = try await workspace.survey()
        let kinds = Fault.Kind.allCases.filter { kind in
            if status.isElsewhere == true { return !kind.needsNodesHere }
            return kind != .wipe && (status.allowsFaults || !kind.isInsideNode)
        }
        let scenario = Scenario.drawn(
            seed: seed, profile: profile ?? .minority, seconds: duration?.seconds ?? 60, rate: rate,
            on: Scenario.Layout(nodes: status.nodes.map { ($0.id, $0.city) }, kinds: Set(kinds)))
        guard !scenario.steps.isEmpty else {
            throw Failure.usage(
                "the nodes allow no fault of this profile: 'suanpan cluster restart all --allow-faults"
                    + "' changes this, or 'allowFaults: true' in each node.yaml")
        }
        return scenario
    }
}

extension Scenario.Profile: ExpressibleByArgument {}

struct ChaosList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the built-in scenarios.",
        discussion: """
            'suanpan chaos run NAME' runs one. The JSON always has all scenarios, with their faults and background.

            Example:
              suanpan chaos list
            """)
    @Flag(help: "List all scenarios, and not only those to begin with.") var all = false
    @OptionGroup var output: OutputOptions

    private struct Entry: Encodable {
        let name: String
        let summary, about: String
        let nodes: Int?
        let faults: [Fault.Kind]
    }

    func run() {
        let entries = Scenario.builtIn.map { scenario in
            let kinds = Fault.Kind.allCases.filter(scenario.steps.map(\.fault.kind).contains)
            return Entry(
                name: scenario.name, summary: scenario.summary, about: scenario.about, nodes: scenario.cluster?.nodes,
                faults: kinds)
        }
        let rows = (all ? Scenario.builtIn : Scenario.introductory).map { [$0.name, $0.summary] }
        let more = all ? "" : " 'suanpan chaos list --all' shows \(entries.count - rows.count) more."
        let table = Table(["scenario", "what happens"], rows: rows).text
        output.render(entries, text: "\(table)\n'suanpan chaos run NAME' runs one.\(more)")
    }
}

extension Verdict {
    /// Ends the command with the exit code, unless the verdict is `valid`.
    func exit() throws(ExitCode) { if self != .valid { throw ExitCode(exitCode) } }
}
