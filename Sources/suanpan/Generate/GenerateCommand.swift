import ArgumentParser

/// `suanpan cluster generate …`: each subcommand writes the files of one other program.
struct GenerateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "generate", abstract: "Write files for other programs, made from a cluster's topology.",
        subcommands: [
            GenerateSystemd.self, GenerateCompose.self, GenerateKubernetes.self, GeneratePrometheus.self,
            GenerateAlerts.self, GenerateGrafana.self,
        ])
}
