import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Participants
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

struct ExchangeList: AsyncParsableCommand {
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

    func run() async throws {
        let exchanges = try await ExchangeWatch.run(in: location.workspace) { watch in
            // What the providers do in this moment is over soon.
            _ = try await poll(for: .seconds(2)) { watch.exchanges.contains(where: \.isWrong) ? nil : true }
            return watch.exchanges
        }
        if json {
            for exchange in exchanges { Terminal.out(JSON.text(ExchangeLine(exchange))) }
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
}

/// An exchange as JSON.
private struct ExchangeLine: Encodable {
    struct Leg: Encodable {
        let id, outcome: String
        let amount, refunded: UInt64
        let currency: UInt16

        init(_ leg: Exchange.Leg) {
            (id, outcome) = ("\(leg.payment.id)", leg.outcome.name)
            (amount, refunded, currency) = (leg.payment.amount, leg.refunded, leg.payment.currency)
        }
    }

    let state: String
    let sourceLeg, destinationLeg: Leg?
    let debtor, creditor: ParticipantID?
    let owed: UInt64?
    let currency: UInt16?

    init(_ exchange: Exchange) {
        let debt = exchange.debt
        state = exchange.state.rawValue
        (sourceLeg, destinationLeg) = (exchange.sourceLeg.map(Leg.init), exchange.destinationLeg.map(Leg.init))
        (debtor, creditor, owed, currency) = (debt?.debtor, debt?.creditor, debt?.amount, debt?.currency)
    }
}

extension Exchange {
    /// Whether somebody has paid and got nothing.
    fileprivate var isWrong: Bool { state == .owed || state == .unpaid }
}
