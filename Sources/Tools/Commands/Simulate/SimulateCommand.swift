import ArgumentParser

struct SimulateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Simulate banks, the central bank or FX providers.",
        discussion: """
            Example:
              suanpan simulate central-bank
            """,
        subcommands: [BankCommand.self, CentralBankCommand.self, FXProviderCommand.self])
}
