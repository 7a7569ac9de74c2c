import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanText

struct CaseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "case", abstract: "List, show and close the cases that checks have opened.",
        discussion: """
            A case has all alerts of one rule about one account.

            Examples:
              suanpan pay --debtor 1 --account 4711 --creditor 2 --amount 49000.00
              suanpan pay --debtor 1 --account 4711 --creditor 2 --amount 49500.00
              suanpan pay --debtor 1 --account 4711 --creditor 2 --amount 49900.00
              suanpan oversight export --once
              suanpan oversight check --rule structuring
              suanpan oversight case list
              suanpan oversight trace --case 1
            """,
        subcommands: [CaseList.self, CaseShow.self, CaseClose.self])
}

struct CaseList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the open cases, the most urgent first.",
        discussion: """
            Accounts that several rules suspect come first, and then the larger amounts.

            Example:
              suanpan oversight case list --all
            """)
    @Flag(help: "Also list closed and superseded cases.") var all = false
    @OptionGroup var archive: ArchiveOptions
    @OptionGroup var output: OutputOptions

    func run() throws {
        let archive = try archive.open()
        guard let cases = try archive.cases() else {
            throw Failure(.notFound, "no rule has run on this archive: run 'suanpan oversight check'")
        }
        let shown = cases.ranked.filter { all || $0.status == .open }.map(CaseSummary.init)
        output.render(shown, text: shown.isEmpty ? "no case is open" : CaseSummary.table(shown[...]))
        output.remark(try archive.lastFullCheck())
    }
}

struct CaseShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show a case with its payments.",
        discussion: """
            Example:
              suanpan oversight case show 1
            """)
    @Argument(help: "The number of the case.") var number: Int
    @OptionGroup var archive: ArchiveOptions
    @OptionGroup var output: OutputOptions

    func run() throws {
        let one = try archive.open().findCase(number)
        let rows = one.payments.map { payment -> [String] in
            let direction = one.gets(payment) ? "in" : one.pays(payment) ? "out" : ""
            return [payment.time.iso, payment.id, direction, one.money(payment.amount).number]
        }
        var lines = [CaseSummary(one).line]
        lines.append("\(one.status); figure \(one.figure.grouped); alerts on \(one.days.joined(separator: ", "))")
        lines += one.closures.map { "closed at \($0.time.iso): \($0.reason)" }
        lines += ["", Table(["time", "payment", "", one.currency], rows: rows).text]
        if one.isCutShort { lines.append("there are more payments: query them with 'suanpan oversight sql'") }
        lines.append("'suanpan oversight trace --case \(number)' follows the money")
        output.render(one, text: lines.joined(separator: "\n"))
    }
}

struct CaseClose: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "close", abstract: "Close a case, with a reason.",
        discussion: """
            The case opens again if an alert names a new payment. Closing lifts no block.

            Example:
              suanpan oversight case close 1 --reason "instalments for a car"
            """)
    @Argument(help: "The number of the case.") var number: Int
    @Option(help: "Why it is closed. The case keeps this text.") var reason: String
    @OptionGroup var archive: ArchiveOptions
    @OptionGroup var output: OutputOptions

    func run() throws {
        guard !reason.allSatisfy(\.isWhitespace) else { throw Failure.usage("--reason is empty: say why") }
        let closed = try archive.open().closeCase(number, reason: reason, at: Clocks.wall())
        output.render(CaseSummary(closed), text: "case \(number) is closed")
    }
}

/// A case without its payments.
struct CaseSummary: Encodable {
    let number: Int
    let rule, account, currency, amount: String
    let participant: ParticipantID
    let status: Case.Status
    let isProvisional: Bool

    init(_ one: Case) {
        number = one.number
        rule = one.rule
        account = one.account
        currency = one.currency
        amount = "\(one.amount)"
        participant = one.participant
        status = one.status
        isProvisional = one.isProvisional
    }

    private var money: Money { Money(Int128(amount) ?? 0, currency: CurrencyCode(text: currency)?.number ?? 0) }

    var line: String {
        "case \(number): \(rule), \(account) at \(participant), \(money)" + (isProvisional ? ", provisional" : "")
    }

    static func table(_ cases: ArraySlice<CaseSummary>) -> String {
        let rows = cases.map { one -> [String] in
            let mark = one.status != .open ? "\(one.status)" : one.isProvisional ? "provisional" : ""
            return ["\(one.number)", one.rule, "\(one.participant)", one.account, "\(one.money)", mark]
        }
        return Table(["case", "rule", "at", "account", "amount", ""], rows: rows, right: [4]).text
    }
}
