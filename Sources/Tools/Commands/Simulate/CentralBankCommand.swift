import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Participants
import Settlement
import SuanpanClient
import Text
import Wire

struct CentralBankCommand: ParsableCommand {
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
    @Option(help: "How long it takes to reply to 'suanpan settle', as in 2s; 0 = at once.") var delay: String?
    @Option(help: "The percentage of these replies that are lost after it has booked.") var loseReplies: Int?
    @Option(help: "Participants that cannot pay what is due, as in 17,18, or 'none'.") var short: String?
    @Flag(help: "Print JSON.") var json = false

    private var isChange: Bool { delay != nil || loseReplies != nil || short != nil }

    func run() throws {
        let change = try change()
        let bank: CentralBank
        if isChange {
            bank = try location.workspace.atCentralBank { books -> CentralBank in
                change(&books.behaviour)
                return books
            }
        } else {
            bank = try location.workspace.centralBank()
        }
        Terminal.out(json ? Self.object(bank).json : text(bank))
    }

    /// What the flags change.
    private func change() throws -> (inout CentralBank.Behaviour) -> Void {
        let seconds = try delay.map { try BankResponseOptions.seconds($0, flag: "delay") }
        if let seconds, seconds > 3_600 { throw FlagError("--delay \(delay ?? ""): give at most 1h") }
        if let loseReplies, !(0...100).contains(loseReplies) {
            throw FlagError("--lose-replies \(loseReplies): give 0 to 100")
        }
        let participants = try short.map { try $0 == "none" ? [] : known($0) }
        return { behaviour in
            if let seconds { behaviour.delayMilliseconds = Int(seconds * 1_000) }
            if let loseReplies { behaviour.lostReplies = loseReplies }
            if let participants { behaviour.short = participants.map(\.rawValue) }
        }
    }

    /// With a mistyped number, everybody would still pay, and the user would wonder why.
    private func known(_ text: String) throws -> [ParticipantID] {
        let ids = try BankCommand.participants(text, flag: "short", in: location.workspace)
        let client = try Access.asRegulator(location.workspace)
        defer { client.close() }
        for id in ids {
            guard try client.position(of: id).status != nil else {
                throw FlagError("--short \(text): there is no participant \(id)")
            }
        }
        return ids
    }

    private static func object(_ bank: CentralBank) -> JSONObject {
        let accounts = bank.accounts.map { account -> JSONObject in
            ["participant": account.participant, "currency": account.currency, "money": account.money]
        }
        let open = bank.transfers.filter { $0.state == .open }.map(\.number)
        return [
            "settled": bank.bookings.last?.window ?? 0, "delayMilliseconds": bank.behaviour.delayMilliseconds,
            "lostReplies": bank.behaviour.lostReplies, "short": bank.behaviour.short, "openTransfers": open,
            "accounts": accounts,
        ]
    }

    private func text(_ bank: CentralBank) -> String {
        let behaviour = bank.behaviour
        let short = behaviour.short.map(\.description).joined(separator: ", ")
        let facts = [
            ["last settled window", bank.bookings.last.map { "\($0.window)" } ?? "none"],
            ["response time", "\(behaviour.delayMilliseconds) ms"],
            ["lost replies", "\(behaviour.lostReplies)%"],
            ["short of funds", short.isEmpty ? "nobody" : short],
        ]
        var text = Table(rows: facts).text
        // Below hundreds of accounts, nobody would see what has changed.
        if isChange { return text }
        let accounts = bank.accounts.filter { $0.money != 0 }
        if !accounts.isEmpty {
            let names = ParticipantNames(of: accounts.map { ParticipantID($0.participant) }, in: location.workspace)
            let rows = accounts.map {
                [
                    "\($0.participant)", names.name(ParticipantID($0.participant)),
                    "\(Money($0.money, currency: $0.currency))",
                ]
            }
            text +=
                "\n"
                + Table(["participant", "name", "balance at the settlement agent"], rows: rows, right: [2]).shortening(
                    column: 1
                ).text
        }
        for transfer in bank.transfers where transfer.state == .open {
            text +=
                "\ntransfer \(transfer.number) was interrupted. To continue: \(transfer.command(location.workspace))"
        }
        return text
    }
}
