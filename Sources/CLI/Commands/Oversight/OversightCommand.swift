import ArgumentParser

struct OversightCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "oversight", abstract: "Export payments, run risk rules, trace money, and block accounts.",
        discussion: """
            Example:
              suanpan oversight export --once
            """,
        subcommands: [
            ExportCommand.self,
            SQLCommand.self,
            OversightCheck.self,
            CaseCommand.self,
            OversightTrace.self,
            OversightReport.self,
            OversightReplay.self,
            OversightScore.self,
            BlockCommand.self,
        ])
}
