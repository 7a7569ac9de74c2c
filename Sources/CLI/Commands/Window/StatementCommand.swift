import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanGatewayModel
import SuanpanOversight
import SuanpanProducts
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// The options that choose a participant and a window.
struct StatementOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "A closed window. Windows are numbered from 1.") var window: WindowID
    @OptionGroup var archive: ArchiveOption

    func statement(of participant: ParticipantID) async throws -> Statement {
        let workspace = location.workspace
        let client = try workspace.admin.asRegulator()
        defer { client.close() }
        let currency = try await client.currency(of: participant)
        var collector = try await collect(participant, with: client)
        let sums = collector.sums
        let names = await ParticipantNames(of: [participant], in: workspace)
        Terminal.note(
            "window \(window), participant \(names.label(participant)): "
                + "\(sums.debitCount.counted("debit")) totalling \(Money(sums.debits, currency: currency)), "
                + "\(sums.creditCount.counted("credit")) totalling \(Money(sums.credits, currency: currency))")
        return collector.take()
    }

    /// Reads the subscriptions of all shards, until it has what the closed report says.
    private func collect(_ participant: ParticipantID, with client: SuanpanClient) async throws -> StatementCollector {
        try await client.requireCutOff(window)
        let report = try await client.report(of: client.topology.slots.home(of: participant), window: window)
        if report.result == .forgotten, let archived = try await archived(participant, client) { return archived }
        try Settlement.requireClosed(window, [report])
        let row = report.rows.first { $0.participant == participant }
        // After a loss, the report can have corrections, so it does not say when all payments are read.
        let precedesLoss = report.epoch == .zero ? false : try await client.precedesLoss(window)
        // A closed window has no payments behind the present ends of the logs.
        let past = try await client.pastPayments(
            of: participant, [.debits, .credits], from: client.clearingShards,
            since: precedesLoss ? .oldest : .window(window),
            into: StatementCollector(participant: participant, window: window),
            until: { !precedesLoss && $0.isComplete(row) }
        ) { collector, lines in collector.receive(lines) }
        let found = past.collected
        if found.isComplete(row) { return found }
        if !past.isExpired, try await isCorrected(found, report: row, client) {
            Terminal.note(window.lossNote + "\nSo the payments of this statement do not add up to its net position.")
            return found
        }
        if past.isExpired, let archived = try await archived(participant, client) { return archived }
        let sums = past.collected.sums
        let booked = row.map { $0.debitCount + $0.creditCount } ?? 0
        throw Failure(
            past.isExpired ? .expired : .booksDiffer,
            "the closed window has \(booked) payments of participant \(participant), and the shards have sent "
                + "\(sums.debitCount + sums.creditCount). "
                + (past.isExpired
                    ? "The cluster no longer keeps the payments of all days of this window, and no archive has it"
                    : "Run 'suanpan audit', keep the data, and report this as a bug"))
    }

    private func isCorrected(_ found: StatementCollector, report: SettlementRow?, _ client: SuanpanClient) async throws
        -> Bool
    {
        let participant = found.sums.participant
        return try await client.isStatementComplete(found.sums, report: report, in: window) { other in
            let report = try await client.report(of: client.topology.slots.home(of: participant), window: other)
            if report.result == .forgotten { return nil }
            try Settlement.requireClosed(other, [report])
            return (report.rows.first { $0.participant == participant }?.net ?? 0) - found.otherNets[other, default: 0]
        }
    }

    /// `nil` = no archive has the complete window.
    private func archived(_ participant: ParticipantID, _ client: SuanpanClient) async throws -> StatementCollector? {
        guard let archive = try archive.fallback(for: client, in: location.workspace),
            archive.completeWindows.contains(window)
        else { return nil }
        Terminal.note("the cluster no longer keeps this window; it is read from the archive \(archive.folder)")
        var collector = StatementCollector(participant: participant, window: window)
        let condition = "settlement_window = \(window) AND \(participant) IN (debtor, creditor)"
        try await archive.outcomes(where: condition) { collector.receive($0) }
        return collector
    }
}

struct StatementCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "statement", abstract: "Write a participant's statement of a closed window, as CSV.",
        discussion: """
            A line has id, type, amount, currency, counterparty, the record's reference, time (UTC) and window. \
            Deposits and withdrawals are in no window. A window that the cluster no longer keeps is read from the \
            archive.

            \(WindowCommand.examples("statement 17 --window 1"))
            """)
    @Argument(help: "The participant: an id, name, BIC or member id.") var participant: ParticipantOption
    @OptionGroup var options: StatementOptions
    @Flag(help: "Print a line of JSON for each payment.") var json = false

    func run() async throws {
        try await options.statement(of: participant.id(in: options.location.workspace)).write(asJSON: json) {
            Terminal.out(lines: $0)
        }
    }
}

