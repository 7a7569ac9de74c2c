import SuanpanClearingModel
import SuanpanClientCore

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
        package let participant: ParticipantID
        /// The settlement agent. With another one the id would be another too, and the ledger would book it again.
        package let agent: ParticipantID
        package let currency: UInt16
        package let amount: UInt64
        package let isWithdrawal: Bool
        /// The business day and the sequence of the id. The first sequence is the number.
        fileprivate var day: BusinessDay
        fileprivate var sequence: UInt64
        package fileprivate(set) var state = State.open
        /// A correction moves no money at the central bank, and is done from the start. See `TransferRepair`.
        package fileprivate(set) var isCorrection = false

        /// The record with which the settlement agent reports the transfer to the ledger.
        package var record: Instruction {
            let id = TransactionID(
                debtor: participant, instructing: agent, day: day,
                sequence: sequence)
            let kind: InstructionKind = isWithdrawal ? .withdrawal : .deposit
            var record = Instruction(id: id, kind: kind, amount: amount, currency: currency, creditor: .none)
            record.isPaidOut = isWithdrawal && state == .done
            return record
        }
    }

    /// What the ledger's reply means for a transfer.
    package enum TransferProgress: Hashable, Sendable {
        case ended(Outcome)
        /// The transfer has another id now. Submit its record.
        case moved(Transfer)
        /// Nothing is decided. Submit the same record later.
        case open
        /// The ledger has forgotten the day of the id. Only the participant's position shows whether it was booked.
        case expired
    }

    package var openTransfers: [Transfer] { transfers.filter { $0.state == .open } }

    /// Deposits less withdrawals, as far as they are done. The ledger must have the same sums.
    package var prefunded: [ParticipantID: Int128] {
        transfers.filter { $0.state == .done && !$0.isCorrection }.reduce(into: [:]) { sums, one in
            sums[one.participant, default: 0] += Int128(one.amount) * (one.isWithdrawal ? -1 : 1)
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
            old.state == .open && old.day == day && old.participant == participant.id
                && old.amount == amount && old.isWithdrawal == isWithdrawal
        }
        if let same { throw .notFinished(same.number) }
        if !isWithdrawal {
            guard !behaviour.short.contains(participant.id) else { throw .short(participant.id) }
            add(Int128(amount), to: participant.id, participant.currency)
        }
        sequence = max(sequence + 1, time.milliseconds)
        let transfer = Transfer(
            number: sequence, participant: participant.id, agent: agent,
            currency: participant.currency, amount: amount, isWithdrawal: isWithdrawal, day: day,
            sequence: sequence)
        transfers.append(transfer)
        return transfer
    }

    /// Adds a correction, which changes what the ledger has as prefunded by this amount, or by a part of it.
    mutating func correct(
        _ amount: Int128, of owner: ParticipantID, by agent: ParticipantID, on day: BusinessDay, at time: WallTime
    ) {
        guard let other = transfers.last(where: { $0.participant == owner }) else { return }
        sequence = max(sequence + 1, time.milliseconds)
        transfers.append(
            Transfer(
                number: sequence, participant: owner, agent: agent, currency: other.currency,
                amount: min(UInt64(clamping: amount.magnitude), Limits.maximumAmount), isWithdrawal: amount < 0,
                day: day, sequence: sequence, state: .done, isCorrection: true))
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
        // The first reply counts. After a loss, a later one may be another.
        switch (try self.transfer(transfer.number).state, result) {
        case (.open, _): break
        case (.done, _): return .ended(.accepted)
        case (.refused, .decided(let decision)) where decision.outcome != .accepted:
            return .ended(decision.outcome ?? .voided)
        case (.refused, _): return .ended(.voided)
        }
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
            add(-Int128(transfer.amount), to: transfer.participant, transfer.currency)
        }
    }

    /// The business day of the id is over, and the ledger has nothing under this id. So the transfer gets another id.
    ///
    /// Returns the transfer as it is now. If somebody else has moved it meanwhile, it stays there: the ledger may have
    /// booked it under that id, and would book it again under a third one.
    package mutating func move(_ old: Transfer, to day: BusinessDay) throws(Refusal) -> Transfer {
        if old.state == .open, let index = transfers.firstIndex(of: old) { transfers[index].day = day }
        return try transfer(old.number)
    }
}
