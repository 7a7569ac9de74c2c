import ArgumentParser
import SuanpanLocalCluster
import SuanpanText

struct ExchangeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exchange", abstract: "Make, list and resolve cross-currency (FX) payments.",
        discussion: """
            Example:
              suanpan exchange list
            """,
        subcommands: [ExchangePay.self, ExchangeList.self, ExchangeResolve.self])
}

extension LaunchError {
    static func noExchangeProvider(of currency: UInt16, in workspace: Workspace) -> LaunchError {
        .failed(
            "the cluster has no active FX provider for \(Money.letters(currency)): 'suanpan participants import "
                + "FILE\(workspace.flag)' adds a participant of the kind fxProvider, and gateway.yaml must name it")
    }
}
