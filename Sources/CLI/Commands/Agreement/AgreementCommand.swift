import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSimulatedBanks
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct AgreementCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agreement", abstract: "Manage the agreements (mandates) by which an institution debits a payer.",
        discussion: """
            The payer's bank keeps the agreements, and checks them when it authorises a debit. Here the banks are \
            simulated.

            Example:
              suanpan agreement show
            """,
        subcommands: [
            AgreementSign.self, AgreementSuspend.self, AgreementReinstate.self, AgreementRescind.self,
            AgreementShow.self,
        ])
}

struct AgreementSuspend: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suspend", abstract: "Suspend an agreement: the bank declines its debits for now.",
        discussion: AgreementChoice.examples(of: "suspend"))
    @OptionGroup var choice: AgreementChoice

    func run() throws { try choice.change(to: .suspended) }
}

struct AgreementReinstate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reinstate", abstract: "End the suspension of an agreement.",
        discussion: AgreementChoice.examples(of: "reinstate"))

    @OptionGroup var choice: AgreementChoice

    func run() throws { try choice.change(to: .active) }
}

struct AgreementRescind: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rescind", abstract: "End an agreement for ever.",
        discussion: AgreementChoice.examples(of: "rescind"))
    @OptionGroup var choice: AgreementChoice

    func run() throws { try choice.change(to: .rescinded) }
}

struct AgreementShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the agreements that the banks keep, or one of them.",
        discussion: """
            'signing' means that the bank has approved the signing, and does not know its outcome yet.

            Example:
              suanpan agreement show
            """)
    private static let shown = 50

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The agreement's number. Default: all agreements.") var number: UInt64?
    @OptionGroup var output: OutputOptions

    private struct Row: Encodable {
        let number, account, maximumAmount: UInt64
        let bank, institution: ParticipantID
        let validUntil: String?
        let status, signing: String
    }

    func run() async throws {
        let book = try AgreementBook(in: location.workspace)
        let rows = try (number.map { [try book.get($0)] } ?? book.all()).map {
            Row(
                number: $0.number, account: $0.account, maximumAmount: $0.maximumAmount, bank: $0.signing.debtor,
                institution: $0.signing.instructing,
                validUntil: $0.validUntil == .none ? nil : $0.validUntil.compactText,
                status: $0.status.rawValue, signing: "\($0.signing)")
        }
        let text = output.json ? "" : await text(rows)
        output.render(rows, text: text)
    }

    private func text(_ rows: [Row]) async -> String {
        let shown = rows.prefix(Self.shown)
        // While the cluster is down, there are no currencies and no names. But the agreements are in a file.
        let client = try? location.workspace.admin.asRegulator(timeout: .seconds(2))
        defer { client?.close() }
        let participants = (try? await client?.allParticipants()) ?? []
        let names = await ParticipantNames(of: shown.map(\.bank), in: location.workspace)
        func maximum(_ row: Row) -> String {
            if row.maximumAmount == 0 { return "-" }
            return participants.first { $0.id == row.bank }.map { "\(Money(row.maximumAmount, currency: $0.currency))" }
                ?? "\(row.maximumAmount.grouped) minor units"
        }
        let cells = shown.map {
            ["\($0.number)", names.label($0.bank), "\($0.institution)", maximum($0), $0.validUntil ?? "-", $0.status]
        }
        let header = ["number", "bank", "institution", "maximum", "until", "status"]
        let rest = rows.count - shown.count
        return Table(header, rows: cells, right: [3], left: [1]).shortening(column: 1).text
            + (rest > 0 ? "\n… and \(rest) more; --json shows all" : "")
    }
}

/// An agreement that the user has chosen by its number.
struct AgreementChoice: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The agreement's number, as 'suanpan agreement show' has it.") var number: UInt64
    @OptionGroup var output: OutputOptions

    private struct Result: Output {
        let agreement: UInt64
        let status: String

        var text: String { "agreement \(agreement) is \(status)" }
    }

    static func examples(of command: String) -> String {
        """
        Examples:
          suanpan agreement sign --debtor 17
          suanpan agreement \(command) $(suanpan agreement show | awk 'END {print $1}')
        """
    }

    func change(to status: Agreement.Status) throws {
        let book = try AgreementBook(in: location.workspace)
        let agreement = try book.get(number)
        guard agreement.status != .rescinded || status == .rescinded else {
            throw Failure(.notAllowed, "agreement \(number) is rescinded for ever: the payer can sign a new one")
        }
        guard agreement.status != .signing else {
            throw Failure(
                .notAllowed,
                "the bank does not know yet whether agreement \(number) was signed. When the bank runs, it queries the "
                    + "cluster once a second: then run the command again")
        }
        try book.change(agreement, to: status)
        output.render(Result(agreement: number, status: status.rawValue))
    }
}

extension AgreementBook {
    /// The agreements that the simulated banks of a cluster keep.
    convenience init(in workspace: Workspace) throws {
        guard workspace.hasCluster else { throw Failure.noCluster(workspace: workspace.root) }
        try self.init(path: workspace.agreementFile)
    }

    func get(_ number: UInt64) throws -> Agreement {
        if let agreement = try find(number) { return agreement }
        throw Failure(.notFound, "the banks keep no agreement \(number): 'suanpan agreement show' shows all of them")
    }
}
