import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct ParticipantsFund: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "fund", abstract: "Prefund a participant: deposit its money with the settlement agent.",
        discussion: """
            The participant can spend it at once. The open window is settled with it, and so are later ones. A window \
            that was cut off before is not. The central bank is simulated (see 'suanpan simulate central-bank').

            Exit code 2 means that money may have moved: continue with --transfer, and it moves only once.

            Example:
              suanpan participants fund 17 1000.00 --currency CNY
            """)
    @OptionGroup var cash: CashOptions

    var isRepeated: Bool { cash.transfer != nil }

    func run() async throws { try await cash.run(isWithdrawal: false) }
}

struct ParticipantsWithdraw: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "withdraw", abstract: "Withdraw a participant's money from the settlement agent.",
        discussion: """
            Money that a window may still need stays until 'suanpan settle' has settled the window. So does money that \
            the participant was paid in such a window. 'suanpan participants position' shows how much is withdrawable.

            Exit code 2 means that money may have moved: continue with --transfer, and it moves only once.

            Examples:
              suanpan participants fund 25 1000.00 --currency CNY
              suanpan participants withdraw 25 500.00 --currency CNY
            """)
    @OptionGroup var cash: CashOptions

    var isRepeated: Bool { cash.transfer != nil }

    func run() async throws { try await cash.run(isWithdrawal: true) }
}

