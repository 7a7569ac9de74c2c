import ArgumentParser

struct ExchangeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exchange", abstract: "Make, list and resolve cross-currency (FX) payments.",
        discussion: """
            Example:
              suanpan exchange list
            """,
        subcommands: [ExchangePay.self, ExchangeList.self, ExchangeResolve.self])
}
