import ArgumentParser
import LocalCluster
import Text

struct ExchangeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exchange", abstract: "Make, list and resolve cross-currency (FX) payments.",
        discussion: """
            Example:
              suanpan exchange list
            """,
        subcommands: [ExchangePay.self, ExchangeList.self, ExchangeResolve.self])

    /// A generated cluster has one currency, so every example begins by adding another one.
    static func examples(_ commands: String...) -> String {
        """
        Examples:
          printf '%s\\n' id,kind,currency,netDebitCapDecimal 5003,bank,EUR,0.00 \\
            5001,fxProvider,CNY,0.00 5002,fxProvider,EUR,1000.00 > fx.csv
          suanpan participants import fx.csv
          \(commands.joined(separator: "\n  "))
        """
    }
}

extension LaunchError {
    static func noExchangeProvider(of currency: UInt16, in workspace: Workspace) -> LaunchError {
        .failed(
            "the cluster has no active FX provider for \(Money.letters(currency)): 'suanpan participants import "
                + "FILE\(workspace.flag)' adds a participant of the kind fxProvider, and gateway.yaml must name it")
    }
}
