import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanText

struct QRMake: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "make", abstract: "Make the QR code that a merchant or a payer presents.",
        discussion: """
            All wallets can read a merchant's QR code (EMVCo). With --bill, the acquirer registers a bill, which is \
            paid once. Otherwise the code is static.

            A payer's QR code is good for one payment. The till scans it, and sends it to its wallet with a bill \
            (--payer-code).

            It calls a gateway with the key of the merchant's acquirer, or of the wallet.

            Examples:
              suanpan qr make --merchant 5005 --amount 19.99 --bill INV-1
              suanpan qr make --wallet 3001
            """)
    @Option(help: "A merchant's number in the directory.") var merchant: MerchantID?
    @Option(help: "In a merchant's code: the amount, as in 19.99 (default: the payer enters it).")
    var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the merchant's currency).") var currency: CurrencyOption?
    @Option(help: "Register a bill with this name, as in INV-1.") var bill: String?
    @Option(help: "How long the bill can be paid, 1s to 24h (default: 15m).") var expiresIn: DurationOption?
    @Option(help: "A payer's code that the till has scanned. Its wallet is asked to pay the bill.")
    var payerCode: String?
    @Option(help: GatewayClient.addressHelp) var gateway: String?
    @Option(help: "Make a payer's code: the participant that runs the payer's wallet.") var wallet: ParticipantOption?
    @Option(name: .customLong("out"), help: "Also draw the code into this SVG file.", completion: .file())
    var svg: String?
    @OptionGroup var options: PaymentOptions

    private struct Order: Encodable {
        let merchant, amount, currency: String
        let expiresIn: UInt32
    }
    private struct Made: Decodable { let code: String }

    /// In seconds.
    private var lifetime: UInt32 {
        expiresIn.map { UInt32(clamping: $0.duration.components.seconds) } ?? BillOrder.defaultLifetime
    }

    func run() async throws {
        guard (merchant == nil) != (wallet == nil) else {
            throw Failure.usage("give --merchant or --wallet, and not both: whose code is it?")
        }
        if wallet != nil, amount != nil || currency != nil || bill != nil {
            throw Failure.usage("--amount, --currency and --bill go with --merchant")
        }
        if let bill {
            guard BillName(bill) != nil else { throw Failure.usage("--bill: give \(BillName.form), as in INV-1") }
            guard amount != nil else { throw Failure.usage("missing: --amount, because a bill has one") }
            guard (1...86_400).contains(lifetime) else { throw Failure.usage("--expires-in: give 1s to 24h") }
        } else if expiresIn != nil || payerCode != nil {
            throw Failure.usage("--expires-in and --payer-code go with --bill")
        }
        try OutputFile.requireWritable(svg, flag: "out")
        if let merchant {
            let reader = try GatewayClient(as: nil, options, address: gateway)
            defer { reader.close() }
            try await makeCode(of: reader.merchant(merchant))
        } else if let wallet = try await wallet?.id(in: options.workspace, flag: "--wallet") {
            let gateway = try GatewayClient(as: wallet, options, address: gateway)
            defer { gateway.close() }
            let profile = try await gateway.caller().participants.first { $0.participant == wallet }
            guard let prefix = profile?.codePrefix else {
                try await gateway.requireMember(wallet)
                throw Failure(
                    .notFound,
                    "participant \(wallet) has no prefix for payers' codes: "
                        + "'suanpan participants set \(wallet) --code-prefix DIGITS' gives it one")
            }
            var random = SystemRandomNumberGenerator()
            let code = PayerCode(prefix: prefix, using: &random)
            try show(code.text, for: "a customer of participant \(wallet)", example: "--from BANK:ACCOUNT")
        }
    }

    private func makeCode(of shop: Merchant) async throws {
        let gateway = try GatewayClient(as: shop.acquirer, options, address: gateway)
        defer { gateway.close() }
        let own = try await gateway.currency(of: shop.acquirer)
        try currency?.require(own, of: "merchant \(shop.id)")
        let units = try amount?.minorUnits(in: own)
        if let units, !(1...Limits.maximumAmount).contains(units) {
            let largest = Money(Limits.maximumAmount, currency: own)
            throw Failure.usage("--amount: a code asks for more than 0, and for at most \(largest)")
        }
        let owner = "\(shop.name), \(shop.city)"
        let example = "--from 3001:9001" + (amount == nil ? " --amount \(Money(1_999, currency: own).decimal)" : "")
        guard let bill, let units else {
            let made = try await JSON.decode(Made.self, from: gateway.send(.GET, "/v1/merchants/\(shop.id)/code"))
            var code = try MerchantCode(made.code)
            code.amount = units
            return try show(code.text(for: shop), for: owner, example: example)
        }
        let path = try await GatewayBill.path(bill, at: shop.acquirer, on: gateway.caller().day)
        let order = Order(merchant: "\(shop.id)", amount: "\(units)", currency: Money.letters(own), expiresIn: lifetime)
        let made = try await GatewayBill(gateway.send(.PUT, path, order))
        if made.isFinal { Terminal.note("this bill is \(made.status) already: a new one needs another name") }
        guard let code = made.code else { throw CodeError.unregistered }
        // The till gets the code first, so it can close the bill whatever becomes of the notice.
        try show(code, for: owner, example: example)
        if let payerCode { try await gateway.call(.PUT, "\(path)/payer-code", ["payerCode": payerCode]) }
    }

    /// - Parameters:
    ///   - owner: who shows the code.
    ///   - example: the options that somebody needs to pay with the code.
    private func show(_ text: String, for owner: String, example: String) throws {
        guard let picture = QRCode(text) else {
            throw Failure(.invalidQRCode, "the text has \(text.utf8.count) bytes, too many for a QR code")
        }
        // Whoever has a payer's code can spend it.
        if let svg { try OutputFile.write(picture.svg, to: svg, isPublic: wallet == nil) }
        let lines = [
            picture.picture(hasColours: Terminal.hasColours), "The QR code of \(owner). To pay with it, for example:",
            "  suanpan qr pay \(text.shellWord) \(example)",
        ]
        options.output.render(["code": text], text: lines.joined(separator: "\n"))
    }
}
