import ArgumentParser
import ClearingModel
import ClientConnection
import CommandSupport
import Foundation
import LocalCluster
import Settlement
import Text
import Wire

/// Whose payments of which window.
struct StatementOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The number of a closed window.") var window: UInt32

    func statement(of participant: UInt32) throws -> Statement {
        guard participant > 0 else { throw FlagError("participant 0: participants are numbered from 1") }
        guard window > 0 else { throw FlagError("--window 0: windows are numbered from 1") }
        let (statement, sums) = try StatementReader.read(
            ParticipantID(participant), WindowID(window), in: location.directory)
        Terminal.note(
            "window \(window), participant \(participant): debits \(sums.debits) in "
                + "\(sums.debitCount.counted("payment")), credits \(sums.credits) in "
                + "\(sums.creditCount.counted("payment")). The window is settled with these sums")
        return statement
    }
}

struct StatementCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "statement", abstract: "Write what a participant has paid and received in a closed window.",
        discussion: "Money is in minor units. Deposits and withdrawals are in no window.")
    @Argument(help: "The participant's number.") var participant: UInt32
    @OptionGroup var options: StatementOptions
    @Flag(help: "Print a line of JSON for each payment.") var json = false

    func run() throws {
        try options.statement(of: participant).write(asJSON: json) { Terminal.out(lines: $0) }
    }
}

struct ReconcileCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reconcile", abstract: "Compare a participant's own list of payments with its statement.",
        discussion: """
            FILE is CSV. Its first line names the columns, and two of them are 'id' and 'amount'. Amounts are in minor \
            units. If there is a column 'type', it says 'debit' or 'credit'. What 'suanpan window statement' writes is such a \
            file.

            missing: the cluster has booked the payment, and FILE does not have it.
            extra: FILE has the payment, and the cluster has not booked it in this window.
            twice: an earlier line of FILE has the same payment.
            different: the amounts differ.
            opposite: FILE has a debit where the cluster has a credit, or the other way round.

            Exit codes: 0 no difference, 1 differences, 2 the cluster cannot give the statement now, 64 FILE cannot be \
            read, or has mistakes.
            """)
    private static let shown = 50

    @Argument(help: "The participant's list.", completion: .file(extensions: ["csv"])) var file: String
    @Option(help: "The participant's number.") var participant: UInt32
    @OptionGroup var options: StatementOptions
    @Flag(help: "Print JSON, with all differences.") var json = false

    func run() throws {
        let own = try ownPayments()
        let result = Reconciliation(own, try statement())
        let counts = Reconciliation.Finding.Kind.allCases.map { (kind: $0.rawValue, count: result.count($0)) }
        let differences = counts.reduce(0) { $0 + $1.count }
        if json {
            let payments: JSONObject = ["payments": own.payments.count]
            Self.write(result, after: payments + JSONObject(counts.map { ($0.kind, $0.count) }))
        } else if differences == 0 {
            Terminal.out("no difference: \(own.payments.count.counted("payment"))")
        } else {
            let header = ["difference", "payment", "line", "in the file", "booked"]
            Terminal.out(Table(header, rows: result.prefix(Self.shown).map(Self.row)).text)
            if differences > Self.shown { Terminal.out("… and \(differences - Self.shown) more; --json shows all\n") }
            let texts = counts.filter { $0.count > 0 }.map { "\($0.count) \($0.kind)" }
            Terminal.out("\(texts.joined(separator: ", ")); 'suanpan payment ID' says what became of a payment")
        }
        if differences > 0 { throw ExitCode(ExitStatus.failed) }
    }

    /// Writes one JSON object, with a line for each finding. The lines are not collected: there may be millions.
    private static func write(_ result: Reconciliation, after sums: JSONObject) {
        Terminal.out("\(sums.json.dropLast()), \"findings\": [")
        // A terminal shows a line as it is only if the line begins with a bracket. So the commas are at the ends.
        var last: String?
        for finding in result {
            if let last { Terminal.out("\(last),") }
            last = object(finding).json
        }
        if let last { Terminal.out(last) }
        Terminal.out("]}")
    }

    private func statement() throws -> Statement {
        do {
            return try options.statement(of: participant)
        } catch let error where Self.isFailure(error) {
            Terminal.note("suanpan: \(error)")
            throw ExitCode(ExitStatus.unknown)
        }
    }

    /// Whether other commands end with the exit code 1 after this error. Here, 1 says that there are differences.
    private static func isFailure(_ error: any Error) -> Bool {
        if let error = error as? LaunchError { return error.exitCode == ExitStatus.failed }
        return error is ClientError || error is SettlementError
    }

    private func ownPayments() throws -> OwnPayments {
        guard access("\(file)/", F_OK) != 0 else { throw FlagError("\(file) cannot be read: it is a directory") }
        let data: Data
        do {
            data = try Data(contentsOf: URL(fileURLWithPath: file), options: .alwaysMapped)
        } catch {
            throw FlagError("\(file) cannot be read: \(error.localizedDescription)")
        }
        do {
            return try data.withUnsafeBytes { try OwnPayments(csv: $0, of: ParticipantID(participant)) }
        } catch let errors as OwnPayments.Errors {
            let rest = errors.count - errors.list.count
            let lines =
                errors.list.map { "\(file): \($0)" } + (rest > 0 ? ["… and \(rest) more"] : [])
                + ["nothing was compared: mend these lines and run the command again"]
            throw FlagError(lines.joined(separator: "\n"))
        }
    }

    private static func object(_ finding: Reconciliation.Finding) -> JSONObject {
        [
            "difference": finding.kind.rawValue, "id": "\(finding.id)", "line": finding.line,
            "amount": finding.ownAmount, "booked": finding.bookedAmount,
        ]
    }

    private static func row(_ finding: Reconciliation.Finding) -> [String] {
        func text(_ number: UInt64?) -> String { number.map(\.description) ?? "-" }
        return [
            finding.kind.rawValue, "\(finding.id)", text(finding.line.map { UInt64($0) }), text(finding.ownAmount),
            text(finding.bookedAmount),
        ]
    }
}
