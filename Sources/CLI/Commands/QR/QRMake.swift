import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct QRMake: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "make", abstract: "Make the QR code that a merchant or a payer presents.",
        discussion: """
            All wallets can read a merchant's QR code (EMVCo). With --bill it is dynamic: it is paid once, and expires \
            when its business day closes. Otherwise it is static. A payer's QR code is good for one purchase, within \
            a minute.

            Examples:
              suanpan qr make --merchant 5001 --amount 19.99 --bill INV-1
              suanpan qr make --payer 17:9001
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "A merchant's number in the directory.") var merchant: MerchantID?
    @Option(help: "In a merchant's code: the amount, as in 19.99 (default: the payer enters it).")
    var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the merchant's currency).") var currency: CurrencyOption?
    @Option(help: "In a merchant's code: the bill, as in INV-1.") var bill: String?
    @Option(help: "A payer's bank and account: BANK:ACCOUNT, as in 17:9001.") var payer: CustomerAccount?
    @Option(help: "In a payer's code: the institution that runs the wallet (default: 1).") var wallet:
        ParticipantOption?
    @Option(help: "Also draw the code into this file.", completion: .file(extensions: ["svg"])) var svg: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        guard (merchant == nil) != (payer == nil) else {
            throw Failure.usage("give --merchant or --payer, and not both: whose code is it?")
        }
        if payer != nil, amount != nil || currency != nil || bill != nil {
            throw Failure.usage("--amount, --currency and --bill go with --merchant")
        }
        if merchant != nil, wallet != nil { throw Failure.usage("--wallet goes with --payer") }
        if let bill, !MerchantCode.isBill(bill) {
            throw Failure.usage("--bill: give 1 to 25 printable ASCII characters, as in INV-1")
        }
        let wallet = try await WalletGroup(flag: wallet, in: location.workspace)
        let bank = try await payer?.bank.id(in: location.workspace, flag: "--payer")
        try OutputFile.requireWritable(svg, flag: "svg")
        let client = try location.workspace.admin.asRegulator()
        defer { client.close() }
        if let merchant {
            let shop = try await client.known(merchant)
            let own = try await client.currency(of: shop)
            try currency?.require(own.number, of: "merchant \(shop.id)")
            let units = try amount?.minorUnits(in: own.number)
            if let units, !(1...Limits.maximumAmount).contains(units) {
                let largest = Money(Limits.maximumAmount, currency: own.number)
                throw Failure.usage("--amount: a code asks for more than 0, and for at most \(largest)")
            }
            let day = bill == nil ? nil : try await client.payableDay(of: client.topology.slots.home(of: shop.acquirer))
            let code = MerchantCode(merchant: shop.id, currency: own, amount: units, bill: bill, day: day)
            let example = amount == nil ? " --amount \(Money(1_999, currency: own.number).decimal)" : ""
            try show(code.text(for: shop), for: "\(shop.name), \(shop.city)", options: "--from 17:9001\(example)")
        } else if let payer, let bank {
            let code = try await issue(
                by: wallet, to: payer.account.token(at: bank, in: location.workspace), at: bank, client)
            try show(code.text, for: "a customer of bank \(bank)", options: "--merchant 5001 --amount 19.99")
        }
    }

    /// Makes a code, and lets the wallet remember whose it is.
    private func issue(
        by wallet: WalletGroup, to account: UInt64, at bank: ParticipantID, _ client: SuanpanClient
    ) async throws -> PayerCode {
        var random = SystemRandomNumberGenerator()
        let code = PayerCode(of: wallet, using: &random)
        let id = try await client.newID(debtor: bank, instructing: wallet.institution)
        let end = Clocks.wall().milliseconds + 60_000
        // If today was closed early, the payment belongs to tomorrow, and the code is good until midnight.
        let midnight = client.topology.calendar.start(of: id.day).milliseconds
        let issued = IssuedCode(
            payment: id, account: account, acceptBy: end > midnight ? UInt32(end - midnight) : 1)
        try location.workspace.remember(code.text, issued)
        return code
    }

    /// - Parameters:
    ///   - owner: who shows the code.
    ///   - options: an example of what somebody needs to pay with the code.
    private func show(_ text: String, for owner: String, options: String) throws {
        guard let picture = QRCode(text) else {
            throw Failure(.invalidQRCode, "the text has \(text.utf8.count) bytes, too many for a QR code")
        }
        if let svg { try OutputFile.write(picture.svg, to: svg) }
        let lines = [
            picture.picture(hasColours: Terminal.hasColours), "The QR code of \(owner). To pay with it, for example:",
            "  suanpan qr pay \(text.shellWord) \(options)",
        ]
        output.render(["code": text], text: lines.joined(separator: "\n"))
    }
}
