import ArgumentParser
import LocalCluster

struct Suanpan: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suanpan",
        abstract: "A payment-clearing cluster: launch it, load it, break it on purpose, audit it.",
        discussion: """
            Every command that shows data prints it as JSON with --json: 'suanpan audit --json > audit.json'.

            In bash, this line lets the Tab key complete commands (docs/operating/runbook.md has it for zsh):
              source <(suanpan --generate-completion-script bash)

            Exit codes: 0 ok or valid, 1 failed or invalid, 2 unknown, 3 void (the generator was the limit), \
            4 some replicas do not count, 5 some shards clear no payments, 64 usage, 69 no cluster, 78 configuration, \
            130 interrupted.
            """,
        version: "0.1.0",
        subcommands: [DemoCommand.self],
        groupedSubcommands: [
            CommandGroup(name: "Cluster", subcommands: [ClusterCommand.self, NodeCommand.self, ConsoleCommand.self]),
            CommandGroup(
                name: "Payment",
                subcommands: [
                    PayCommand.self, PaymentCommand.self, QRCommand.self, AgreementCommand.self,
                    ExchangeCommand.self, ParticipantsCommand.self,
                ]),
            CommandGroup(
                name: "Settlement", subcommands: [WindowCommand.self, SettleCommand.self, CalendarCommand.self]),
            CommandGroup(
                name: "Testing",
                subcommands: [
                    LoadCommand.self, ChaosCommand.self, BenchCommand.self, PlanCommand.self, AuditCommand.self,
                    ReportCommand.self,
                ]),
            CommandGroup(name: "Simulator", subcommands: [SimulateCommand.self]),
        ])
}

struct WorkspaceOptions: ParsableArguments {
    @Option(help: "The cluster's directory. Default: $SUANPAN_DIR, then ./.suanpan", completion: .directory)
    var dir: String?

    var directory: Workspace { Workspace(path: dir) }
}
