import ArgumentParser

struct SimulateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Simulate banks or the central bank.",
        discussion: """
            Example:
              suanpan simulate central-bank
            """,
        subcommands: [BankCommand.self, CentralBankCommand.self, IssuerCommand.self])
}
