import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import Participants
import Settlement
import SuanpanClient
import Text
import Wire

struct ParticipantsFund: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fund", abstract: "Prefund a participant: deposit its money with the settlement agent.",
        discussion: """
            The participant can spend it at once. The open window is settled with it, and so are later ones. A window \
            that was cut off before is not. The central bank is simulated (see 'suanpan simulate central-bank').

            Example:
              suanpan participants fund 17 1000.00 --currency CNY
            """)
    @OptionGroup var cash: CashOptions

    func run() throws { try cash.run(isWithdrawal: false) }
}

struct ParticipantsWithdraw: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "withdraw", abstract: "Withdraw a participant's money from the settlement agent.",
        discussion: """
            Money that a window may still need stays until 'suanpan settle' has settled the window. So does money that \
            the participant was paid in such a window. 'suanpan participants position' shows how much is withdrawable.

            Examples:
              suanpan participants fund 25 1000.00 --currency CNY
              suanpan participants withdraw 25 500.00 --currency CNY
            """)
    @OptionGroup var cash: CashOptions

    func run() throws { try cash.run(isWithdrawal: true) }
}

/// A deposit or a withdrawal. The central bank gives it a number, and the id in the ledger is made from this number.
struct CashOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: an id, name, BIC or member id.") var participant: ParticipantOption
    @Argument(help: "The amount, with all decimals of its currency, as in 1000.00.") var amount: MoneyOption
    @Option(help: "The ISO 4217 code, as in CNY (default: the participant's currency).") var currency: CurrencyOption?
    @Option(help: "Continue this interrupted transfer. It is booked only once.") var transfer: UInt64?

    func run(isWithdrawal: Bool) throws {
        if let currency { _ = try amount.minorUnits(in: currency.number, flag: "amount") }
        let workspace = location.workspace
        let reader = try Access.asRegulator(workspace)
        defer { reader.close() }
        let participants = try DirectoryContents(reader).participants
        let owner = try owner(participant.id(in: workspace), among: participants)
        try currency?.require(owner.currency, of: "participant \(owner.id)")
        let amount = try amount.minorUnits(in: owner.currency, flag: "amount")
        try requireCurrentBooks(reader)
        let known = try earlier(amount, of: owner.id, isWithdrawal: isWithdrawal)
        let agent =
            if let known {
                ParticipantID(known.agent)
            } else {
                try Access.settlementAgent(of: participants, in: workspace)
            }
        let client = try Access.asParticipant(agent, workspace)
        defer { client.close() }
        let home = client.topology.slots.home(of: owner.id)
        let today = try client.payableDay(of: home)
        var current = try known ?? begin(amount, isWithdrawal: isWithdrawal, of: owner, by: agent, on: today)
        while true {
            let result = try client.submit([current.record])[0].result
            if case .decided(let decision) = result, decision.outcome == .dayClosed {
                let (old, day) = (current, try client.payableDay(of: home))
                let moved = try workspace.atCentralBank { bank throws(CentralBank.Refusal) in
                    try bank.move(old, to: day)
                }
                if moved != current {
                    current = moved
                    continue
                }
            }
            return try end(current, result, reader)
        }
    }

    private func owner(_ participant: ParticipantID, among participants: [Participant]) throws(LaunchError)
        -> Participant
    {
        guard let owner = participants.first(where: { $0.id == participant }) else {
            throw .unknownParticipant(participant, in: location.workspace)
        }
        if let sponsor = owner.id.sponsor {
            throw .failed("participant \(participant) pays with the money of its sponsor: name participant \(sponsor)")
        }
        guard owner.kind != .settlementAgent, owner.kind != .regulator else {
            throw .failed(
                "participant \(participant) has no money at the settlement agent, because its kind is \(owner.kind)")
        }
        return owner
    }

    /// The whole workspace may be an older copy. Then only the ledger shows that the books lack windows.
    private func requireCurrentBooks(_ reader: SuanpanClient) throws {
        let settled = try reader.windows().windows.settled
        guard try (location.workspace.centralBank().bookings.last?.window ?? 0) < settled.rawValue else { return }
        throw LaunchError.configuration(
            "\(location.workspace.centralBankFile) lacks window \(settled), which is settled: restore the newest file")
    }

    /// The transfer that the user wants to continue; `nil` = a new one.
    private func earlier(_ amount: UInt64, of participant: ParticipantID, isWithdrawal: Bool) throws -> CentralBank
        .Transfer?
    {
        guard let transfer else { return nil }
        let known = try location.workspace.atCentralBank { bank throws(CentralBank.Refusal) in
            try bank.transfer(transfer)
        }
        guard known.participant == participant.rawValue, known.amount == amount, known.isWithdrawal == isWithdrawal
        else {
            throw FlagError("--transfer \(transfer) is another one: '\(known.command(location.workspace))'")
        }
        // If the ledger has lost the refusal with its disks, it could book the transfer now.
        guard known.state != .refused else {
            throw LaunchError.failed(
                "transfer \(transfer) was refused, and no money has moved: leave out --transfer to begin a new one")
        }
        return known
    }

    private func begin(
        _ amount: UInt64, isWithdrawal: Bool, of owner: Participant, by agent: ParticipantID, on day: BusinessDay
    ) throws -> CentralBank.Transfer {
        let now = Clocks.wall()
        return try location.workspace.atCentralBank { bank throws(CentralBank.Refusal) in
            try bank.open(amount, of: owner, by: agent, isWithdrawal: isWithdrawal, on: day, at: now)
        }
    }

    /// Reports the ledger's outcome to the central bank and the user.
    private func end(_ transfer: CentralBank.Transfer, _ result: RecordResult, _ reader: SuanpanClient) throws {
        let id = ParticipantID(transfer.participant)
        guard case .decided(let decision) = result, let outcome = decision.outcome, outcome.isKept else {
            Terminal.note("transfer \(transfer.number): \(reason(transfer, result))")
            throw ExitCode(ExitStatus.unknown)
        }
        try location.workspace.atCentralBank { bank throws(CentralBank.Refusal) in
            try bank.end(transfer.number, isAccepted: outcome.isAccepted)
        }
        guard outcome.isAccepted else {
            throw LaunchError.failed(rejection(outcome, of: transfer.record.money, by: id, reader))
        }
        let names = ParticipantNames(of: [id], in: location.workspace)
        Terminal.out(
            "participant \(names.label(id)) has \(transfer.isWithdrawal ? "withdrawn" : "deposited") "
                + "\(transfer.record.money) (transfer \(transfer.number))")
    }

    /// Why the ledger has rejected the transfer, and what to do.
    private func rejection(_ outcome: Outcome, of amount: Money, by id: ParticipantID, _ reader: SuanpanClient)
        -> String
    {
        let workspace = location.workspace
        switch outcome {
        case .insufficientFunds: return "participant \(id) cannot withdraw \(amount) now\(explanation(for: id, reader))"
        case .debtorSuspended where (try? reader.position(of: id))?.isInDefault == true:
            return "participant \(id) cannot withdraw, because it is in default: "
                + "\(id.release(in: workspace)) allows it again"
        case .debtorSuspended:
            return "participant \(id) cannot withdraw, because it is neither active nor closing: "
                + "'suanpan participants set \(id) --status active\(workspace.flag)' allows it again"
        default: return "the ledger has rejected the transfer: \(outcome.name)"
        }
    }

    /// How much the participant can withdraw, and why not more.
    private func explanation(for id: ParticipantID, _ reader: SuanpanClient) -> String {
        let reason = "windows that are not settled may need the money"
        // The ledger has refused the withdrawal, also if it does not say now what the participant has.
        guard let position = try? reader.position(of: id),
            let withdrawable = position.withdrawable
        else { return ": \(reason)" }
        let money = position.prefunded + position.settled
        return ", but at most \(Money(withdrawable, currency: position.currency)): it has "
            + "\(Money(money, currency: position.currency)) at the settlement agent"
            + (money > withdrawable ? ", and \(reason)" : "")
    }

    /// Why there is no outcome, and what to do.
    private func reason(_ transfer: CentralBank.Transfer, _ result: RecordResult) -> String {
        let reason =
            switch result {
            case .decided(let decision): PaymentText.name(decision)
            case .conflict: "another record has its id"
            case .refused(let code): code.reason
            case .unknown: "no reply in time"
            case .expired: "the cluster no longer keeps the records of its day"
            }
        guard result == .expired else {
            return "no outcome yet (\(reason)). Nothing is lost. To continue: \(transfer.command(location.workspace))"
        }
        let flag = location.workspace.flag
        return "\(reason), so nobody can say whether it was booked. "
            + "'suanpan participants position \(transfer.participant)\(flag)' shows what the ledger has "
            + "(prefunded and settled), and 'suanpan simulate central-bank\(flag)' what it must have"
    }
}

extension ParticipantID {
    /// The command that ends the participant's default.
    func release(in workspace: Workspace) -> String {
        "'suanpan participants set \(self) --end-default\(workspace.flag)'"
    }
}

extension CentralBank.Transfer {
    /// The command that continues this transfer.
    func command(_ workspace: Workspace) -> String {
        "suanpan participants \(isWithdrawal ? "withdraw" : "fund") \(participant) \(record.money.decimal) "
            + "--transfer \(number)\(workspace.flag)"
    }
}
