import SuanpanClearingModel

/// Payments that wait for authorisation, and their authorisers.
extension ModelLedger {
    struct Reservation {
        var record: Instruction
        var ordinal: UInt64
        /// The last ledger time at which a response counts.
        var deadline: UInt64
        /// The daily sum that has counted the payment.
        var cap: Debtor?
    }

    /// An authoriser.
    struct Party {
        var lastResponse: UInt64 = 0
        /// The ledger time from which it gets a request again; 0 = at any time.
        var nextProbe: UInt64 = 0
    }

    private static let second: UInt64 = 1_000_000

    func reserved(_ id: ParticipantID) -> Int128 {
        reservations.filter { $0.record.id.debtor == id }.reduce(0) { $0 + Int128($1.record.amount) }
    }

    func deadline(of record: Instruction, _ time: WallTime) -> UInt64 {
        let responseTimeout = record.authoriser.flatMap { participants[$0] }?.responseTimeout ?? 0
        let deadline = time.rawValue + UInt64(max(record.timeoutOrReason, responseTimeout)) * 100_000
        if record.acceptBy == 0 { return deadline }
        return min(deadline, record.id.day.start(offsetMinutes: 480).rawValue + UInt64(record.acceptBy) * 1_000)
    }

    /// Whether a party gets no request now: it is offline, or too many requests are pending that it got, or that the
    /// instructing participant has sent.
    func isOffline(_ party: ParticipantID, _ instructing: ParticipantID, _ time: WallTime) -> Bool {
        if let known = parties[party], known.nextProbe > time.rawValue { return true }
        let waiting = reservations.count { $0.record.authoriser?.direct == party.direct }
        let instructed = reservations.count { $0.record.id.instructing.direct == instructing.direct }
        return waiting + instructed >= room - reservations.count
    }

    mutating func reserve(_ reservation: Reservation, _ time: WallTime) {
        reservations.append(reservation)
        guard let party = reservation.record.authoriser else { return }
        if parties[party, default: Party()].nextProbe != 0 {
            parties[party]?.nextProbe = time.rawValue + Self.second
        }
    }

    /// Ends the reservation of the record's id, and gives the final outcome. `nil` = the record does not end it.
    mutating func end(_ record: Instruction, _ ordinal: UInt64, _ time: WallTime) -> Outcome? {
        guard record.error == nil, let position = reservations.firstIndex(where: { $0.record.id == record.id }),
            let party = reservations[position].record.authoriser
        else { return nil }
        let reservation = reservations[position]
        let isLate = time.rawValue > reservation.deadline
        guard let wanted = wish(of: record, for: reservation.record, isLate: isLate) else { return nil }

        reservations.remove(at: position)
        var known = parties[party] ?? Party()
        if record.act == .expire {
            let isNew = reservation.ordinal > known.lastResponse && known.nextProbe == 0
            if isNew { known.nextProbe = time.rawValue + Self.second }
        } else if record.act != .note, record.act != .cancel, !isLate {
            known = Party(lastResponse: ordinal, nextProbe: 0)
        }
        parties[party] = known

        let timedOut: Outcome = party == record.id.debtor ? .debtorTimeout : .creditorTimeout
        let outcome = isLate ? timedOut : wanted
        if outcome != .accepted { refunds.removeAll { $0.id == record.id } }
        if outcome == .accepted {
            pay(reservation.record)
        } else if let cap = reservation.cap {
            used[cap, default: 0] -= reservation.record.amount
        }
        return outcome
    }

    /// A bank that responds to a cancelled payment, or with another body, is online.
    mutating func noteResponse(_ record: Instruction, _ ordinal: UInt64) {
        guard record.error == nil, record.act == .accept || record.act == .reject, let party = record.authoriser,
            participants[party] != nil
        else { return }
        parties[party] = Party(lastResponse: ordinal, nextProbe: 0)
    }

    /// What a record wants to make of a reserved payment; `nil` = nothing.
    private func wish(of record: Instruction, for payment: Instruction, isLate: Bool) -> Outcome? {
        if record.kind == .queryOrVoid { return .voided }
        guard Self.body(record) == Self.body(payment) else { return nil }
        switch record.act {
        case .accept: return missingRight(of: payment) ?? .accepted
        case .cancel: return .voided
        case .reject: return record.reason
        case .expire: return isLate ? .debtorTimeout : nil
        default: return nil
        }
    }

    private static func body(_ record: Instruction) -> Instruction {
        var body = record
        body.kindCode &= 31
        body.timeoutOrReason = 0
        if record.kind == .sign { body.agreement = 0 }
        return body
    }
}
