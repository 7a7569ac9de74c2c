import ArgumentParser

struct SimulateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate", abstract: "Simulate banks, the central bank or a card issuer.",
        discussion: """
            Example:
              suanpan simulate central-bank
            """,
        subcommands: [BankCommand.self, CentralBankCommand.self, IssuerCommand.self])
}
