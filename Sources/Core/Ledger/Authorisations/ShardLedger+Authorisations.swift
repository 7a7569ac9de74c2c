import SuanpanClearingModel

/// What a shard knows of a participant's authorisations, and how much of its funds are reserved.
struct Party: BitwiseCopyable {
    /// The sum of its own payments that are reserved.
    var reserved: UInt64 = 0
    /// Number of authorisation requests that wait for a response from this participant, or of one that it sponsors.
    var waiting: UInt32 = 0
    /// Number of pending authorisation requests that this participant, or one that it sponsors, has instructed.
    var instructed: UInt32 = 0
    /// The ordinal of its last response that came in time.
    var lastResponse: UInt64 = 0
    /// While it is offline: the ledger time from which it may get the next request. 0 = it is online.
    var nextProbe: UInt64 = 0
}

// An example. Bank 104 has 100.00, and institution 7 sends a payment of 25.00 that the bank must authorise.
//
// 1. `reserve`: 104 has 75.00 available. The index slot of the id names this record, with the outcome `reserved`.
// 2. The bank is notified of the record, and sends the same bytes with the act `accept`.
// 3. `end`: the payment is debited and credited in the window of this second record. The index slot now names the
//    second record, with the outcome `accepted`.
//
// If the bank declines, or the deadline passes, the reservation is released: 104 has 100.00 available again. A later
// record finds a final outcome in the index slot, and changes nothing.

extension ShardLedger {
    /// Number of payments that wait for authorisation.
    package var reservationCount: Int { reservations.count }

    /// The records that end the reservations that have timed out.
    package func overdue(at time: WallTime, atMost limit: Int) -> [Instruction] {
        reservations.overdue(at: time.rawValue, atMost: limit).map(\.expiring)
    }

    /// Reserves the funds of a payment that has passed all checks, until the authoriser responds.
    ///
    /// - Parameter day: the position of the id's business day in `days`.
    @inline(never)
    func reserve(
        _ record: Instruction, _ ordinal: UInt64, _ fingerprint: UInt64, _ payment: CheckedPayment, day: Int,
        _ context: RecordContext
    ) -> Outcome {
        let debtorAuthorises = record.authorisedBy == .debtor
        let authoriser = debtorAuthorises ? payment.debtor : payment.creditor
        let responseTimeout = accounts.rows.base[authoriser].responseTimeout
        var deadline = context.ledgerTime + UInt64(max(record.timeoutOrReason, responseTimeout)) * 100_000
        if record.acceptBy != 0 {
            let latest = calendar.start(of: record.id.day).rawValue + UInt64(record.acceptBy) * 1_000
            // A sender cannot shorten an authoriser's response timeout. Otherwise it could make it look offline.
            if latest < context.ledgerTime + UInt64(responseTimeout) * 100_000 { return .acceptByPassed }
            deadline = min(deadline, latest)
        }
        let instructing = context.ids.find(UInt64(record.id.instructing.rawValue))
        if exceedsReservedCap(payment, of: instructing, context) { return .permissionLimitExceeded }
        guard mayRequest(authoriser, for: instructing, at: context.ledgerTime) else {
            RareEvent.partyOffline.happened()
            return debtorAuthorises ? .debtorOffline : .creditorOffline
        }
        var cap = Reservation.Cap.none
        if payment.cappedPermission >= 0 {
            cap = permissions.rows[payment.cappedPermission].key.scope == 0 ? .specific : .ofKind
        }
        context.take(payment, scratch.days + day)
        let reservation = Reservation(
            record: record, ordinal: Ordinal(ordinal), deadline: deadline, cap: cap, debtor: payment.debtor,
            creditor: payment.creditor, instructing: instructing)
        reservations.insert(reservation, fingerprint)
        began(reservation)
        days[day].reservations += 1
        return .reserved
    }

    /// Ends the reservation of a record's id. Returns `nil` and changes nothing if the record must not end it.
    @inline(never)
    func end(
        _ record: Instruction, _ ordinal: UInt64, _ fingerprint: UInt64, day: Int, _ context: RecordContext
    ) -> Outcome? {
        guard record.error == nil, let number = reservations.find(record.id, fingerprint) else { return nil }
        let reservation = reservations[number]
        guard var outcome = reservation.outcome(of: record, at: context.ledgerTime) else { return nil }
        if outcome.isAccepted { outcome = reservation.checkRights(context) }
        reservations.remove(number)
        ended(reservation)
        days[day].reservations -= 1
        if !outcome.isAccepted {
            release(reservation, day)
        } else if reservation.record.amount > 0 {
            context.book(reservation.record.amount, from: reservation.debtor, to: reservation.creditor)
        }
        endProduct(reservation.record, as: outcome, at: ordinal)
        note(record.act, outcome, of: reservation, ordinal, at: context.ledgerTime)
        return outcome
    }

    // MARK: Funds

    /// Whether the instructing participant would keep more of the debtor's funds reserved than its permission allows.
    private func exceedsReservedCap(_ payment: CheckedPayment, of instructing: Int, _ context: RecordContext) -> Bool {
        payment.permission >= 0
            && reservedSums.used(holder: instructing, debtor: payment.debtor) + payment.amount
                > context.permissions[payment.permission].reservedCap
    }

    /// Releases the funds of a reservation that was not accepted.
    private func release(_ reservation: Reservation, _ day: Int) {
        post(Int128(reservation.record.amount), to: reservation.debtor)
        guard let key = permissionKey(of: reservation) else { return }
        days[day].caps.subtract(
            reservation.record.amount, holder: permissions.find(key)!, debtor: reservation.debtor)
    }

