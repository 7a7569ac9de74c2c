import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWire

struct ParticipantsReservations: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reservations", abstract: "Show or cancel the reservations of a debtor's funds.",
        discussion: """
            --cancel voids the reservations that wait for the creditor's authorisation, with the operator's \
            certificate. Those that wait for the debtor's own authorisation stay: it can decline them.

            Exit codes: 0 done, 2 some outcomes are unknown: run the command again.

            Examples:
              suanpan participants reservations 17
              suanpan participants reservations 17 --instructing 1 --cancel
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The debtor: its id, name, BIC or member id.") var participant: ParticipantOption
    @Option(help: "Only the reservations that this participant has instructed.") var instructing: ParticipantOption?
    @Option(help: "Only the reservation with this id.") var id: PaymentID?
    @Flag(help: "Cancel these reservations.") var cancel = false
    @Flag(help: "Print a line of JSON for each reservation.") var json = false

    func run() async throws {
        let debtor = try await participant.id(in: location.workspace)
        let instructing = try await instructing?.id(in: location.workspace, flag: "--instructing")
        let (reservations, currency) = try await openReservations(of: debtor)
        let open = reservations.filter {
            let found = $0.payment.id
            return found == id?.transaction ?? found && found.instructing == instructing ?? found.instructing
        }
        guard cancel else { return show(open, as: "reserved", in: currency) }
        let records = open.filter { $0.payment.authorisedBy == .creditor }.map(\.payment.cancelling)
        let client = try location.workspace.admin.asOperator()
        defer { client.close() }
        var ended: [PaymentNotification] = []
        for (record, completion) in zip(records, try await client.submit(records)) {
            if case .decided(let decision) = completion.result { ended.append(PaymentNotification(decision, record)) }
        }
        // An approval may have come first.
        show(ended, as: "cancelled", in: currency) { $0 == .voided }
        if records.count < open.count {
            Terminal.note(
                "\((open.count - records.count).counted("authorisation request")) to participant \(debtor) left open")
        }
        guard ended.count == records.count else {
            Terminal.note("no outcome of \((records.count - ended.count).counted("payment")): run the command again")
            throw ExitCode(ExitStatus.unknown)
        }
    }

    /// In log order. Of the past, a subscription delivers only the reservations that are still open.
    private func openReservations(of debtor: ParticipantID) async throws -> (
        lines: [PaymentNotification], currency: UInt16
    ) {
        let workspace = location.workspace
        let reader = try workspace.admin.asRegulator()
        defer { reader.close() }
        let position = try await querying { try await reader.position(of: debtor) }
        guard position.status != nil else { throw Failure.unknownParticipant(debtor) }
        func replay(since start: ReplayStart) async throws -> [PaymentNotification] {
            try await reader.pastPayments(
                of: debtor, [.reservations, .debits], from: [position.shard], since: start, into: OpenReservations()
            ) { $0.receive($1) }.collected.lines.filter { $0.payment.amount > 0 }
        }
        // The log's last records have all open reservations if these add up to the position's reserved amount. A
        // signing without an amount would escape that test, so `replay` leaves such signings out.
        let recent: [PaymentNotification] = try await replay(since: .lastRecords(1 << 16))
        let found: Int128 = recent.filter { $0.decision.index <= position.applied.rawValue }
            .reduce(0) { $0 + Int128($1.payment.amount) }
        if found == position.reserved { return (recent, position.currency) }
        // Some reservations are older, or have ended meanwhile. None is older than the longest timeout and a margin.
        return (try await replay(since: .last(.tenths(Limits.longestTimeout) + .seconds(60))), position.currency)
    }

    private func show(
        _ lines: [PaymentNotification], as word: String, in currency: UInt16,
        counting counts: (Outcome?) -> Bool = { _ in true }
    ) {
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
        Terminal.note(
            "\(amounts.count.counted("payment")) \(word), \(Money(amounts.reduce(0, +), currency: currency)) in all")
    }
}
