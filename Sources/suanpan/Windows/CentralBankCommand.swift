import ArgumentParser
import ClearingModel
import ClientConnection
import CommandSupport
import LocalCluster
import Settlement
import Text
import Wire

struct CentralBankCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "central-bank", abstract: "The books of the simulated central bank, and how it behaves.",
        discussion: """
            The central bank is the file central-bank.json in the cluster's directory. There participants have money \
            with which they settle: the settlement agent holds it for them. It is what 'suanpan participants position' shows as \
            prefunded and settled.

            What you set here stays until you change it.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "How long it takes to answer 'suanpan settle', as in 2s; 0 = it answers at once.") var delay: String?
    @Option(help: "Of 100 such answers, so many get lost after it has booked.") var loseReplies: Int?
    @Option(help: "Participants that have no other money there, as in 17,18, or 'none'.") var short: String?
    @Flag(help: "Print JSON.") var json = false

    private var isOrder: Bool { delay != nil || loseReplies != nil || short != nil }

    func run() throws {
        let order = try order()
        let bank: CentralBank
        if isOrder {
            bank = try location.directory.atCentralBank { books -> CentralBank in
                order(&books.behaviour)
                return books
            }
        } else {
            bank = try location.directory.centralBank()
        }
        Terminal.out(json ? Self.object(bank).json : text(bank))
    }

    /// What the flags change.
    private func order() throws -> (inout CentralBank.Behaviour) -> Void {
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
        let ids = try BankCommand.numbers(text, flag: "short")
        let client = try Access.asRegulator(location.directory)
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
            ["answers after", "\(behaviour.delayMilliseconds) ms"],
            ["lost answers", "\(behaviour.lostReplies) of 100"],
            ["without other money", short.isEmpty ? "nobody" : short],
        ]
        var text = Table(rows: facts).text
        // Below hundreds of accounts, nobody would see what has changed.
        if isOrder { return text }
        let accounts = bank.accounts.filter { $0.money != 0 }
        if !accounts.isEmpty {
            let rows = accounts.map { ["\($0.participant)", "\($0.currency)", "\($0.money)"] }
            text += "\n" + Table(["participant", "currency", "money at the settlement agent"], rows: rows).text
        }
        for transfer in bank.transfers where transfer.state == .open {
            text += "\ntransfer \(transfer.number) was cut short. To continue: \(transfer.command(location.directory))"
        }
        return text
    }
}
