import ArgumentParser
import ClearingModel
import Codes
import CommandSupport
import LocalCluster
import SuanpanClient
import Text
import Wire

struct QRCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "qr", abstract: "Make, read and pay QR codes.",
        discussion: """
            Example:
              suanpan qr make --merchant 5001 --amount 19.99 --bill 42
            """,
        subcommands: [QRMake.self, QRRead.self, QRPay.self])
}

struct QRRead: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "read",
        abstract: "Show what a QR code says.",
        discussion: """
            If the directory knows the merchant, the name comes from there.

            Examples:
              suanpan qr make --merchant 5001 --json | cut -d'"' -f4 > code.txt
              suanpan qr read "$(cat code.txt)"
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The QR code's text, in quotes.") var code: String
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let code = try Code(code)
        let fields: [(String, any JSONValue)] =
            switch code {
            case .merchant(let code): try describe(code)
            case .foreign(let code): describe(code)
            // Only the wallet knows whose code it is.
            case .payer(let code): [("wallet", code.wallet.institution.rawValue)]
            }
        Terminal.out(json ? JSONObject(fields).json : Table(rows: fields.map { [$0, Self.text($1)] }).text)
        if case .foreign = code { Terminal.note("\(CodeError.otherWallets)") }
    }

    private func describe(_ code: MerchantCode) throws -> [(String, any JSONValue)] {
        let client = try Access.asRegulator(location.workspace)
        defer { client.close() }
        let shop = try client.known(code.merchant, in: location.workspace)
        var fields: [(String, any JSONValue)] = [
            ("merchant", shop.id.rawValue), ("name", shop.name), ("city", shop.city), ("status", "\(shop.status)"),
            ("acquirer", shop.acquirer.rawValue), ("currency", code.currency.letters),
        ]
        if let amount = code.amount { fields.append(("amount", Money(amount, currency: code.currency.number))) }
        if let bill = code.bill { fields.append(("bill", bill)) }
        return fields
    }

    /// The directory does not know the merchant. So these are the words of whoever has made the code.
    private func describe(_ code: PrintedCode) -> [(String, any JSONValue)] {
        var fields: [(String, any JSONValue)] = [
            ("name", code.name), ("city", code.city), ("wallets", code.wallets), ("currency", code.currency.letters),
        ]
        if let amount = code.amount { fields.append(("amount", Money(amount, currency: code.currency.number))) }
        return fields
    }

    private static func text(_ value: any JSONValue) -> String {
        switch value {
        case let words as [String]: words.joined(separator: ", ")
        case let money as Money: money.description
        default: value as? String ?? value.json
        }
    }
}

extension SuanpanClient {
    /// What the directory says about a merchant.
    func known(_ merchant: MerchantID, in workspace: Workspace) throws -> Merchant {
        if let known = try self.merchant(merchant) { return known }
        throw LaunchError.failed(
            "there is no merchant \(merchant): 'suanpan participants list --merchants\(workspace.flag)' shows all of "
                + "them")
    }

    /// The currency in which a merchant is paid. Only regulators and operators may query it.
    func currency(of merchant: Merchant) throws -> CurrencyCode {
        let number = try position(of: merchant.acquirer).currency
        if let currency = CurrencyCode(number: number) { return currency }
        throw LaunchError.failed(
            "acquirer \(merchant.acquirer) has the currency \(number), and ISO 4217 has none with this number")
    }
}

extension WalletGroup {
    /// Reads the option `--wallet`.
    init(flag option: ParticipantOption?, in workspace: Workspace) throws {
        let institution = try (option ?? .first).id(in: workspace, flag: "--wallet")
        guard let known = WalletGroup.run(by: institution) else {
            let all = WalletGroup.all.map { "\($0.institution)" }.joined(separator: ", ")
            throw FlagError("--wallet \(institution): only these institutions run wallets: \(all)")
        }
        self = known
    }
}
