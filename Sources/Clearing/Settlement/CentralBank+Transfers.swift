import ClearingModel

/// Prefunding that a participant deposits with the settlement agent, or withdraws.
///
/// ```
///   deposit      open: the agent has the money ──▶ ledger ──▶ done, or refused: the money goes back
///   withdrawal   open: it has a number         ──▶ ledger ──▶ done: the money goes back, or refused
/// ```
/// The id in the ledger is made from the number. So an interrupted deposit can be repeated, and is booked once.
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
        /// The business day of the id.
        package fileprivate(set) var day: UInt16
        package fileprivate(set) var state = State.open

        /// The record with which the settlement agent reports the transfer to the ledger.
        package var record: Instruction {
            let id = TransactionID(
                debtor: ParticipantID(participant), instructing: ParticipantID(agent), day: BusinessDay(day),
                sequence: number)
            let kind: InstructionKind = isWithdrawal ? .withdrawal : .deposit
            return Instruction(id: id, kind: kind, amount: amount, currency: currency, creditor: .none)
        }
    }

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
        let transfer = Transfer(
            number: max((transfers.last?.number ?? 0) + 1, time.milliseconds), participant: participant.id.rawValue,
            agent: agent.rawValue, currency: participant.currency, amount: amount, isWithdrawal: isWithdrawal,
            day: day.rawValue)
        transfers.append(transfer)
        return transfer
    }

    package func transfer(_ number: UInt64) throws(Refusal) -> Transfer {
        guard let transfer = transfers.first(where: { $0.number == number }) else { throw .unknownTransfer(number) }
        return transfer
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
