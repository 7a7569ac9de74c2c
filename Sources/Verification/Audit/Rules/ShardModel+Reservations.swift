import SuanpanClearingModel

/// A payment that awaits authorisation.
struct Reservation: Equatable {
    var payment: Instruction
    var ordinal: UInt64
    /// The last ledger time for an authorisation response.
    var deadline: UInt64
    /// Whose daily cap has counted the payment: 0 nobody's, 1 that of the permission for the debtor, 2 that of the
    /// permission for its kind.
    var cap: UInt8

    var debtorAuthorises: Bool { payment.authorisedBy == .debtor }
    var authoriser: ParticipantID { debtorAuthorises ? payment.id.debtor : payment.creditor }
}

/// What a shard remembers of the authorisation requests to a participant.
struct Authorisations: Equatable, BitwiseCopyable {
    /// In units of 100 ms. No payment gives the participant less time.
    var responseTimeout: UInt16 = 0
    /// The ordinal of its last response that came in time.
    var lastResponse: UInt64 = 0
    /// The time of the next authorisation request; 0 = any time.
    var next: UInt64 = 0
    /// Payments that wait for the participant, and for those that it sponsors.
    var waiting = 0
    /// The number of waiting payments that the participant, or one that it sponsors, has instructed.
    var asking = 0
}

extension ShardModel {
    /// The number of reservations for which a shard has room.
    private static let room = 1 << 18
    /// In microseconds. A party that has missed a timeout gets one authorisation request in this time.
    private static let pause: UInt64 = 1_000_000

    func row(_ id: ParticipantID) -> Int { accountRows.find(UInt64(id.rawValue)) }

    /// The row of the sponsor, or the participant's own row if it has none.
    func group(of row: Int) -> Int {
        let sponsor = Int(accounts[row].sponsorRow)
        return sponsor >= 0 ? sponsor : row
    }

    /// The first day that the calendar has open at the ledger time. All earlier days are due to close.
    var firstDay: UInt16 { calendar.openDays(at: WallTime(ledgerTime)).lowerBound.rawValue }

    /// The last ledger time for a payment with an `acceptBy`.
    /// - Parameter day: the position of the payment's day in `openDays`.
    @inline(__always)
    func acceptBy(_ record: RecordBytes, day: Int) -> UInt64 { openDays[day].start &+ record.acceptBy &* 1_000 }

    // MARK: - Reserving

    /// Rules 14 to 16: why a payment that needs authorisation cannot be reserved; `nil` if it can.
    func reservationRefusal(of record: RecordBytes, day: Int) -> Outcome? {
        let authoriser = accountRows.find(record.authoriser)
        let authorisations = accounts[authoriser].authorisations
        let latest = record.acceptBy == 0 ? UInt64.max : acceptBy(record, day: day)
        if latest < ledgerTime &+ UInt64(authorisations.responseTimeout) * 100_000 { return .acceptByPassed }
        let debtor = accountRows.find(record.debtor)
        let instructing = accountRows.find(record.instructing)
        if instructing != debtor, let row = permission(of: instructing, over: debtor)?.row,
            reservedSums[record.id.parties] + Int128(record.amount) > Int128(permissions[row].reservedCap)
        {
            return .permissionLimitExceeded
        }
        let waiting = accounts[group(of: authoriser)].authorisations.waiting
        let asking = accounts[group(of: instructing)].authorisations.asking
        guard authorisations.next <= ledgerTime, waiting + asking < Self.room - reservations.count else {
            return record.authorisedBy == .debtor ? .debtorOffline : .creditorOffline
        }
        return nil
    }

    func reserve(_ record: RecordBytes, ordinal: UInt64, day: Int, cap: UInt8) {
        let authoriser = accountRows.find(record.authoriser)
        let authorisations = accounts[authoriser].authorisations
        let latest = record.acceptBy == 0 ? UInt64.max : acceptBy(record, day: day)
        if authorisations.next != 0 { accounts.base[authoriser].authorisations.next = ledgerTime &+ Self.pause }
        let time = max(record.timeoutOrReason, UInt64(authorisations.responseTimeout))
        let deadline = min(ledgerTime &+ time * 100_000, latest)
        hold(Reservation(payment: record.instruction, ordinal: ordinal, deadline: deadline, cap: cap))
    }

    /// Keeps a reservation, and takes its money from what the debtor may still pay.
    func hold(_ reservation: Reservation) {
        reservations[IDWords(reservation.payment.id)] = reservation
        count(reservation, 1)
    }

