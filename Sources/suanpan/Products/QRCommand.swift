import ArgumentParser
import ClearingModel
import ClientConnection
import Codes
import CommandSupport
import LocalCluster
import Text
import Wire

struct QRCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "qr", abstract: "Codes that merchants and payers show: make and read codes, and pay with them.",
        subcommands: [QRMake.self, QRRead.self, QRPay.self])
}

struct QRRead: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "read",
        abstract: "What a code says. If the directory knows the merchant, the name comes from there.")
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The text of the code, in quotes.") var code: String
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
        let client = try Access.asRegulator(location.directory)
        defer { client.close() }
        let shop = try client.known(code.merchant, in: location.directory)
        var fields: [(String, any JSONValue)] = [
            ("merchant", shop.id.rawValue), ("name", shop.name), ("city", shop.city), ("status", "\(shop.status)"),
            ("acquirer", shop.acquirer.rawValue), ("currency", code.currency.letters),
        ]
        if let amount = code.amount { fields.append(("amount", Price(units: amount, currency: code.currency))) }
        if let bill = code.bill { fields.append(("bill", bill)) }
        return fields
    }

    /// The directory does not know the merchant. So these are the words of whoever has made the code.
    private func describe(_ code: PrintedCode) -> [(String, any JSONValue)] {
        var fields: [(String, any JSONValue)] = [
            ("name", code.name), ("city", code.city), ("wallets", code.wallets), ("currency", code.currency.letters),
        ]
        if let amount = code.amount { fields.append(("amount", Price(units: amount, currency: code.currency))) }
        return fields
    }

    private static func text(_ value: any JSONValue) -> String {
        switch value {
        case let words as [String]: words.joined(separator: ", ")
        case let price as Price: price.description
        default: value as? String ?? value.json
        }
    }
}

/// An amount as people write it, as in `19.99 CNY`. In JSON it is a number of minor units.
struct Price: JSONValue, CustomStringConvertible {
    let units: UInt64
    let currency: CurrencyCode

    var description: String { "\(DecimalAmount.text(UInt128(units), places: currency.places)) \(currency.letters)" }
    var json: String { "\(units)" }
}

extension SuanpanClient {
    /// What the directory says about a merchant.
    func known(_ merchant: MerchantID, in directory: Workspace) throws -> Merchant {
        if let known = try self.merchant(merchant) { return known }
        throw LaunchError.failed(
            "there is no merchant \(merchant): 'suanpan participants list --merchants\(directory.flag)' shows all of "
                + "them")
    }

    /// The currency in which a merchant is paid. Only regulators and operators may ask.
    func currency(of merchant: Merchant) throws -> CurrencyCode {
        let number = try position(of: merchant.acquirer).currency
        if let currency = CurrencyCode(number: number) { return currency }
        throw LaunchError.failed(
            "acquirer \(merchant.acquirer) has the currency \(number), and ISO 4217 has none with this number")
    }
}

extension WalletGroup {
    /// Reads the option `--wallet`.
    init(flag institution: UInt32) throws(FlagError) {
        guard let known = WalletGroup.run(by: ParticipantID(institution)) else {
            let all = WalletGroup.all.map { "\($0.institution)" }.joined(separator: ", ")
            throw FlagError("--wallet \(institution): only these institutions run wallets: \(all)")
        }
        self = known
    }
}
