import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanEmbedded
import SuanpanWorkspace

struct Suanpan: ParsableCommand {
    /// The number of the release, from the file `VERSION`.
    static let version: String = Embedded.text("VERSION").filter { !$0.isWhitespace }
    /// Ends in `-modified` if the sources had uncommitted changes. It is `unknown` after a build without git.
    static let commit = Embedded.text("COMMIT")

    static let configuration = CommandConfiguration(
        commandName: "suanpan",
        abstract: "Run, load, fault-test and audit a payment-clearing cluster.",
        discussion: """
            Launch a cluster:       suanpan cluster up --detach
            Break it:               suanpan chaos run leader-killed-under-load
            Plan capacity:          suanpan plan --peak 200000
            Test your own program:  suanpan cluster run -- pytest

            Commands print their result as JSON with --json. Durations have a unit: 200ms, 5s, 2m, 1h.

            An error has a code, as in [noCluster]. With --json, it is a line of JSON on standard error.

            Completion in bash: source <(suanpan --generate-completion-script bash)

            Exit codes: 0 ok or valid, 1 failed or invalid, 2 unknown, 3 inconclusive (the load generator was the \
            bottleneck), 4 degraded, 5 down, 64 usage, 69 no cluster, 78 configuration, 130 interrupted.

            Examples:
              suanpan cluster up --detach
              suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
            """,
        version: "suanpan \(Suanpan.version) (commit \(Suanpan.commit), cluster version \(ClusterVersion.highest))",
        subcommands: [
            DemoCommand.self, ClusterCommand.self, PayCommand.self, LoadCommand.self, ConsoleCommand.self,
            FaultCommand.self, ChaosCommand.self, PlanCommand.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Payment",
                subcommands: [
                    PaymentCommand.self, QRCommand.self, AgreementCommand.self, ExchangeCommand.self,
                    ParticipantsCommand.self,
                ]),
            CommandGroup(name: "Settlement", subcommands: [WindowCommand.self, SettleCommand.self]),
            CommandGroup(name: "Oversight", subcommands: [AuditCommand.self, OversightCommand.self]),
            CommandGroup(
                name: "Operation",
                subcommands: [AdminCommand.self, NodeCommand.self, GatewayCommand.self, BackupCommand.self]),
            CommandGroup(name: "Testing", subcommands: [BenchCommand.self, SimulateCommand.self]),
        ])
}

struct WorkspaceOptions: ParsableArguments {
    @Option(help: "The cluster's workspace (default: $SUANPAN_DIR, or ./.suanpan).", completion: .directory)
    var dir: String?

    var workspace: Workspace { Workspace(path: dir) }

    /// The argument parser calls this before the command runs.
    func validate() { Terminal.workspace = workspace.explicitPath }
}
