import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Settlement
import Text

struct ExchangeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exchange", abstract: "Payments in which the payer and the payee have different currencies.",
        subcommands: [ExchangePay.self, ExchangeList.self])
}

struct ExchangeList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show exchanges, and who owes money.",
        discussion: """
            An exchange has two payments. The payer's payment to the FX provider is the price. The provider's payment \
            to the payee is the delivery. The states are:

            owed: the provider has money, and the payee has nothing for it. 'suanpan simulate fx-provider' pays the \
            payee, or gives the price back. But if the payee has given back only a part, use 'suanpan payment refund'.
            unpaid: the payee has money, and the provider has nothing for it.
            reserved: money is reserved, and nobody has paid.
            done: both payments are made, and nobody owes anything.
            failed: nothing was paid, or everything was given back.

            For owed and unpaid, a line says who owes how much to whom. Exchanges of days that the cluster no longer \
            keeps are not shown.

            Exit codes: 0 nobody owes anything, 1 somebody does.
            """)
    private static let shown = 50

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print a line of JSON for each exchange.") var json = false

    func run() throws {
        let watch = try ExchangeWatch(location.directory)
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
        let header = ["state", "payment", "id", "amount", "refunded"]
        let rows = shown.flatMap(Self.rows)
        if !rows.isEmpty { Terminal.out(Table(header, rows: rows, right: [3]).text) }
        for debt in shown.compactMap(\.debt) { Terminal.out("\(debt)") }
        if exchanges.count > Self.shown { Terminal.out("… and \(exchanges.count - Self.shown) more; --json shows all") }
        let counts = sorted.compactMap { group in group.first.map { "\(group.count) \($0.state)" } }
        let sum = exchanges.count.counted("exchange")
        Terminal.out(counts.isEmpty ? sum : "\(sum): \(counts.joined(separator: ", "))")
    }

    /// A row for each payment, so that a terminal with 80 columns has room for them. The first row has the state.
    private static func rows(_ exchange: Exchange) -> [[String]] {
        var rows: [[String]] = []
        for (name, leg) in [("price", exchange.sourceLeg), ("delivery", exchange.destinationLeg)] {
            guard let leg else { continue }
            let currency = CurrencyCode(number: leg.payment.currency)?.letters ?? "\(leg.payment.currency)"
            let state = rows.isEmpty ? exchange.state.rawValue : ""
            rows.append([state, name, "\(leg.payment.id)", "\(leg.payment.amount) \(currency)", "\(leg.refunded)"])
        }
        return rows
    }

    private static func object(_ exchange: Exchange) -> JSONObject {
        let debt = exchange.debt
        return [
            "state": exchange.state.rawValue, "price": exchange.sourceLeg.map(payment),
            "delivery": exchange.destinationLeg.map(payment), "debtor": debt?.debtor.rawValue,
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
