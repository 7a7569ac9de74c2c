import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Participants
import Text
import Workload

struct AgreementCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agreement", abstract: "Manage the agreements (mandates) by which an institution debits a payer.",
        discussion: """
            The payer's bank keeps the agreements, and checks them when it authorises a debit. Here the banks are \
            simulated.

            Example:
              suanpan agreement show
            """,
        subcommands: [AgreementSign.self, AgreementSuspend.self, AgreementRescind.self, AgreementShow.self])
}

struct AgreementSuspend: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suspend", abstract: "Suspend an agreement: the bank declines its debits for now.",
        discussion: AgreementChoice.examples(of: "suspend"))
    @OptionGroup var choice: AgreementChoice
    @Flag(help: "End the suspension: the agreement is active again.") var end = false

    func run() throws { try choice.change(to: end ? .active : .suspended) }
}

struct AgreementRescind: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rescind", abstract: "End an agreement for ever.",
        discussion: AgreementChoice.examples(of: "rescind"))
    @OptionGroup var choice: AgreementChoice

    func run() throws { try choice.change(to: .rescinded) }
}

struct AgreementShow: ParsableCommand {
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
    @Flag(help: "Print JSON, with all agreements, their accounts and their signings.") var json = false

    func run() throws {
        let book = try AgreementBook(in: location.workspace)
        let agreements = try number.map { [try book.get($0, in: location.workspace)] } ?? book.all()
        if json { return Terminal.out("[" + agreements.map(Self.object).map(\.json).joined(separator: ",\n ") + "]") }
        let currencies = currencies()
        func maximum(_ one: Agreement) -> String {
            if one.maximumAmount == 0 { return "-" }
            return currencies[one.signing.debtor].map { "\(Money(one.maximumAmount, currency: $0))" }
                ?? "\(one.maximumAmount.grouped) minor units"
        }
        let names = ParticipantNames(of: agreements.prefix(Self.shown).map(\.signing.debtor), in: location.workspace)
        let rows = agreements.prefix(Self.shown).map { one in
            [
                "\(one.number)", names.label(one.signing.debtor), "\(one.signing.instructing)",
                maximum(one), Self.end(one) ?? "-", one.status.rawValue,
            ]
        }
        let header = ["number", "bank", "institution", "maximum", "until", "status"]
        Terminal.out(Table(header, rows: rows, right: [3], left: [1]).shortening(column: 1).text)
        let rest = agreements.count - rows.count
        if rest > 0 { Terminal.out("… and \(rest) more; --json shows all") }
    }

    /// The participants' currencies. There are none while the cluster is down, but the agreements are in a file.
    private func currencies() -> [ParticipantID: UInt16] {
        guard let client = try? Access.asRegulator(location.workspace, timeoutSeconds: 2) else { return [:] }
        defer { client.close() }
        let participants = (try? DirectoryContents(client).participants) ?? []
        return Dictionary(uniqueKeysWithValues: participants.map { ($0.id, $0.currency) })
    }

    private static func object(_ one: Agreement) -> JSONObject {
        [
            "number": one.number, "bank": one.signing.debtor.rawValue, "institution": one.signing.instructing.rawValue,
            "account": one.account, "maximumAmount": one.maximumAmount, "validUntil": end(one),
            "status": one.status.rawValue, "signing": "\(one.signing)",
        ]
    }

    private static func end(_ one: Agreement) -> String? {
        one.validUntil == .none ? nil : one.validUntil.compactText
    }
}

/// An agreement that the user has chosen by its number.
struct AgreementChoice: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The agreement's number, as 'suanpan agreement show' has it.") var number: UInt64

    static func examples(of command: String) -> String {
        """
        Examples:
          suanpan agreement sign --debtor 17
          suanpan agreement \(command) $(suanpan agreement show | awk 'END {print $1}')
        """
    }

    func change(to status: Agreement.Status) throws {
        let book = try AgreementBook(in: location.workspace)
        let agreement = try book.get(number, in: location.workspace)
        guard agreement.status != .rescinded || status == .rescinded else {
            throw LaunchError.failed("agreement \(number) is rescinded for ever: the payer can sign a new one")
        }
        guard agreement.status != .signing else {
            throw LaunchError.failed(
                "the bank does not know yet whether agreement \(number) was signed. When the bank runs, it queries the "
                    + "cluster once a second: then run the command again")
        }
        try book.change(agreement, to: status)
        Terminal.out("agreement \(number) is \(status.rawValue)")
    }
}

extension AgreementBook {
    /// The agreements that the simulated banks of a cluster keep.
    convenience init(in workspace: Workspace) throws {
        guard workspace.hasCluster else { throw LaunchError.noCluster(workspace: workspace.root) }
        try self.init(path: workspace.agreementFile)
    }

    func get(_ number: UInt64, in workspace: Workspace) throws -> Agreement {
        if let agreement = try find(number) { return agreement }
        throw LaunchError.failed(
            "the banks keep no agreement \(number): 'suanpan agreement show\(workspace.flag)' shows all of them")
    }
}
