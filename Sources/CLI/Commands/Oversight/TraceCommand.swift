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

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-43 --creditor 2 --amount 52.00
              suanpan window cut-off
              suanpan oversight export --once
              suanpan oversight trace 17-1-$(TZ=UTC-8 date +%Y%m%d)-43 --notices notices
            """)
    @Argument(help: ArgumentHelp("The stolen payments: \(PaymentID.form).", valueName: "id")) var ids: [PaymentID]
    @OptionGroup var archive: ArchiveOptions
    @OptionGroup var bounds: TraceOptions
    @Option(help: "Write each participant's own part as CSV into this empty folder.", completion: .directory)
    var notices: String?
    @Option(
        help: "Write the accounts that may have something left to this file, for 'suanpan oversight block'.",
        completion: .file())
    var accounts: String?
    @OptionGroup var output: OutputOptions

    private static let shown = 50

    func run() async throws {
        try OutputFile.requireWritable(accounts, flag: "accounts")
        // A notice of another case must not be sent along.
        if let notices, FileStore.names(notices)?.isEmpty == false {
            throw Failure.usage("--notices \(notices) has files: name a new folder")
        }
        let trace = try await bounds.trace(ids, in: archive.open())
        if let accounts { try OutputFile.write(trace.holdersCSV, to: accounts) }
        if let notices {
            try FileStore.makeDirectory(notices)
            for (id, csv) in trace.notices { try OutputFile.write(csv, to: "\(notices)/participant-\(id).csv") }
        }
        output.render(trace, text: text(trace))
    }

    private func text(_ trace: Trace) -> String {
        let shown = trace.accounts.prefix(Self.shown)
        let rows = shown.map {
            [
                "\($0.hop)", "\($0.participant)", "\($0.account)",
                trace.money($0.received).number, trace.money($0.mayBeLeft).number, $0.isFollowed ? "" : "*",
            ]
        }
        let table = Table(["hop", "participant", "account", "received", "may be left", ""], rows: rows, left: [1])
        var notes = [trace.coverage] + trace.warnings
        if shown.contains(where: { !$0.isFollowed }) {
            notes.insert("* not followed further: no account, or beyond --hops, --minimum or --payments", at: 0)
        }
        let rest = trace.accounts.count - shown.count
        if rest > 0 { notes.insert("… and \(rest.counted("more account")); --json shows all", at: 0) }
        return "\(trace.summary)\n\n\(table.text)" + notes.map { "\n\($0)" }.joined()
    }
}

/// How far a trace goes.
struct TraceOptions: ParsableArguments {
    @Option(in: 0...100, help: "How many payments in a row the trace follows.") var hops = 6
    @Option(help: "For how long after the last stolen payment.") var within = DurationOption(argument: "24h")!
    @Option(help: "The smallest amount that is followed, as in 200.00 (default: a thousandth of what was stolen).")
    var minimum: MoneyOption?
    @Option(in: 1...100_000, help: "The most payments in the trace.") var payments = 1_000

    func trace(_ ids: [PaymentID], in archive: Archive) async throws -> Trace {
        var trace = try await Trace(ids.map(\.transaction), in: archive)
        let least = try minimum?.minorUnits(
            in: trace.money(0).currency, flag: "--minimum", range: 0...Limits.maximumAmount)
        let bounds = Trace.Bounds(
            hops: hops, seconds: within.seconds, minimum: least.map { Int64($0) } ?? trace.amount / 1_000,
            payments: payments)
        try await trace.follow(within: bounds, in: archive)
        return trace
    }
}
