import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanService
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct SettleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "settle", abstract: "Settle the closed windows at the simulated central bank.",
        discussion: """
            Settlement is idempotent: after a crash, the next command continues where this one stopped, and no \
            window is settled twice. 'suanpan simulate central-bank' shows the central bank's books.

            After 'suanpan admin recover', it gives the ledger back the deposits and withdrawals that were lost, and \
            cuts off. Then it shows one difference: the sums of all windows, less what the central bank has booked. \
            It books the difference only with --confirm.

            Exit codes: 0 every window that was cut off is settled, 1 failed or not confirmed, 130 interrupted.

            Examples:
              suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
              suanpan window cut-off
              suanpan settle
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Until Ctrl-C, settle each window as soon as it is closed.") var follow = false
    @Option(
        help: ArgumentHelp("After a loss: book the difference that was shown with this digest.", valueName: "digest"))
    var confirm: String?
    @Option(
        name: .customLong("out"),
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
            throw Failure.usage("--out \(file): the name must end in .csv or .xml")
        }
        if let confirm, confirm.count != 16 || !confirm.allSatisfy(\.isHexDigit) {
            throw Failure.usage(
                "--confirm \(confirm): a digest has 16 hexadecimal digits. Without --confirm, it is shown")
        }
        try OutputFile.requireWritable(file, flag: "out")
        var settler = Settler(location.workspace.admin)
        settler.file = file
        settler.timeout = timeout.duration
        settler.note = { Terminal.note($0) }
        settler.started = ServiceManager.notifyReady
        settler.confirms = { difference in
            if difference.digestText == confirm?.lowercased() { return true }
            if let confirm { Terminal.note("the difference is another one than \(confirm):") }
            let names = await ParticipantNames(of: difference.positions.map(\.participant), in: location.workspace)
            output.render(["difference": difference], text: difference.text(names))
            return false
        }
        try await untilInterrupted { [settler] in
            if follow { Terminal.note("settling each window as soon as it is closed, until Ctrl-C") }
            let watcher = follow ? Task { await watchLogs() } : nil
            defer { watcher?.cancel() }
            do {
                var hasSettled = false
                let open = try await settler.run(follows: follow) {
                    output.render(SettledWindow($0, $1))
                    hasSettled = true
                }
                if !hasSettled {
                    Terminal.note("nothing to settle: window \(open) is still open; 'suanpan window cut-off' ends it")
                }
            } catch _ where Task.isCancelled {
                Terminal.note("interrupted: 'suanpan settle' continues where this one has stopped")
                throw ExitCode(ExitStatus.interrupted)
            }
        }
    }

    /// The agent is the process that stays in a deployment's workspace. So it keeps that witness current, and lets the
    /// cluster go on after an outage.
    private func watchLogs() async {
        var reported: Failure?
        repeat {
            do {
                try await location.workspace.admin.watchLogs(date: .synchronisedClock)
                reported = nil
            } catch let failure as Failure where [.copiedBack, .notConfirmed, .refused].contains(failure.code) {
                if failure != reported { Terminal.note("\(failure)") }
                reported = failure
            } catch {
                // The settler reports a cluster that is down.
            }
        } while (try? await Task.sleep(for: Admin.witnessInterval)) != nil
    }
}

extension CentralBank.Difference {
    fileprivate func text(_ names: ParticipantNames) -> String {
        let head = """
            difference of epoch \(epoch), digest \(digestText)
            the ledger has:              all windows up to \(window)
            the central bank has booked: \(booked == .zero ? "no window" : "all windows up to \(booked)")
            """
        if positions.isEmpty { return head + "\n\nboth have the same sums, so no money moves" }
        let tables = Dictionary(grouping: positions, by: \.currency).sorted { $0.key < $1.key }.map { currency, all in
            func amounts(_ net: Int128, _ due: Int128) -> [String] {
                [net, due].map { Money($0, currency: currency).number }
            }
            let rows = all.map { ["\($0.participant)", names.name($0.participant)] + amounts($0.net, $0.due) }
            let sum = ["sum", ""] + amounts(all.map(\.net).reduce(0, +), all.map(\.due).reduce(0, +))
            let header = ["id", "name"] + ["net", "due"].map { "\($0) \(Money.letters(currency))" }
            return Table(header, rows: rows + [sum], right: [0, 2, 3], left: [1]).shortening(column: 1).text
        }
        return head + "\n\n" + tables.joined(separator: "\n") + """

            net: what the participant gets; if it is negative, it pays
            due: what is collected from its own account; if it is negative, it is returned
            """
    }
}

private struct SettledWindow: Output {
    struct Collected: Encodable {
        let currency: UInt16
        let due: Int128
    }

    let window: WindowID
    let digest: String
    /// The number of payments; `nil` for the settlement of a difference, which does not count them.
    let payments: UInt64?
    let participants: Int
    let collected: [Collected]
    let inDefault: [ParticipantID]
    let difference: CentralBank.Difference?

    init(_ settlement: Settlement, _ booking: CentralBank.Booking) {
        window = settlement.window
        digest = settlement.digestText
        inDefault = booking.inDefault
        difference = booking.difference
        payments = difference == nil ? settlement.sums.reduce(0) { $0 + $1.debitCount } : nil
        participants = difference?.positions.count ?? settlement.rows.count
        collected = Dictionary(grouping: difference?.positions ?? settlement.positions, by: \.currency)
            .map { Collected(currency: $0.key, due: $0.value.map { max($0.due, 0) }.reduce(0, +)) }
            .sorted { $0.currency < $1.currency }
    }

    var text: String {
        let due = collected.filter { $0.due > 0 }.map { "\(Money($0.due, currency: $0.currency))" }
        let what =
            payments.map { "window \(window) is settled: \($0.counted("payment"))" }
            ?? "all windows up to \(window) are settled: a difference"
        let returned = Dictionary(grouping: difference?.positions.filter { $0.due < 0 } ?? [], by: \.currency)
            .sorted { $0.key < $1.key }.map { "\(Money(-$0.value.map(\.due).reduce(0, +), currency: $0.key))" }
        let moved = [("collected", due), ("returned", returned)].filter { !$1.isEmpty }
            .map { "\($0) \($1.joined(separator: ", "))" }
        return "\(what) of \(participants.counted("participant")); "
            + (moved.isEmpty ? "nothing was due" : moved.joined(separator: "; "))
    }
}
