import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Participants
import Settlement
import Text

struct ExchangeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exchange", abstract: "Make and list cross-currency (FX) payments.",
        discussion: examples("suanpan exchange list"),
        subcommands: [ExchangePay.self, ExchangeList.self])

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

struct ExchangeList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show exchanges, and who owes money.",
        discussion: """
            An exchange has two legs. In the source leg, the payer pays the FX provider. In the destination leg, the \
            provider pays the payee. The states are:

            owed: the provider has money, and the payee has nothing for it. 'suanpan simulate fx-provider' pays the \
            payee, or refunds the source leg. But if the payee has refunded only a part, use 'suanpan payment refund'.
            unpaid: the payee has money, and the provider has nothing for it.
            reserved: money is reserved, and nobody has paid.
            done: both legs are paid, and nobody owes anything.
            failed: nothing was paid, or everything was refunded.

            For owed and unpaid, a line says who owes how much to whom. Exchanges of days that the cluster no longer \
            keeps are not shown.

            Exit codes: 0 nobody owes anything, 1 somebody does.

            \(ExchangeCommand.examples("suanpan exchange list"))
            """)
    private static let shown = 50

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print a line of JSON for each exchange.") var json = false

    func run() throws {
        let watch = try ExchangeWatch(location.workspace)
        defer { watch.close() }
        try watch.catchUp()
        // What the providers do in this moment is over soon.
        _ = Deadline(seconds: 2).await { () -> Bool? in watch.exchanges.contains(where: \.isWrong) ? nil : true }
        let exchanges = watch.exchanges
        if json {
            for exchange in exchanges { Terminal.out(Self.object(exchange).json) }
        } else {
            show(exchanges)
        }
        if exchanges.contains(where: \.isWrong) { throw ExitCode(ExitStatus.failed) }
    }

    private func show(_ exchanges: [Exchange]) {
        // The states that need attention come first.
        let sorted = Exchange.State.allCases.map { state in exchanges.filter { $0.state == state } }
        let shown = sorted.joined().prefix(Self.shown)
        let header = ["state", "leg", "id", "amount", "refunded"]
        let rows = shown.flatMap(Self.rows)
        if !rows.isEmpty { Terminal.out(Table(header, rows: rows, right: [3, 4]).text) }
        for debt in shown.compactMap(\.debt) { Terminal.out("\(debt)") }
        if exchanges.count > Self.shown { Terminal.out("… and \(exchanges.count - Self.shown) more; --json shows all") }
        let counts = sorted.compactMap { group in group.first.map { "\(group.count) \($0.state)" } }
        let sum = exchanges.count.counted("exchange")
        Terminal.out(counts.isEmpty ? sum : "\(sum): \(counts.joined(separator: ", "))")
    }

    /// A row for each leg, so that a terminal with 80 columns has room for them. The first row has the state.
    private static func rows(_ exchange: Exchange) -> [[String]] {
        var rows: [[String]] = []
        for (name, leg) in [("source", exchange.sourceLeg), ("dest.", exchange.destinationLeg)] {
            guard let leg else { continue }
            let refunded = Money(leg.refunded, currency: leg.payment.currency).number
            let state = rows.isEmpty ? exchange.state.rawValue : ""
            rows.append([state, name, "\(leg.payment.id)", "\(leg.payment.money)", refunded])
        }
        return rows
    }

    private static func object(_ exchange: Exchange) -> JSONObject {
        let debt = exchange.debt
        return [
            "state": exchange.state.rawValue, "sourceLeg": exchange.sourceLeg.map(payment),
            "destinationLeg": exchange.destinationLeg.map(payment), "debtor": debt?.debtor.rawValue,
            "creditor": debt?.creditor.rawValue, "owed": debt?.amount, "currency": debt?.currency,
        ]
    }

    private static func payment(_ leg: Exchange.Leg) -> JSONObject {
        [
            "id": "\(leg.payment.id)", "outcome": leg.outcome.name, "amount": leg.payment.amount,
            "currency": leg.payment.currency, "refunded": leg.refunded,
        ]
    }
}

extension Exchange {
    /// Whether somebody has paid and got nothing.
    fileprivate var isWrong: Bool { state == .owed || state == .unpaid }
}