/// A deposit or a withdrawal. The central bank gives it a number, and an id for the ledger.
struct CashOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: an id, name, BIC or member id.") var participant: ParticipantOption
    @Argument(help: "The amount, with all decimals of its currency, as in 1000.00.") var amount: MoneyOption
    @Option(help: "The ISO 4217 code, as in CNY (default: the participant's currency).") var currency: CurrencyOption?
    @Option(help: "Continue this interrupted transfer. It is booked only once.") var transfer: UInt64?
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        let participant: ParticipantID
        let transfer, amount: UInt64
        let currency: UInt16
    }

    func run(isWithdrawal: Bool) async throws {
        if let currency { _ = try amount.minorUnits(in: currency.number, flag: "amount") }
        let workspace = location.workspace
        let reader = try workspace.admin.asRegulator()
        defer { reader.close() }
        let participants = try await reader.allParticipants()
        let owner = try await owner(participant.id(in: workspace), among: participants)
        try currency?.require(owner.currency, of: "participant \(owner.id)")
        let amount = try amount.minorUnits(in: owner.currency, flag: "amount")
        try await requireCurrentBooks(reader)
        let known = try await earlier(amount, of: owner.id, isWithdrawal: isWithdrawal)
        let agent = try known?.record.id.instructing ?? Access.settlementAgent(of: participants, in: workspace)
        let client = try workspace.admin.asParticipant(agent)
        defer { client.close() }
        if let known { return try await submit(known, client, reader) }
        let today = try await client.payableDay(of: client.topology.slots.home(of: owner.id))
        let new = try await workspace.atCentralBank {
            try $0.begin(amount, of: owner, by: agent, isWithdrawal: isWithdrawal, on: today)
        }
        try await submit(new, client, reader)
    }

    /// Submits the transfer to the ledger. Reports the reply to the central bank and the user.
    private func submit(_ transfer: CentralBank.Transfer, _ client: SuanpanClient, _ reader: SuanpanClient) async throws
    {
        let record = transfer.record
        let id = transfer.record.id.debtor
        // If the ledger has lost a transfer that is done, `suanpan settle` brings it back.
        let result = transfer.state == .done ? .unknown : (try? await client.submit([record]))?[0].result ?? .unknown
        var day = record.id.day
        if case .decided(let decision) = result, decision.outcome == .dayClosed {
            day = (try? await client.payableDay(of: decision.shard)) ?? day
        }
        let progress: CentralBank.TransferProgress
        do {
            progress = try await location.workspace.admin.atCentralBank { [day] in
                try $0.received(result, of: transfer, today: day)
            }
        } catch {
            // The ledger may have booked it, so this is no failure.
            throw Failure(.outcomeUnknown, "transfer \(transfer.number): \(error). To continue: \(transfer.command)")
        }
        switch progress {
        case .moved(let moved): try await submit(moved, client, reader)
        case .open, .expired:
            throw Failure(.outcomeUnknown, "transfer \(transfer.number): \(reason(transfer, result))")
        case .ended(.accepted):
            let names = await ParticipantNames(of: [id], in: location.workspace)
            output.render(
                Result(participant: id, transfer: transfer.number, amount: record.amount, currency: record.currency),
                text: "participant \(names.label(id)) has \(transfer.isWithdrawal ? "withdrawn" : "deposited") "
                    + "\(record.money) (transfer \(transfer.number))")
        case .ended(let outcome):
            // The ledger has rejected the transfer, also if it does not say now what the participant has.
            throw Failure(
                .transferRefused, rejection(outcome, of: record.money, by: id, try? await reader.position(of: id)))
        }
    }

    private func owner(_ participant: ParticipantID, among participants: [Participant]) throws(Failure)
        -> Participant
    {
        guard let owner = participants.first(where: { $0.id == participant }) else {
            throw .unknownParticipant(participant)
        }
        if let sponsor = owner.id.sponsor {
            throw Failure(
                .notAllowed,
                "participant \(participant) pays with the money of its sponsor: name participant \(sponsor)")
        }
        guard owner.kind != .settlementAgent, owner.kind != .regulator else {
            throw Failure(
                .notAllowed,
                "participant \(participant) has no money at the settlement agent, because its kind is \(owner.kind)")
        }
        return owner
    }

    /// The whole workspace may be an older copy. Then only the ledger shows that the books lack windows.
    private func requireCurrentBooks(_ reader: SuanpanClient) async throws {
        if location.workspace.admin.processes?.isCentralBankDown == true {
            throw Failure(
                .unavailable, "the central bank does not reply, and this command has moved no money: try again later")
        }
        // Nodes that a recovery has given up may still run, and would allow a withdrawal that the cluster never sees.
        let books = try location.workspace.centralBank()
        let directory = try await reader.windows(nil)
        try await location.workspace.atCentralBank { _ in try books.require(directory) }
        let settled = directory.windows.settled
        guard try location.workspace.centralBank().lastWindow < settled else { return }
        throw Failure.configuration(
            "\(location.workspace.centralBankFile) lacks window \(settled), which is settled: restore the newest file")
    }

    /// The transfer that the user wants to continue; `nil` = a new one.
    private func earlier(_ amount: UInt64, of participant: ParticipantID, isWithdrawal: Bool) async throws
        -> CentralBank.Transfer?
    {
        guard let transfer else { return nil }
        let known = try await location.workspace.atCentralBank { try $0.transfer(transfer) }
        guard known.participant == participant, known.amount == amount, known.isWithdrawal == isWithdrawal
        else {
            throw Failure.usage("--transfer \(transfer) is another one: '\(known.command)'")
        }
        // If the ledger has lost the refusal with its disks, it could book the transfer now.
        guard known.state != .refused else {
            throw Failure(
                .transferRefused,
                "transfer \(transfer) was refused, and no money has moved: leave out --transfer to begin a new one")
        }
        return known
    }

    /// Why the ledger has rejected the transfer, and what to do.
    private func rejection(_ outcome: Outcome, of amount: Money, by id: ParticipantID, _ position: PositionReply?)
        -> String
    {
        switch outcome {
        case .insufficientFunds: return "participant \(id) cannot withdraw \(amount) now\(explanation(position))"
        case .debtorSuspended where position?.isInDefault == true:
            return "participant \(id) cannot withdraw, because it is in default: "
                + "\(id.endDefaultCommand) allows it again"
        case .debtorSuspended:
            return "participant \(id) cannot withdraw, because it is neither active nor closing: "
                + "'suanpan participants set \(id) --status active' allows it again"
        default: return "the ledger has rejected the transfer: \(outcome.name)"
        }
    }

    /// How much the participant can withdraw, and why not more.
    private func explanation(_ position: PositionReply?) -> String {
        let reason = "windows that are not settled may need the money"
        guard let position, let withdrawable = position.withdrawable else { return ": \(reason)" }
        let money = position.prefunded + position.settled
        return ", but at most \(Money(withdrawable, currency: position.currency)): it has "
            + "\(Money(money, currency: position.currency)) at the settlement agent"
            + (money > withdrawable ? ", and \(reason)" : "")
    }

    /// Why there is no outcome, and what to do.
    private func reason(_ transfer: CentralBank.Transfer, _ result: RecordResult) -> String {
        let reason =
            switch result {
            case .decided(let decision): decision.outcomeName
            case .conflict: "another record has its id"
            case .refused(let code): code.reason
            case .unknown: "no reply in time"
            case .expired: "the cluster no longer keeps the records of its day"
            }
        guard result == .expired else {
            return "no outcome yet (\(reason)). Nothing is lost. To continue: \(transfer.command)"
        }
        return "\(reason), so nobody can say whether it was booked. "
            + "'suanpan participants position \(transfer.participant)' shows what the ledger has "
            + "(prefunded and settled), and 'suanpan simulate central-bank' what it must have"
    }
}

extension CentralBank {
    /// Opens a transfer for a command. If the same one is not finished, its outcome is unknown: the exit code is 2.
    package mutating func begin(
        _ amount: UInt64, of owner: Participant, by agent: ParticipantID, isWithdrawal: Bool, on day: BusinessDay
    ) throws -> Transfer {
        do {
            return try open(amount, of: owner, by: agent, isWithdrawal: isWithdrawal, on: day, at: Clocks.wall())
        } catch {
            guard case .notFinished = error else { throw error }
            throw Failure(.outcomeUnknown, "\(error)")
        }
    }
}

extension CentralBank.Transfer {
    /// The command that continues this transfer.
    var command: String {
        "suanpan participants \(isWithdrawal ? "withdraw" : "fund") \(participant) \(record.money.decimal) "
            + "--transfer \(number)"
    }
}