    /// The permission whose daily cap has counted a reservation. Permissions are never deleted.
    func permissionKey(of reservation: Reservation) -> PermissionKey? {
        let debtor = accounts.rows[reservation.debtor]
        let instructing = reservation.record.id.instructing.rawValue
        return switch reservation.cap {
        case .none: nil
        case .specific: PermissionKey(instructing: instructing, scope: 0, value: debtor.id)
        case .ofKind: PermissionKey(instructing: instructing, scope: 1, value: UInt32(debtor.kind))
        }
    }

    // MARK: Quotas and offline authorisers

    /// Whether a participant may get another authorisation request from `instructing` now.
    private func mayRequest(_ authoriser: Int, for instructing: Int, at time: UInt64) -> Bool {
        let parties = accounts.parties.base
        // One participant gets at most half of the table, as sender or as authoriser. Because the two are added, a
        // sender gets at most a third against one bank, and others can still reach this bank.
        let taken = Int(parties[holder(of: authoriser)].waiting) + Int(parties[holder(of: instructing)].instructed)
        guard taken < options.reservations - reservations.count else { return false }
        let next = parties[authoriser].nextProbe
        if next == 0 { return true }
        guard next <= time else { return false }
        parties[authoriser].nextProbe = time + Limits.offlineProbeInterval
        return true
    }

    /// Records whether the authoriser has responded in time. It is offline if a timeout is logged, and it has sent no
    /// timely response since that request.
    ///
    /// A late response changes nothing. After an outage of this shard, the responses of all banks are late.
    private func note(
        _ act: Act?, _ outcome: Outcome, of reservation: Reservation, _ ordinal: UInt64, at time: UInt64
    ) {
        let party = accounts.parties.base + reservation.authoriser
        switch act {
        case .expire:
            RareEvent.reservationExpired.happened()
            if party.pointee.lastResponse < reservation.ordinal.rawValue, party.pointee.nextProbe == 0 {
                party.pointee.nextProbe = time + Limits.offlineProbeInterval
            }
        case .accept, .reject:
            if ordinal % 16 == 0 { respondedSample.append(reservation.ordinal) }
            if outcome == .debtorTimeout || outcome == .creditorTimeout { break }
            party.pointee.lastResponse = ordinal
            party.pointee.nextProbe = 0
        default: break
        }
    }

    /// A record has the id of a voided payment, or of a reserved one that it cannot end. If it is an authorisation
    /// response, its bank is online.
    ///
    /// Otherwise one participant could keep a bank offline for all others: it would send the one probe that the bank
    /// gets in a second, and cancel it at once. And a bank can let one request time out without looking dead.
    @inline(never)
    func noteResponse(_ record: Instruction, _ ordinal: UInt64) {
        guard record.error == nil, record.act == .accept || record.act == .reject,
            let party = record.authoriser.flatMap({ accounts.slot(of: $0) })
        else { return }
        accounts.parties.base[party].lastResponse = ordinal
        accounts.parties.base[party].nextProbe = 0
    }

    // MARK: Counts

    /// The sponsor of a participant, or the participant itself. Their funds and their authorisations are counted
    /// together.
    func holder(of slot: Int) -> Int {
        let sponsor = Int(accounts.rows.base[slot].sponsorSlot)
        return sponsor >= 0 ? sponsor : slot
    }

    func began(_ reservation: Reservation) {
        accounts.parties.base[reservation.debtor].reserved += reservation.record.amount
        accounts.parties.base[holder(of: reservation.authoriser)].waiting += 1
        accounts.parties.base[holder(of: reservation.instructing)].instructed += 1
        guard reservation.instructing != reservation.debtor else { return }
        reservedSums.add(reservation.record.amount, holder: reservation.instructing, debtor: reservation.debtor)
    }

    private func ended(_ reservation: Reservation) {
        accounts.parties.base[reservation.debtor].reserved -= reservation.record.amount
        accounts.parties.base[holder(of: reservation.authoriser)].waiting -= 1
        accounts.parties.base[holder(of: reservation.instructing)].instructed -= 1
        guard reservation.instructing != reservation.debtor else { return }
        reservedSums.subtract(reservation.record.amount, holder: reservation.instructing, debtor: reservation.debtor)
    }
}

extension Ordinal {
    /// One access to a property of a class, where `max` would need two.
    fileprivate mutating func raise(to other: Ordinal) { if other > self { self = other } }
}

extension Reservation {
    /// The outcome of a timely approval. The funds are reserved, but an operator may have suspended a party since.
    fileprivate func checkRights(_ context: RecordContext) -> Outcome {
        var permission = -1
        let outcome = context.checkRights(
            debtor: debtor, creditor: creditor, instructing: instructing, kind: record.kindCode, &permission)
        if outcome != .accepted { RareEvent.approvedWhileBlocked.happened() }
        return outcome
    }

    /// The outcome with which a record ends this reservation; `nil` if it must not end it.
    fileprivate func outcome(of record: Instruction, at time: UInt64) -> Outcome? {
        let timeout = self.record.authorisedBy == .debtor ? Outcome.debtorTimeout : .creditorTimeout
        let isLate = time > deadline
        switch record.act {
        case .note where record.kind == .queryOrVoid:
            RareEvent.cancelledWhileReserved.happened()
            return isLate ? timeout : .voided
        case .accept, .cancel, .reject, .expire:
            guard record.hasSameBody(as: self.record) else {
                RareEvent.conflictingResponse.happened()
                return nil
            }
            if record.act == .expire { return isLate ? timeout : nil }
            if record.act == .cancel {
                RareEvent.cancelledByDebtor.happened()
                return isLate ? timeout : .voided
            }
            if isLate { RareEvent.lateResponse.happened() }
            return isLate ? timeout : record.act == .accept ? .accepted : record.reason
        default: return nil
        }
    }
}
