import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Settlement
import SuanpanClient
import Text

struct SettleCommand: ParsableCommand {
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
            With the ending .xml it is an ISO 20022 message (pacs.009). 'suanpan window positions' prints both again.
            """,
        completion: .file())
    var file: String?
    @Option(help: "How long to wait until a window is closed, or until the central bank responds.")
    var timeout = DurationOption(seconds: 30)
    @Flag(help: "Print a line of JSON for each window.") var json = false

    func run() throws {
        if let file, ![".csv", ".xml"].contains(file.suffix(4).lowercased()) {
            throw FlagError("--file \(file): the name must end in .csv or .xml")
        }
        try LoadSetup.requireWritable(file, flag: "file")
        let settler = try Settler(location.workspace, file: file)
        defer { settler.close() }
        Interrupts.install()
        if follow { Terminal.note("settling each window as soon as it is closed, until Ctrl-C") }
        var maximumWait = Deadline(seconds: timeout.wholeSeconds)
        var hasSettled = false
        // The window for which the central bank has not replied, as last reported.
        var pending: WindowID?
        while Interrupts.count == 0 {
            do {
                switch try settler.step() {
                case .nothingToDo(let open):
                    guard follow else {
                        if !hasSettled {
                            Terminal.note("nothing to settle: window \(open) is open, and no other one waits")
                        }
                        return
                    }
                    maximumWait = Deadline(seconds: timeout.wholeSeconds)
                    Deadline.pause(milliseconds: 100)
                case .waiting(let error):
                    if maximumWait.hasPassed {
                        guard follow else { throw error }
                        Terminal.note("\(error)")
                        maximumWait = Deadline(seconds: max(timeout.wholeSeconds, 1))
                    }
                    Deadline.pause(milliseconds: 50)
                // Ctrl-C has ended the wait for the reply. Now it ends the loop.
                case .noReply where Interrupts.count > 0: break
                case .noReply(let window):
                    guard follow || !maximumWait.hasPassed else {
                        throw LaunchError.failed(
                            "the central bank has not replied for window \(window). It may have booked it: "
                                + "'suanpan settle\(location.workspace.flag)' retries, and nothing is booked twice")
                    }
                    if pending != window {
                        Terminal.note("window \(window): the central bank has not replied; retrying until it does")
                        pending = window
                    }
                    Deadline.pause(milliseconds: 200)
                case .settled(let settlement, let booking):
                    report(settlement, booking)
                    hasSettled = true
                    maximumWait = Deadline(seconds: timeout.wholeSeconds)
                }
            } catch let error where follow && Self.isTransient(error) {
                Terminal.note("\(error); trying again")
                Deadline.pause(milliseconds: 1_000)
            }
        }
        Terminal.note("interrupted: 'suanpan settle\(location.workspace.flag)' continues where this one has stopped")
        throw ExitCode(ExitStatus.interrupted)
    }

    /// A shard may have no leader for a while, all nodes may be down, and a disk may be full.
    private static func isTransient(_ error: any Error) -> Bool {
        if case ClientError.misconfigured = error { return false }
        if error is ClientError { return true }
        switch error as? LaunchError {
        case .file?, .notRunning?: return true
        default: return false
        }
    }

    private func report(_ settlement: Settlement, _ booking: CentralBank.Booking) {
        let sums = settlement.sums
        let payments = sums.reduce(0) { $0 + $1.debitCount }
        if json {
            let due = sums.map { sum -> JSONObject in ["currency": sum.currency, "due": sum.due] }
            let fields: JSONObject = [
                "window": settlement.window.rawValue, "digest": settlement.digestText, "payments": payments,
                "participants": settlement.rows.count, "collected": due, "inDefault": booking.inDefault,
            ]
            Terminal.out(fields.json)
        } else {
            let due = sums.filter { $0.due > 0 }.map { "\(Money($0.due, currency: $0.currency))" }
            Terminal.out(
                "window \(settlement.window) is settled: \(payments.counted("payment")) of "
                    + "\(settlement.rows.count.counted("participant")); "
                    + (due.isEmpty ? "nothing was due" : "collected \(due.joined(separator: ", "))"))
        }
    }
}
