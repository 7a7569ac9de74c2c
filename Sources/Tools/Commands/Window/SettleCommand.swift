import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Participants
import Settlement
import Text

struct SettleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "settle", abstract: "Settle the closed windows at the simulated central bank.",
        discussion: """
            Settlement is idempotent: after a crash, the next command continues where this one stopped, and no \
            window is settled twice. 'suanpan simulate central-bank' shows the central bank's books.

            Exit codes: 0 every window that was cut off is settled, 1 failed, 130 interrupted.

            Examples:
              suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
              suanpan window cut-off
              suanpan settle
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Until Ctrl-C, settle each window as soon as it is closed.") var follow = false
    @Option(
        help: """
            Also write the settlement file of each window: for window 7, 'settlement.csv' becomes settlement-7.csv. \
            With the ending .xml, each currency gets an ISO 20022 message (pacs.009): settlement-7-CNY.xml. \
            'suanpan window positions' prints both again.
            """,
        completion: .file())
    var file: String?
    @Option(
        in: DurationOption.waits, help: "How long to wait until a window is closed, or until the central bank responds."
    )
    var timeout = DurationOption(seconds: 30)
    @OptionGroup var output: OutputOptions

    func run() async throws {
        if let file, ![".csv", ".xml"].contains(file.suffix(4).lowercased()) {
            throw FlagError("--file \(file): the name must end in .csv or .xml")
        }
        try OutputFile.requireWritable(file, flag: "file")
        var settler = Settler(location.workspace)
        (settler.file, settler.timeout) = (file, timeout.duration)
        settler.note = { Terminal.note($0) }
        try await untilInterrupted { [settler] in
            if follow { Terminal.note("settling each window as soon as it is closed, until Ctrl-C") }
            do {
                var hasSettled = false
                let open = try await settler.run(follows: follow) {
                    output.render(SettledWindow($0, $1))
                    hasSettled = true
                }
                if !hasSettled { Terminal.note("nothing to settle: window \(open) is open, and no other one waits") }
            } catch _ where Task.isCancelled {
                Terminal.note(
                    "interrupted: 'suanpan settle\(location.workspace.flag)' continues where this one has stopped")
                throw ExitCode(ExitStatus.interrupted)
            }
        }
    }
}

private struct SettledWindow: Output {
    struct Collected: Encodable {
        let currency: UInt16
        let due: UInt128
    }

    let window: WindowID
    let digest: String
    let payments: UInt64
    let participants: Int
    let collected: [Collected]
    let inDefault: [UInt32]

    init(_ settlement: Settlement, _ booking: CentralBank.Booking) {
        (window, digest, inDefault) = (settlement.window, settlement.digestText, booking.inDefault)
        (payments, participants) = (settlement.sums.reduce(0) { $0 + $1.debitCount }, settlement.rows.count)
        collected = settlement.sums.map { Collected(currency: $0.currency, due: $0.due) }
    }

    var text: String {
        let due = collected.filter { $0.due > 0 }.map { "\(Money($0.due, currency: $0.currency))" }
        return "window \(window) is settled: \(payments.counted("payment")) of \(participants.counted("participant")); "
            + (due.isEmpty ? "nothing was due" : "collected \(due.joined(separator: ", "))")
    }
}
