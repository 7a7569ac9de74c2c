import ArgumentParser
import ClearingModel
import ClientConnection
import Codes
import CommandSupport
import LocalCluster
import Text

struct QRMake: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "make", abstract: "Make the code that a merchant or a payer shows.",
        discussion: """
            For bill 42 of 19.99, and for the customer of bank 17 with account 9001:
              suanpan qr make --merchant 5001 --amount 1999 --bill 42
              suanpan qr make --payer 17:9001

            All wallets can read a merchant's code. With --bill, the code is for one purchase. Without it, the code is \
            for many. A payer's code is good for one purchase, within a minute.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "A merchant's number in the directory.") var merchant: UInt64?
    @Option(help: "In a merchant's code: how much to pay, in minor units (default: the payer says it).")
    var amount: UInt64?
    @Option(help: "In a merchant's code: the number of the bill.") var bill: UInt64?
    @Option(help: "A payer's bank and account: BANK:ACCOUNT.") var payer: String?
    @Option(help: "In a payer's code: the institution that runs the wallet (default: 1).") var wallet: UInt32?
    @Option(help: "Also draw the code into this file.", completion: .file(extensions: ["svg"])) var svg: String?
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        guard (merchant == nil) != (payer == nil) else {
            throw FlagError("give --merchant or --payer, and not both: whose code is it?")
        }
        if payer != nil, amount != nil || bill != nil { throw FlagError("--amount and --bill go with --merchant") }
        if merchant != nil, wallet != nil { throw FlagError("--wallet goes with --payer") }
        try checkAmount(amount)
        let wallet = try WalletGroup(flag: wallet ?? 1)
        let account = try payer.map { try CustomerAccount($0, flag: "payer") }
        try LoadSetup.requireWritable(svg, flag: "svg")
        let client = try Access.asRegulator(location.directory)
        defer { client.close() }
        if let merchant {
            let shop = try client.known(MerchantID(merchant), in: location.directory)
            let code = MerchantCode(
                merchant: shop.id, currency: try client.currency(of: shop), amount: amount, bill: bill)
            try show(code.text(for: shop), for: "\(shop.name), \(shop.city)", options: "--from 17:9001")
        } else if let account {
            let code = try issue(by: wallet, to: account, client)
            try show(
                code.text, for: "a customer of bank \(account.bank)", options: "--merchant 5001 --amount 1999")
        }
    }

    /// Makes a code, and lets the wallet remember whose it is.
    private func issue(
        by wallet: WalletGroup, to account: CustomerAccount, _ client: SuanpanClient
    ) throws -> PayerCode {
        var random = SystemRandomNumberGenerator()
        let code = PayerCode(of: wallet, using: &random)
        let id = try client.newID(debtor: account.bank, instructing: wallet.institution)
        let end = Clocks.wall().milliseconds + 60_000
        // If today was closed early, the payment belongs to tomorrow, and the code is good until midnight.
        let midnight = client.topology.calendar.start(of: id.day).milliseconds
        let issued = IssuedCode(
            payment: id, account: account.number, acceptBy: end > midnight ? UInt32(end - midnight) : 1)
        try location.directory.remember(code.text, issued)
        return code
    }

    /// - Parameters:
    ///   - owner: who shows the code.
    ///   - options: an example of what somebody needs to pay with the code.
    private func show(_ text: String, for owner: String, options: String) throws {
        guard let picture = QRCode(text) else {
            throw LaunchError.failed("the code has \(text.utf8.count) bytes, too many for a picture")
        }
        if let svg { try LoadSetup.write(picture.svg, to: svg) }
        if json { return Terminal.out((["code": text] as JSONObject).json) }
        Terminal.out(picture.picture(hasColours: Terminal.hasColours))
        Terminal.out("The code of \(owner). To pay with it, for example:")
        Terminal.out("  suanpan qr pay \(text.shellWord) \(options)\(location.directory.flag)")
    }
}
