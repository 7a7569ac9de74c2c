import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFX
import SuanpanGatewayModel
import SuanpanText
import SuanpanWorkspace

struct ExchangeList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show exchanges, and who owes money.",
        discussion: """
            An exchange has two legs. In the source leg, the payer pays the FX provider. In the destination leg, the \
            provider pays the payee. The states are:

            owed: the provider has money, and the payee has nothing for it. The provider pays the payee, or refunds.
            unpaid: the payee has money, and the provider has nothing for it.
            inDoubt: the provider cannot find out who has what.
            reserved: money is reserved, and nobody has paid.
            done: both legs are paid, and nobody owes anything.
            failed: nothing was paid, or everything was refunded.

            The command reads the provider's file, so run it on that machine. It shows what the provider has read from \
            the cluster. The first three states stay until they are resolved, and the others for 35 days, or for 3 \
            if nothing was paid.

            Exit codes: 0 nothing is owed, unpaid or in doubt, 1 something is.

            Example:
              suanpan exchange list
            """)
    private static let shown = 50

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print a line of JSON for each exchange.") var json = false

    func run() async throws {
        let file = try location.workspace.exchangeFile()
        func isClear() throws -> Bool {
            try Exchange.State.allCases.allSatisfy { try !$0.needsAttention || file.count($0) == 0 }
        }
        // What the provider does in this moment is over soon.
        _ = try await waitUntil(for: .seconds(2), isClear)
        var shown = [Exchange]()
        var isWrong = false
        for state in Exchange.State.allCases {
            try file.scan(state) { exchange in
                // Under load, some exchange is always between its last two steps.
                let age = Int(Clocks.wall().rawValue) - Int(exchange.since?.rawValue ?? UInt64(Int.max))
                isWrong = isWrong || age > 1_000_000
                if json { Terminal.out(JSON.text(ExchangeLine(exchange))) } else { shown.append(exchange) }
                return shown.count < Self.shown
            }
        }
        if !json { try show(shown.prefix(Self.shown), of: file) }
        if isWrong { throw ExitCode(ExitStatus.failed) }
    }

    private func show(_ shown: ArraySlice<Exchange>, of file: ExchangeFile) throws {
        let rows = shown.flatMap(Self.rows)
        if !rows.isEmpty {
            Terminal.out(Table(["state", "leg", "id", "amount", "refunded"], rows: rows, right: [3, 4]).text)
        }
        for exchange in shown where exchange.state.needsAttention {
            let notes = [exchange.debt.map { "\($0)" }, exchange.note].compactMap { $0 }
            Terminal.out((["\(exchange.id):"] + notes).joined(separator: "\n  "))
        }
        let counts = try Exchange.State.allCases.map { (state: $0, count: try file.count($0)) }.filter { $0.count > 0 }
        let sum = counts.reduce(0) { $0 + $1.count }
        if sum > shown.count { Terminal.out("… and \(sum - shown.count) more; --json shows all") }
        let states = counts.map { "\($0.count) \($0.state)" }.joined(separator: ", ")
        Terminal.out(sum.counted("exchange") + (counts.isEmpty ? "" : ": \(states)"))
    }

    /// A row for each leg, so that a terminal with 80 columns has room for them. The first row has the state.
    private static func rows(_ exchange: Exchange) -> [[String]] {
        var rows: [[String]] = []
        for (name, leg) in [("source", exchange.sourceLeg), ("dest.", exchange.destinationLeg)] {
            guard let leg, leg.outcome != nil else { continue }
            let refunded = Money(leg.refunded, currency: leg.payment.currency).number
            let state = rows.isEmpty ? "\(exchange.state)" : ""
            rows.append([state, name, "\(leg.payment.id)", "\(leg.payment.money)", refunded])
        }
        return rows
    }
}

struct ExchangeResolve: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resolve", abstract: "Pay or close what the FX provider cannot resolve by itself.",
        discussion: """
            First look in its statements for what has arrived: docs/operating/runbook.md, "The FX provider". \
            The command changes the provider's file, also while it runs. It leaves a finished exchange as it is.

            Example:
              suanpan exchange pay --merchant 5001 --amount 7.75 --json > legs.json
              suanpan exchange list
              suanpan exchange resolve close $(grep -o '3003-[-0-9]*' legs.json | uniq)
            """,
        subcommands: [ResolveRefund.self, ResolveClose.self])
}

