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
        subcommands: [
            ClusterCommand.self, ConsoleCommand.self, NodeCommand.self, ParticipantsCommand.self, CalendarCommand.self,
            LoadCommand.self, BankCommand.self, SubmitCommand.self, TransactionCommand.self, PositionCommand.self,
            CodeCommand.self, SubscribeCommand.self, WindowCommand.self, SettleCommand.self, CentralBankCommand.self,
            RefundCommand.self, ResumeCommand.self, StatisticsCommand.self, AgreementCommand.self,
            ExchangeCommand.self, ExchangeProviderCommand.self,
            StatementCommand.self, ReconcileCommand.self, AuditCommand.self, ChaosCommand.self, BenchCommand.self,
            PlanCommand.self, ReportCommand.self, GenerateCommand.self, DemoCommand.self,
        ])
}

struct WorkspaceOptions: ParsableArguments {
    @Option(help: "The cluster's directory. Default: $SUANPAN_DIR, then ./.suanpan", completion: .directory)
    var dir: String?

    var directory: Workspace { Workspace(path: dir) }
}
