import ArgumentParser

/// `suanpan cluster generate …`: each subcommand writes the files of one other program.
struct GenerateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "generate", abstract: "Generate deployment and monitoring files.",
        discussion: """
            See docs/operating/deployment.md and docs/operating/monitoring.md.

            Example:
              suanpan cluster generate systemd --out units
            """,
        subcommands: [GenerateAnsible.self, GenerateSystemd.self, GenerateCompose.self, GenerateMonitoring.self])
}
