import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct CentralBankCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "central-bank", abstract: "Show the simulated central bank's books, or change its behaviour.",
        discussion: """
            The central bank is the file central-bank.json in the workspace. It has the balances that the settlement \
            agent holds for the participants: prefunded plus settled, in 'suanpan participants position'.

            What you set here stays until you change it.

            Examples:
              suanpan simulate central-bank --delay 200ms --lose-replies 30
              suanpan simulate central-bank --delay 0 --lose-replies 0
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(
        in: DurationOption(seconds: 0)...DurationOption(argument: "1h")!,
        help: "How long it takes to reply to 'suanpan settle', as in 2s; 0 = at once.")
    var delay: DurationOption?
    @Option(in: 0...100, help: "The percentage of these replies that are lost after it has booked.") var loseReplies:
        Int?
    @Option(help: "Participants that cannot pay what is due, as in 17,18, or 'none'.") var short: String?
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        let settled: WindowID
        let delayMilliseconds, lostReplies: Int
        let short: [ParticipantID]
        let openTransfers: [UInt64]
        let accounts: [CentralBank.Account]
    }

    private var isChange: Bool { delay != nil || loseReplies != nil || short != nil }

    func run() async throws {
        let bank = isChange ? try await change() : try location.workspace.centralBank()
        // Below hundreds of accounts, nobody would see what has changed.
        let shown = isChange || output.json ? [] : bank.accounts.filter { $0.balance != 0 }
        let names = await ParticipantNames(of: shown.map(\.participant), in: location.workspace)
        let result = Result(
            settled: bank.lastWindow, delayMilliseconds: bank.behaviour.delayMilliseconds,
            lostReplies: bank.behaviour.lostReplies, short: bank.behaviour.short,
            openTransfers: bank.openTransfers.map(\.number), accounts: bank.accounts)
        output.render(result, text: text(bank, shown, names))
    }

    private func change() async throws -> CentralBank {
        let ids = try await BankCommand.participants(short == "none" ? nil : short, "--short", location.workspace)
        if !ids.isEmpty {
            // With a mistyped number, everybody would still pay, and the user would wonder why.
            let client = try location.workspace.admin.asRegulator()
            defer { client.close() }
            if let stranger = Set(ids).subtracting(try await client.allParticipants().map(\.id)).min() {
                throw Failure.usage("--short: there is no participant \(stranger)")
            }
        }
        return try await location.workspace.atCentralBank { bank in
            if let delay { bank.behaviour.delayMilliseconds = Int(delay.seconds * 1_000) }
            if let loseReplies { bank.behaviour.lostReplies = loseReplies }
            if short != nil { bank.behaviour.short = ids }
            return bank
        }
    }

    private func text(_ bank: CentralBank, _ accounts: [CentralBank.Account], _ names: ParticipantNames) -> String {
        let behaviour = bank.behaviour
        let short = behaviour.short.map(\.description).joined(separator: ", ")
        let facts = [
            ["last settled window", bank.bookings.last.map { "\($0.window)" } ?? "none"],
            ["response time", "\(behaviour.delayMilliseconds) ms"],
            ["lost replies", "\(behaviour.lostReplies)%"],
            ["short of funds", short.isEmpty ? "nobody" : short],
        ]
        var text = Table(rows: facts).text
        let rows = accounts.map {
            [
                "\($0.participant)", names.name($0.participant),
                "\(Money($0.balance, currency: $0.currency))",
            ]
        }
        let table = Table(["participant", "name", "balance at the settlement agent"], rows: rows, right: [2])
        if !rows.isEmpty { text += "\n" + table.shortening(column: 1).text }
        for transfer in bank.openTransfers where !isChange {
            text +=
                "\ntransfer \(transfer.number) was interrupted. To continue: \(transfer.command)"
        }
        return text
    }
}