    /// Adds a reservation to the sums of its participants (`sign` = 1), or takes it away (−1).
    private func count(_ reservation: Reservation, _ sign: Int) {
        let money = Int128(reservation.payment.amount) * Int128(sign)
        let debtor = row(reservation.payment.id.debtor)
        accounts.base[debtor].reserved += money
        reservedSums.add(money, to: IDWords(reservation.payment.id).parties)
        let sponsor = Int(accounts.base[debtor].sponsorRow)
        if sponsor >= 0 { accounts.base[sponsor].sponsored -= money }
        accounts.base[group(of: row(reservation.authoriser))].authorisations.waiting += sign
        accounts.base[group(of: row(reservation.payment.id.instructing))].authorisations.asking += sign
    }

    // MARK: - Ends

    /// Ends the reservation of a record's id. Returns the outcome, and the ordinal of the reservation. Returns `nil` if
    /// the record ends none.
    func end(_ record: RecordBytes, ordinal: UInt64) -> (outcome: Outcome, reserved: UInt64)? {
        guard let position = reservations.index(forKey: record.id) else { return nil }
        let reservation = reservations[position].value
        let isLate = ledgerTime > reservation.deadline
        guard var outcome = end(of: reservation, by: record, isLate: isLate) else { return nil }
        if outcome == .accepted { outcome = missingRight(of: reservation.payment) ?? .accepted }
        reservations.remove(at: position)
        count(reservation, -1)
        let payment = reservation.payment
        products.ended(payment, as: outcome, ordinal)
        if outcome == .accepted {
            // A signing may have no first payment.
            if payment.amount > 0 { post(payment.amount, from: row(payment.id.debtor), to: row(payment.creditor)) }
        } else if let key = capKey(of: reservation), let sum = capSums[key] {
            capSums[key] = sum - min(sum, payment.amount)
        }
        let authoriser = row(reservation.authoriser)
        if record.act == .expiry {
            let authorisations = accounts[authoriser].authorisations
            if reservation.ordinal > authorisations.lastResponse, authorisations.next == 0 {
                accounts.base[authoriser].authorisations.next = ledgerTime &+ Self.pause
            }
        } else if record.act == .approval || record.act == .decline, !isLate {
            accounts.base[authoriser].authorisations.lastResponse = ordinal
            accounts.base[authoriser].authorisations.next = 0
        }
        return (outcome, reservation.ordinal)
    }

    /// The authoriser responds, and ends no reservation. Nothing changes but what the shard knows of the authoriser.
    func noteResponse(_ answer: RecordBytes, _ ordinal: UInt64) {
        let authoriser = accountRows.find(answer.authoriser)
        guard authoriser >= 0 else { return }
        accounts.base[authoriser].authorisations.lastResponse = ordinal
        accounts.base[authoriser].authorisations.next = 0
    }

    /// The table of ends; `nil` if the record cannot end this reservation.
    private func end(of reservation: Reservation, by record: RecordBytes, isLate: Bool) -> Outcome? {
        let timeout: Outcome = reservation.debtorAuthorises ? .debtorTimeout : .creditorTimeout
        if record.isQueryOrVoid { return clusterVersion >= .second ? nil : isLate ? timeout : .voided }
        // A signing's agreement number does not belong to the body, but it may be invalid.
        guard record.hasRightOwnFields, record.hasBody(of: reservation.payment) else { return nil }
        switch record.act {
        case .approval: return isLate ? timeout : .accepted
        case .cancellation where !reservation.debtorAuthorises || clusterVersion >= .second:
            return isLate ? timeout : .voided
        case .decline: return Self.bankReason(record).map { isLate ? timeout : $0 }
        case .expiry: return isLate ? timeout : nil
        default: return nil
        }
    }

    /// The reason of a decline; `nil` if it is not one that a bank may give.
    static func bankReason(_ record: RecordBytes) -> Outcome? {
        let code = record.timeoutOrReason
        return (40...49).contains(code) ? Outcome(rawValue: UInt8(code)) : nil
    }

    /// The daily sum that has counted a reservation; `nil` if there is none.
    func capKey(of reservation: Reservation) -> CapKey? {
        let id = reservation.payment.id
        let instructing = UInt64(id.instructing.rawValue)
        let debtor = row(id.debtor)
        let permission: Int
        switch reservation.cap {
        case 1: permission = onePermissions.find(instructing | UInt64(id.debtor.rawValue) << 32)
        case 2: permission = classPermissions.find(instructing | UInt64(accounts[debtor].kind) << 32)
        default: return nil
        }
        return permission < 0 ? nil : CapKey(day: id.day.rawValue, permission: permission, debtor: debtor)
    }
}
