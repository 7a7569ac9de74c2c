import ClearingModel
import Client
import Wire

/// Prefunding that a participant deposits with the settlement agent, or withdraws.
///
/// ```
///   deposit      open: the agent has the money ──▶ ledger ──▶ done, or refused: the money goes back
///   withdrawal   open: it has a number         ──▶ ledger ──▶ done: the money goes back, or refused
/// ```
/// The books have its id before the ledger gets it. So an interrupted transfer can be repeated, and is booked once.
extension CentralBank {
    package struct Transfer: Codable, Hashable, Sendable {
        package enum State: String, Codable, Sendable {
            case open, done, refused
        }

        package let number: UInt64
        package let participant: UInt32
        /// The settlement agent. With another one the id would be another too, and the ledger would book it again.
        package let agent: UInt32
        package let currency: UInt16
        package let amount: UInt64
        package let isWithdrawal: Bool
        /// The business day and the sequence of the id. The first sequence is the number.
        fileprivate var day: UInt16
        fileprivate var sequence: UInt64
        package fileprivate(set) var state = State.open

        /// The record with which the settlement agent reports the transfer to the ledger.
        package var record: Instruction {
            let id = TransactionID(
                debtor: ParticipantID(participant), instructing: ParticipantID(agent), day: BusinessDay(day),
                sequence: sequence)
            let kind: InstructionKind = isWithdrawal ? .withdrawal : .deposit
            return Instruction(id: id, kind: kind, amount: amount, currency: currency, creditor: .none)
        }
    }

    /// What the ledger's reply means for a transfer.
    package enum TransferProgress: Hashable, Sendable {
        case ended(Outcome)
        /// It has another id now. Submit its record.
        case moved(Transfer)
        /// Nothing is decided. Submit the same record later.
        case open
        /// The ledger has forgotten the day of the id. Only the participant's position shows whether it was booked.
        case expired
    }

    package var openTransfers: [Transfer] { transfers.filter { $0.state == .open } }

    /// Begins a transfer. If the same one was begun on this day and has not ended, that one must be continued.
    /// Otherwise a command that was interrupted, and is run again, would move the money twice.
    ///
    /// The number is the time in milliseconds, or the next one that is free. So it is new for the ledger too, even if
    /// these books were lost or older ones were restored. Under a number that it knows, the ledger books nothing.
    package mutating func open(
        _ amount: UInt64, of participant: Participant, by agent: ParticipantID, isWithdrawal: Bool,
        on day: BusinessDay, at time: WallTime
    ) throws(Refusal) -> Transfer {
        let same = transfers.last { old in
            old.state == .open && old.day == day.rawValue && old.participant == participant.id.rawValue
                && old.amount == amount && old.isWithdrawal == isWithdrawal
        }
        if let same { throw .notFinished(same.number) }
        if !isWithdrawal {
            guard !behaviour.short.contains(participant.id.rawValue) else { throw .short(participant.id) }
            add(Int128(amount), to: participant.id, participant.currency)
        }
        sequence = max(sequence + 1, time.milliseconds)
        let transfer = Transfer(
            number: sequence, participant: participant.id.rawValue, agent: agent.rawValue,
            currency: participant.currency, amount: amount, isWithdrawal: isWithdrawal, day: day.rawValue,
            sequence: sequence)
        transfers.append(transfer)
        return transfer
    }

    package func transfer(_ number: UInt64) throws(Refusal) -> Transfer {
        guard let transfer = transfers.first(where: { $0.number == number }) else { throw .unknownTransfer(number) }
        return transfer
    }

    /// Takes the ledger's reply to the record of a transfer. The same reply may come again, also much later.
    ///
    /// - Parameter today: the day for a new id.
    package mutating func received(
        _ result: RecordResult, of transfer: Transfer, today: BusinessDay
    ) throws(Refusal) -> TransferProgress {
        switch result {
        case .decided(let decision) where decision.outcome == .dayClosed:
            let moved = try move(transfer, to: today)
            return moved == transfer ? .open : .moved(moved)
        case .refused(.chooseAnotherSequence):
            if let index = transfers.firstIndex(of: transfer) {
                sequence += 1
                transfers[index].sequence = sequence
            }
            return .moved(try self.transfer(transfer.number))
        case .decided(let decision):
            guard let outcome = decision.outcome, outcome.isKept else { return .open }
            try end(transfer.number, isAccepted: outcome.isAccepted)
            return .ended(outcome)
        case .expired: return .expired
        case .conflict, .refused, .unknown: return .open
        }
    }

    /// The ledger has decided. Changes nothing if the transfer has ended before.
    package mutating func end(_ number: UInt64, isAccepted: Bool) throws(Refusal) {
        let transfer = try transfer(number)
        guard transfer.state == .open, let index = transfers.firstIndex(of: transfer) else { return }
        transfers[index].state = isAccepted ? .done : .refused
        // The money leaves the settlement agent if a withdrawal was allowed, or if a deposit was not.
        if transfer.isWithdrawal == isAccepted {
            add(-Int128(transfer.amount), to: ParticipantID(transfer.participant), transfer.currency)
        }
    }

    /// The business day of the id is over, and the ledger has nothing under this id. So the transfer gets another id.
    ///
    /// Returns the transfer as it is now. If somebody else has moved it meanwhile, it stays there: the ledger may have
    /// booked it under that id, and would book it again under a third one.
    ///
    /// A transfer that was done can move too. Then the ledger has lost it with the disks of a shard, and books it anew.
    package mutating func move(_ old: Transfer, to day: BusinessDay) throws(Refusal) -> Transfer {
        if let index = transfers.firstIndex(of: old) { transfers[index].day = day.rawValue }
        return try transfer(old.number)
    }
}
