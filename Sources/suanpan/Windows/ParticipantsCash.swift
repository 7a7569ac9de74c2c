import ArgumentParser
import ClearingModel
import Client
import ClientConnection
import CommandSupport
import LocalCluster
import Settlement
import Wire

struct ParticipantsFund: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fund", abstract: "Move money of a participant from the central bank to the settlement agent.",
        discussion: """
            The participant can spend it at once. The open window is settled with it, and so are later ones. A window \
            that was cut off before is not. The central bank is simulated (see 'suanpan simulate central-bank').
            """)
    @OptionGroup var cash: CashOptions

    func run() throws { try cash.run(isWithdrawal: false) }
}

struct ParticipantsWithdraw: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "withdraw", abstract: "Pay a participant's money at the settlement agent back to it.",
        discussion: """
            Money that a window may still need stays until 'suanpan settle' has settled the window. So does money that \
            the participant was paid in such a window. 'suanpan participants position' shows how much is withdrawable.
            """)
    @OptionGroup var cash: CashOptions

    func run() throws { try cash.run(isWithdrawal: true) }
}

/// A deposit or a withdrawal. The central bank gives it a number, and the id in the ledger is made from this number.
struct CashOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant's number.") var participant: UInt32
    @Argument(help: "A whole number of minor units: 5200 is 52.00.") var amount: UInt64
    @Option(help: "Continue this transfer, which was cut short. It counts only once.") var transfer: UInt64?

    func run(isWithdrawal: Bool) throws {
        guard (1...Limits.maximumAmount).contains(amount) else {
            throw FlagError("amount \(amount): give 1 to \(Limits.maximumAmount), in minor units")
        }
        let directory = location.directory
        let reader = try Access.asRegulator(directory)
        defer { reader.close() }
        let participants = try DirectoryContents(reader).participants
        let owner = try owner(among: participants)
        try requireCurrentBooks(reader)
        let known = try earlier(isWithdrawal: isWithdrawal)
        let agent =
            if let known {
                ParticipantID(known.agent)
            } else {
                try Access.settlementAgent(of: participants, in: directory)
            }
        let client = try Access.asParticipant(agent, directory)
        defer { client.close() }
        let home = client.topology.slots.home(of: owner.id)
        let today = try client.payableDay(of: home)
        var current = try known ?? begin(isWithdrawal: isWithdrawal, of: owner, by: agent, on: today)
        while true {
            let result = try client.submit([current.record])[0].result
            if case .decided(let decision) = result, decision.outcome == .dayClosed {
                let (old, day) = (current, try client.payableDay(of: home))
                let moved = try directory.atCentralBank { bank throws(CentralBank.Refusal) in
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

    private func owner(among participants: [Participant]) throws(LaunchError) -> Participant {
        guard let owner = participants.first(where: { $0.id.rawValue == participant }) else {
            throw .failed(
                "there is no participant \(participant): "
                    + "'suanpan participants list\(location.directory.flag)' shows all of them")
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

    /// The whole directory may be an older copy. Then only the ledger can tell that the books lack windows.
    private func requireCurrentBooks(_ reader: SuanpanClient) throws {
        let settled = try reader.windows().windows.settled
        guard try (location.directory.centralBank().bookings.last?.window ?? 0) < settled.rawValue else { return }
        throw LaunchError.configuration(
            "\(location.directory.centralBankFile) lacks window \(settled), which is settled: restore the newest file")
    }

    /// The transfer that the user wants to continue; `nil` = a new one.
    private func earlier(isWithdrawal: Bool) throws -> CentralBank.Transfer? {
        guard let transfer else { return nil }
        let known = try location.directory.atCentralBank { bank throws(CentralBank.Refusal) in
            try bank.transfer(transfer)
        }
        guard known.participant == participant, known.amount == amount, known.isWithdrawal == isWithdrawal else {
            throw FlagError("--transfer \(transfer) is another one: '\(known.command(location.directory))'")
        }
        // If the ledger has lost the refusal with its disks, it could book the transfer now.
        guard known.state != .refused else {
            throw LaunchError.failed(
                "transfer \(transfer) was refused, and no money has moved: leave out --transfer to begin a new one")
        }
        return known
    }

    private func begin(
        isWithdrawal: Bool, of owner: Participant, by agent: ParticipantID, on day: BusinessDay
    ) throws -> CentralBank.Transfer {
        let now = Clocks.wall()
        return try location.directory.atCentralBank { bank throws(CentralBank.Refusal) in
            try bank.open(amount, of: owner, by: agent, isWithdrawal: isWithdrawal, on: day, at: now)
        }
    }

    /// Tells the central bank and the user what the ledger has decided.
    private func end(_ transfer: CentralBank.Transfer, _ result: RecordResult, _ reader: SuanpanClient) throws {
        guard case .decided(let decision) = result, let outcome = decision.outcome, outcome.isKept else {
            Terminal.note("transfer \(transfer.number): \(reason(transfer, result))")
            throw ExitCode(ExitStatus.unknown)
        }
        try location.directory.atCentralBank { bank throws(CentralBank.Refusal) in
            try bank.end(transfer.number, isAccepted: outcome.isAccepted)
        }
        guard outcome.isAccepted else { throw LaunchError.failed(refusal(outcome, reader)) }
        Terminal.out(
            transfer.isWithdrawal
                ? "\(amount) were paid back to participant \(participant) (transfer \(transfer.number))"
                : "participant \(participant) has \(amount) more at the settlement agent (transfer \(transfer.number))")
    }

    /// Why the ledger has refused the transfer, and what to do.
    private func refusal(_ outcome: Outcome, _ reader: SuanpanClient) -> String {
        let (id, directory) = (ParticipantID(participant), location.directory)
        switch outcome {
        case .insufficientFunds: return "participant \(id) cannot withdraw \(amount) now\(explanation(reader))"
        case .debtorSuspended where (try? reader.position(of: id))?.isInDefault == true:
            return "participant \(id) gets no money back, because it is in default: "
                + "\(id.release(in: directory)) allows it again"
        case .debtorSuspended:
            return "participant \(id) gets no money back, because it is neither active nor closing: "
                + "'suanpan participants set \(id) --status active\(directory.flag)' allows it again"
        default: return "the ledger refuses the transfer: \(outcome.name)"
        }
    }

    /// How much the participant can withdraw, and why not more.
    private func explanation(_ reader: SuanpanClient) -> String {
        let reason = "windows that are not settled may need the money"
        // The ledger has refused the withdrawal, also if it does not say now what the participant has.
        guard let position = try? reader.position(of: ParticipantID(participant)),
            let withdrawable = position.withdrawable
        else { return ": \(reason)" }
        let money = position.prefunded + position.settled
        return ", but at most \(withdrawable): it has \(money) at the settlement agent"
            + (money > withdrawable ? ", and \(reason)" : "")
    }

    /// Why there is no outcome, and what to do.
    private func reason(_ transfer: CentralBank.Transfer, _ result: RecordResult) -> String {
        let reason =
            switch result {
            case .decided(let decision): PaymentText.name(decision)
            case .conflict: "another record has its id"
            case .refused(let code): code.reason
            case .unknown: "no answer in time"
            case .expired: "the cluster no longer keeps the records of its day"
            }
        guard result == .expired else {
            return "no outcome yet (\(reason)). Nothing is lost. To continue: \(transfer.command(location.directory))"
        }
        let flag = location.directory.flag
        return "\(reason), so nobody can say whether it was booked. "
            + "'suanpan participants position \(participant)\(flag)' shows what the ledger has (prefunded and settled), and "
            + "'suanpan simulate central-bank\(flag)' what it must have"
    }
}

extension ParticipantID {
    /// The command that ends the participant's default.
    func release(in directory: Workspace) -> String {
        "'suanpan participants set \(self) --end-default\(directory.flag)'"
    }
}

extension CentralBank.Transfer {
    /// The command that continues this transfer.
    func command(_ directory: Workspace) -> String {
        "suanpan participants \(isWithdrawal ? "withdraw" : "fund") \(participant) \(amount) "
            + "--transfer \(number)\(directory.flag)"
    }
}