struct ResolveRefund: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "refund", abstract: "Refund what is owed, under a new id.",
        discussion: """
            Only if the payer has paid, and no payment in doubt has arrived.

            Example:
              suanpan exchange resolve refund 3003-3003-20261123-7 || echo "no debt"
            """)

    @OptionGroup var options: ResolveOptions

    func run() throws { try options.resolve { book, today in try book.repay(options.id.transaction, on: today) } }
}

struct ResolveClose: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "close", abstract: "Say that nobody owes anything any more.",
        discussion: """
            The money has arrived, was paid in another way, or is written off.

            Example:
              suanpan exchange resolve close 3003-3003-20261123-7 || echo "no debt"
            """)

    @OptionGroup var options: ResolveOptions

    func run() throws { try options.resolve { book, _ in try book.close(options.id.transaction) } }
}

struct ResolveOptions: ParsableArguments {
    @Argument(help: "The id that 'suanpan exchange list' shows.") var id: PaymentID
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func resolve(_ change: (ExchangeBook, _ today: BusinessDay) throws -> Void) throws {
        let file = try location.workspace.exchangeFile()
        let now = Clocks.wall()
        let book = ExchangeBook(file, at: now)
        let today = try location.workspace.topology().calendar.day(at: now)
        do {
            try file.change { try change(book, today) }
        } catch let refusal as ExchangeBook.Refusal {
            throw Failure(.notAllowed, "\(refusal)")
        }
        let state = try file.exchange(id.transaction)?.state
        let name = state.map { "\($0)" } ?? "closed"
        output.render(
            ["id": "\(id)", "state": name], text: "\(id): " + (state == .owed ? "the provider refunds it now" : name))
    }
}

extension Workspace {
    fileprivate func exchangeFile() throws -> ExchangeFile {
        _ = try topology()
        guard let exchange = try gatewayFile().exchange else {
            throw Failure(.notFound, "\(gatewayPath) has no FX provider: see docs/reference/files.md, \"exchange\"")
        }
        return try ExchangeFile(path: path(exchange.file))
    }
}

/// An exchange as JSON.
private struct ExchangeLine: Encodable {
    struct Leg: Encodable {
        let id, outcome: String
        let amount, refunded: UInt64
        let currency: UInt16

        init?(_ leg: Exchange.Leg) {
            guard let outcome = leg.outcome else { return nil }
            id = "\(leg.payment.id)"
            self.outcome = outcome.name
            amount = leg.payment.amount
            refunded = leg.refunded
            currency = leg.payment.currency
        }
    }

    let id, state: String
    let sourceLeg, destinationLeg: Leg?
    let debtor, creditor: ParticipantID?
    let owed: UInt64?
    let currency: UInt16?
    let note: String?

    init(_ exchange: Exchange) {
        let debt = exchange.debt
        id = "\(exchange.id)"
        state = "\(exchange.state)"
        note = exchange.note
        sourceLeg = exchange.sourceLeg.flatMap(Leg.init)
        destinationLeg = exchange.destinationLeg.flatMap(Leg.init)
        debtor = debt?.debtor
        creditor = debt?.creditor
        owed = debt?.amount
        currency = debt?.currency
    }
}

extension Exchange {
    /// Why the provider has not resolved the exchange.
    fileprivate var note: String? {
        let reason: String
        switch blocker {
        case .expired: reason = "its last step is of a forgotten day"
        case .idTaken: reason = "another payment has its next id"
        case .unknownPayment: reason = "a refund names this unknown payment"
        case .missedEvents: reason = "the provider has missed events"
        case .lost: reason = "the cluster has lost a leg or a refund of it, so its sums may be wrong"
        case nil:
            if let rejection { return "the refund has got \(rejection.name); the provider tries again" }
            guard state.needsAttention, due == nil else { return nil }
            reason = "the provider has no step for it"
        }
        return "\(reason): see 'suanpan exchange resolve -h'"
    }
}
