import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanProducts
import SuanpanText

struct QRCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "qr", abstract: "Make, read and pay QR codes, and close their bills.",
        discussion: """
            Each command calls a gateway with the key of one participant: the acquirer or the wallet.

            Example:
              suanpan qr make --merchant 5005 --amount 19.99 --bill INV-1
            """,
        subcommands: [QRMake.self, QRRead.self, QRPay.self, QRClose.self])
}

struct QRRead: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "read",
        abstract: "Show what a QR code says.",
        discussion: """
            If the directory knows the merchant, the name comes from there. A code that differs from its registered \
            bill is refused, and so is that of a merchant that nobody may pay.

            Examples:
              suanpan qr make --merchant 5005 --json | cut -d'"' -f4 > code.txt
              suanpan qr read "$(cat code.txt)"
            """)
    @Argument(help: "The QR code's text, in quotes.") var code: String
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @OptionGroup var options: PaymentOptions

    func run() async throws {
        var facts = CodeFacts()
        switch try Code(code) {
        case .merchant, .payer:
            let gateway = try GatewayClient(as: nil, options, address: gateway)
            defer { gateway.close() }
            let read = try await gateway.read(code)
            facts = CodeFacts(
                merchant: read.merchant.flatMap { UInt64($0) }.map { MerchantID($0) }, name: read.name, city: read.city,
                acquirer: read.acquirer, wallet: read.wallet, currency: read.currency,
                amount: read.amount.flatMap { UInt64($0) }, bill: read.bill, expires: read.expires)
        // The directory does not know the merchant. So these are the words of whoever has made the code.
        case .foreign(let code):
            facts = CodeFacts(
                name: code.name, city: code.city, wallets: code.wallets, currency: code.currency.letters,
                amount: code.amount)
        }
        options.output.render(facts)
        if facts.wallets != nil { Terminal.note("\(CodeError.otherWallets)") }
    }
}

/// What a QR code says. Each kind of code has some of these.
private struct CodeFacts: Output {
    var merchant: MerchantID?
    var name, city: String?
    var acquirer, wallet: ParticipantID?
    var wallets: [String]?
    var currency: String?
    var amount: UInt64?
    var bill, expires: String?

    var text: String {
        let number = currency.flatMap { CurrencyCode(letters: $0) }?.number ?? 0
        let rows: [(String, (any CustomStringConvertible)?)] = [
            ("merchant", merchant), ("name", name), ("city", city), ("acquirer", acquirer),
            ("wallet", wallet), ("wallets", wallets?.joined(separator: ", ")), ("currency", currency),
            ("amount", amount.map { Money($0, currency: number) }), ("bill", bill), ("expires", expires),
        ]
        return Table(rows: rows.compactMap { name, value in value.map { [name, $0.description] } }).text
    }
}

extension GatewayClient {
    /// A payer's code has only its wallet.
    struct Reading: Decodable {
        let merchant, name, city, currency, amount, bill, expires: String?
        let acquirer, wallet: ParticipantID?
    }

    func read(_ code: String) async throws -> Reading {
        try await JSON.decode(Reading.self, from: send(.POST, "/v1/codes/read", ["code": code]))
    }
}

extension SuanpanClient {
    /// What the directory says about a merchant.
    func known(_ merchant: MerchantID) async throws -> Merchant {
        if let known = try await self.merchant(merchant) { return known }
        throw QRRefusal.unknownMerchant(merchant)
    }

    /// The currency in which a merchant is paid. Only its acquirer, regulators and operators may query it.
    func currency(of merchant: Merchant) async throws -> CurrencyCode {
        let number = try await position(of: merchant.acquirer).currency
        if let currency = CurrencyCode(number: number) { return currency }
        throw Failure(
            .notFound,
            "acquirer \(merchant.acquirer) has the currency \(number), and ISO 4217 has none with this number")
    }
}

extension Failure {
    init(_ refusal: QRRefusal) {
        self =
            switch refusal {
            case .unknownMerchant(let id):
                Failure(
                    .notFound, "there is no merchant \(id): 'suanpan participants list --merchants' shows all of them")
            case .inactiveMerchant(let shop):
                Failure(.notAllowed, "merchant \(shop.id) is \(shop.status), so nobody may pay it")
            case .amountMissing: .usage("missing: --amount, because the code leaves it to the payer")
            case .otherAmount(let units, let currency):
                .usage("the QR code says \(Money(units, currency: currency.number)): leave out --amount")
            case .otherCurrency(let code):
                .usage("the QR code has the currency \(code.letters): correct the amount and --currency")
            case .otherAcquirer(let id): Failure(.notAllowed, "merchant \(id) has another acquirer")
            case .billExists:
                Failure(
                    .idConflict, "the acquirer has a bill of today with this name and other terms: take another name")
            }
    }
}
