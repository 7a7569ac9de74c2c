import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanGatewayModel
import SuanpanOversight
import SuanpanText

struct OversightTrace: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trace", abstract: "Follow stolen money from account to account.",
        discussion: """
            The money is taken to be in the next payments that leave an account, until they add up to it. The network \
            sees no cash and no payment within one bank, so less may be left than the trace says.

            Each account is a relay, which has passed money on, a holder, or a merchant of the directory. The trace \
            also reads the open window, and is then provisional.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-43 --creditor 2 --amount 52.00
              suanpan oversight export --once
              suanpan oversight trace 17-1-$(TZ=UTC-8 date +%Y%m%d)-43 --recalls recalls
            """)
    @Argument(help: ArgumentHelp("The stolen payments: \(PaymentID.form).", valueName: "id"))
    var ids: [PaymentID] = []
    @OptionGroup var archive: ArchiveOptions
    @OptionGroup var bounds: TraceOptions
    @Option(help: "Write each participant's own part as CSV into this empty folder.", completion: .directory)
    var extracts: String?
    @Option(
        help: "Write a recall for each payment into this empty folder, the last first, for its debtor to send.",
        completion: .directory)
    var recalls: String?
    @Option(help: "Write the relays and holders to this file, for 'suanpan oversight block'.", completion: .file())
    var accounts: String?
    @OptionGroup var output: OutputOptions

    private static let shown = 50

    func run() async throws {
        try OutputFile.requireWritable(accounts, flag: "accounts")
        // A file of another case must not be sent along.
        for case (let flag, let folder?) in [("--extracts", extracts), ("--recalls", recalls)] {
            guard FileStore.names(folder)?.isEmpty == false else { continue }
            throw Failure.usage("\(flag) \(folder) has files: name a new folder")
        }
        let trace = try await bounds.trace(ids, in: archive.open(.all))
        if let accounts { try OutputFile.write(trace.suspectsCSV, to: accounts) }
        if let extracts {
            try FileStore.makeDirectory(extracts)
            for (id, csv) in trace.extracts { try OutputFile.write(csv, to: "\(extracts)/participant-\(id).csv") }
        }
        if let recalls {
            try FileStore.makeDirectory(recalls)
            for (number, one) in zip(1..., trace.recalls) {
                let name = "\(number.zeroPadded(6))-participant-\(one.sender).json"
                try OutputFile.write(JSON.text(one.recall) + "\n", to: "\(recalls)/\(name)")
            }
        }
        output.render(trace, text: text(trace))
    }

    private func text(_ trace: Trace) -> String {
        let shown = trace.accounts.prefix(Self.shown)
        let rows = shown.map {
            [
                "\($0.hop)", $0.role.rawValue, "\($0.participant)", "\($0.account)",
                trace.money($0.received).number, trace.money($0.mayBeLeft).number, $0.isFollowed ? "" : "*",
            ]
        }
        let header = ["hop", "role", "participant", "account", "received", "may be left", ""]
        let table = Table(header, rows: rows, left: [2])
        var notes = shown.compactMap { one in one.merchant.map { "\(one.account) is registered as the merchant \($0)" }
        }
        if !notes.isEmpty, !trace.suspectsMerchants {
            notes.append("merchants are followed and listed for a block only with --suspect-merchants")
        }
        notes += trace.suspects.filter(trace.mayBeVictim).map { "\($0.account) made a stolen payment: a victim?" }
        notes += trace.strayRefunds.map { "\($0.id) reverses no traced payment; no refund can be recalled" }
        notes += [trace.coverage] + trace.warnings
        if shown.contains(where: { !$0.isFollowed }) {
            notes.insert("* not followed further: no account, or beyond --hops, --minimum or --payments", at: 0)
        }
        let rest = trace.accounts.count - shown.count
        if rest > 0 { notes.insert("… and \(rest.counted("more account")); --json shows all", at: 0) }
        return "\(trace.summary)\n\n\(table.text)" + notes.map { "\n\($0)" }.joined()
    }
}

/// Where a trace begins, and how far it goes.
struct TraceOptions: ParsableArguments {
    @Option(name: .customLong("case"), help: "Trace the payments of the case with this number.") var caseNumber: Int?
    @Flag(help: "Follow the money beyond merchants, and list them for a block.") var suspectMerchants = false
    @Option(in: 0...100, help: "How many payments in a row the trace follows.") var hops = 6
    @Option(help: "For how long after the last stolen payment.") var within = DurationOption(argument: "24h")!
    @Option(help: "The smallest amount that is followed, as in 200.00 (default: a thousandth of what was stolen).")
    var minimum: MoneyOption?
    @Option(in: 1...100_000, help: "The most payments in the trace.") var payments = 1_000

    func trace(_ ids: [PaymentID], in archive: Archive) async throws -> Trace {
        guard ids.isEmpty != (caseNumber == nil) else { throw Failure.usage("give either stolen payments or --case") }
        let traced: Case? = try caseNumber.map(archive.findCase)
        let archive: Archive = try await archive.mergingSmallParts()
        var stolen = ids.map(\.transaction)
        if let one = traced {
            stolen = try await archive.kept(of: one.origins)
            if one.isCutShort || stolen.count < one.origins.count {
                Terminal.note("the trace lacks payments of the case: they are too many, or no longer in the archive")
            }
        }
        guard !stolen.isEmpty else {
            throw Failure(
                .notFound, "no payment of this case has moved its account's money: name the payments to trace")
        }
        var trace = try await Trace(stolen, in: archive)
        let least = try minimum?.minorUnits(
            in: trace.money(0).currency, flag: "--minimum", range: 0...Limits.maximumAmount)
        let bounds = Trace.Bounds(
            hops: hops, seconds: within.seconds, minimum: least.map { Int64($0) } ?? trace.amount / 1_000,
            payments: payments, suspectsMerchants: suspectMerchants)
        try await trace.follow(within: bounds, in: archive)
        return trace
    }
}