struct ReconcileCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reconcile", abstract: "Reconcile a participant's own list of payments with its statement.",
        discussion: """
            FILE is CSV. It has the column 'id', and either 'amountMinorUnits' (5200) or 'amountDecimal' (52.00). \
            These columns are compared too: type, currency, counterparty, debtor, creditor, participant, status, \
            outcome and window. Statements and the gateway's batch results are such files.

            missing: the cluster has booked the payment, and FILE does not have it.
            extra: FILE has the payment, and the cluster has not booked it in this window.
            duplicate: an earlier line of FILE has the same payment.
            wrongAmount: the amounts differ.
            wrongDirection: FILE has a debit where the cluster has a credit, or the other way round.
            wrongParty: FILE has another debtor, creditor or counterparty.
            wrongStatus: FILE says that a booked payment was rejected.
            wrongWindow: FILE says that a payment of this window is in another one.
            undecided: FILE has no final outcome for the payment.

            Exit codes: 0 no difference, 1 differences, 2 the cluster cannot give the statement now, 64 FILE cannot be \
            read, or has errors.

            \(WindowCommand.examples("statement 17 --window 1 > own.csv"))
              suanpan window reconcile own.csv --participant 17 --window 1
            """)
    private static let shown = 50

    @Argument(help: "The participant's list.", completion: .file(extensions: ["csv"])) var file: String
    @OptionGroup var input: EncodingOption
    @Option(help: "The participant: an id, name, BIC or member id.") var participant: ParticipantOption
    @OptionGroup var options: StatementOptions
    @Flag(help: "FILE has only some payments, such as those of a batch. No payment is missing.") var partial = false
    @Flag(help: "Print JSON, with all differences.") var json = false

    func run() async throws {
        let data = try contents()
        let participant = try await fromCluster {
            try await self.participant.id(in: options.location.workspace, flag: "--participant")
        }
        let currency = try await fromCluster { try await self.currency(of: participant) }
        let own = try fromFile {
            try OwnPayments(csv: data, of: participant, currency: currency, window: options.window) {
                PaymentID($0)?.transaction
            }
        }
        let statement = try await fromCluster { try await options.statement(of: participant) }
        let result = try fromFile { try Reconciliation(own, statement, isPartial: partial) }
        let counts = result.counts.map { (kind: $0.kind.rawValue, count: $0.count) }
        let differences = counts.reduce(0) { $0 + $1.count }
        let payments = own.payments.count - own.leftOut
        if !own.otherColumns.isEmpty {
            Terminal.note("columns not compared: \(own.otherColumns.joined(separator: ", "))")
        }
        if own.leftOut > 0 { Terminal.note("rejected, or of other windows: \(own.leftOut.counted("line"))") }
        if json {
            Self.write(result, after: Dictionary(uniqueKeysWithValues: counts + [("payments", payments)]))
        } else if differences == 0 {
            Terminal.out("no difference: \(payments.counted("payment"))")
        } else {
            let header = ["difference", "payment", "line", "file \(currency.letters)", "booked \(currency.letters)"]
            Terminal.out(Table(header, rows: result.prefix(Self.shown).map { Self.row($0, currency) }).text)
            if differences > Self.shown { Terminal.out("… and \(differences - Self.shown) more; --json shows all\n") }
            let texts = counts.filter { $0.count > 0 }.map { "\($0.count) \($0.kind)" }
            Terminal.say("\(texts.joined(separator: ", ")); 'suanpan payment ID' shows a payment's outcome")
        }
        if differences > 0 { throw ExitCode(ExitStatus.failed) }
    }

    private struct Difference: Encodable {
        let difference, id: String
        let line: UInt32?
        let amount, booked: UInt64?
    }

    /// Writes one JSON object, with a line for each finding. The lines are not collected: there may be millions.
    private static func write(_ result: Reconciliation, after sums: [String: Int]) {
        Terminal.out("\(JSON.text(sums).dropLast()),\"findings\":[")
        // A terminal shows a line as it is only if the line begins with a bracket. So the commas are at the ends.
        var last: String?
        for finding in result {
            if let last { Terminal.out("\(last),") }
            last = JSON.text(
                Difference(
                    difference: finding.kind.rawValue, id: finding.idText, line: finding.line,
                    amount: finding.ownAmount, booked: finding.bookedAmount))
        }
        if let last { Terminal.out(last) }
        Terminal.out("]}")
    }

    private func currency(of participant: ParticipantID) async throws -> CurrencyCode {
        let client = try options.location.workspace.admin.asRegulator()
        defer { client.close() }
        let number = try await client.currency(of: participant)
        if let currency = CurrencyCode(number: number) { return currency }
        throw Failure(.notFound, "participant \(participant) has the currency \(number), which is not in ISO 4217")
    }

    private func fromCluster<Value>(_ query: () async throws -> Value) async throws -> Value {
        do {
            return try await query()
        } catch let error where Self.isFailure(error) {
            _ = Program.report(error)
            throw ExitCode(ExitStatus.unknown)
        }
    }

    /// Whether other commands end with the exit code 1 after this error. Here, 1 says that there are differences.
    private static func isFailure(_ error: any Error) -> Bool {
        if let error = error as? Failure { return error.exitCode == ExitStatus.failed }
        if case ClientError.misconfigured = error { return false }
        return error is ClientError || error is SettlementError
    }

    private func contents() throws -> [UInt8] {
        do { return try input.read(file, limit: .payments) } catch { throw Failure.usage("\(error)") }
    }

    private func fromFile<Value>(_ read: () throws -> Value) throws -> Value {
        do {
            return try read()
        } catch let errors as OwnPayments.Errors {
            let rest = errors.count - errors.list.count
            let lines =
                errors.list.map { "\(file): \($0)" } + (rest > 0 ? ["… and \(rest) more"] : [])
                + ["nothing was compared: correct these lines and run the command again"]
            throw Failure.usage(lines.joined(separator: "\n"))
        }
    }

    private static func row(_ finding: Reconciliation.Finding, _ currency: CurrencyCode) -> [String] {
        func text(_ amount: UInt64?) -> String { amount.map { Money($0, currency: currency.number).number } ?? "-" }
        return [
            finding.kind.rawValue, finding.idText, finding.line?.description ?? "-", text(finding.ownAmount),
            text(finding.bookedAmount),
        ]
    }
}
