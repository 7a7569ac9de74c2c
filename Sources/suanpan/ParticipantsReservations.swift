import ArgumentParser
import ClearingModel
import Client
import ClientConnection
import CommandSupport
import LocalCluster
import Text
import Wire

struct ParticipantsReservations: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reservations", abstract: "Show who keeps a participant's money reserved, or cancel that.",
        discussion: """
            --cancel ends the reservations that ask the creditor's side, with the operator's certificate. Those that \
            ask the participant itself stay: it can say no. This frees what participant 1 has reserved of bank 17:
              suanpan participants reservations 17 --instructing 1 --cancel

            Exit codes: 0 done, 2 some outcomes are unknown: type the command again.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The debtor's number.") var participant: UInt32
    @Option(help: "Only the reservations that this participant has instructed.") var instructing: UInt32?
    @Option(help: "Only the reservation with this id.") var id: String?
    @Flag(help: "Cancel them.") var cancel = false
    @Flag(help: "Print a line of JSON for each reservation.") var json = false

    func run() throws {
        let wanted = try id.map { try parseID($0) }
        let open = try openReservations().filter {
            let id = $0.payment.id
            return id == wanted ?? id && id.instructing.rawValue == instructing ?? id.instructing.rawValue
        }
        guard cancel else { return show(open, as: "reserved") }
        let records = open.filter { $0.payment.flags == Instruction.creditorAuthorises }.map(\.payment.cancelling)
        let client = try Access.asOperator(location.directory)
        defer { client.close() }
        var ended: [FeedLine] = []
        for (record, completion) in zip(records, try client.submit(records)) {
            if case .decided(let decision) = completion.result { ended.append(FeedLine(decision, record)) }
        }
        // A yes may have come first.
        show(ended, as: "cancelled") { $0 == .voided }
        if records.count < open.count {
            Terminal.note("\((open.count - records.count).counted("question")) to participant \(participant) left open")
        }
        guard ended.count == records.count else {
            Terminal.note("no outcome of \((records.count - ended.count).counted("payment")): type the command again")
            throw ExitCode(ExitStatus.unknown)
        }
    }

    /// In the order of the log. Of the past, a subscription tells only the reservations that are still open.
    private func openReservations() throws -> [FeedLine] {
        let (debtor, directory) = (ParticipantID(participant), location.directory)
        let reader = try Access.asRegulator(directory)
        defer { reader.close() }
        let position = try directory.ask { try reader.position(of: debtor) }
        guard position.status != nil else {
            throw LaunchError.failed(
                "there is no participant \(debtor): 'suanpan participants list\(directory.flag)' shows all of them")
        }
        let open = try PastPayments.read(
            of: debtor, [.reservations, .debits], from: [position.shard], in: directory,
            into: [TransactionID: FeedLine]()
        ) { open, lines in
            for line in lines { open[line.payment.id] = line.decision.outcome == .reserved ? line : nil }
        }.collected
        return open.values.sorted { ($0.decision.index, $0.decision.slot) < ($1.decision.index, $1.decision.slot) }
    }

    private func show(_ lines: [FeedLine], as word: String, counting counts: (Outcome?) -> Bool = { _ in true }) {
        var text = PaymentLines()
        for line in lines {
            if json {
                text.appendJSON(line.payment, line.decision, cursor: "")
            } else {
                text.appendText(line.payment, line.decision)
            }
        }
        if !lines.isEmpty { Terminal.out(String(decoding: text.bytes.dropLast(), as: UTF8.self)) }
        let amounts = lines.filter { counts($0.decision.outcome) }.map(\.payment.amount)
        Terminal.note("\(amounts.count.counted("payment")) \(word), \(amounts.reduce(0, +)) in all")
    }
}
