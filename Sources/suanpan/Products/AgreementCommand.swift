import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Text
import Workload

struct AgreementCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agreement", abstract: "Agreements by which an institution debits a payer's account.",
        discussion: """
            The payer's bank keeps the agreements, and compares each debit with them when it is asked. Here the banks \
            are simulated.
            """,
        subcommands: [AgreementSign.self, AgreementSuspend.self, AgreementRescind.self, AgreementShow.self])
}

struct AgreementSuspend: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suspend", abstract: "The payer tells the bank to refuse all debits for now.")
    @OptionGroup var choice: AgreementChoice
    @Flag(help: "End the suspension: the agreement counts again.") var end = false

    func run() throws { try choice.change(to: end ? .active : .suspended) }
}

struct AgreementRescind: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rescind", abstract: "The payer or the institution ends the agreement for ever.")
    @OptionGroup var choice: AgreementChoice

    func run() throws { try choice.change(to: .rescinded) }
}

struct AgreementShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "The agreements that the banks keep, or one of them.",
        discussion: """
            'signing' means that the bank has said yes, and does not know yet whether the signing was accepted.
            """)
    private static let shown = 50

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The agreement's number. Default: all agreements.") var number: UInt64?
    @Flag(help: "Print JSON, with all agreements, their accounts and their signings.") var json = false

    func run() throws {
        let book = try AgreementBook(in: location.directory)
        let agreements = try number.map { [try book.get($0, in: location.directory)] } ?? book.all()
        if json { return Terminal.out("[" + agreements.map(Self.object).map(\.json).joined(separator: ",\n ") + "]") }
        let rows = agreements.prefix(Self.shown).map { one in
            [
                "\(one.number)", "\(one.signing.debtor)", "\(one.signing.instructing)",
                one.maximumAmount == 0 ? "-" : "\(one.maximumAmount)", Self.end(one) ?? "-", one.status.rawValue,
            ]
        }
        Terminal.out(Table(["number", "bank", "institution", "largest amount", "until", "status"], rows: rows).text)
        let rest = agreements.count - rows.count
        if rest > 0 { Terminal.out("… and \(rest) more; --json shows all") }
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

    func change(to status: Agreement.Status) throws {
        let book = try AgreementBook(in: location.directory)
        let agreement = try book.get(number, in: location.directory)
        guard agreement.status != .rescinded || status == .rescinded else {
            throw LaunchError.failed("agreement \(number) is rescinded for ever: the payer can sign a new one")
        }
        guard agreement.status != .signing else {
            throw LaunchError.failed(
                "the bank does not know yet whether agreement \(number) was signed. When the bank runs, it asks the "
                    + "cluster once a second: then type the command again")
        }
        try book.change(agreement, to: status)
        Terminal.out("agreement \(number) is \(status.rawValue)")
    }
}

extension AgreementBook {
    /// The agreements that the simulated banks of a cluster keep.
    convenience init(in directory: Workspace) throws {
        guard directory.hasCluster else { throw LaunchError.noCluster(directory: directory.root) }
        try self.init(path: directory.agreementFile)
    }

    func get(_ number: UInt64, in directory: Workspace) throws -> Agreement {
        if let agreement = try find(number) { return agreement }
        throw LaunchError.failed(
            "the banks keep no agreement \(number): 'suanpan agreement show\(directory.flag)' shows all of them")
    }
}
