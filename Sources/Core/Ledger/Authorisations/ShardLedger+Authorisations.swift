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

/// A view of what the ledger counts for the participants of reservations. It is valid until an account is added.
struct Parties {
    let accounts: UnsafeMutablePointer<AccountRow>
    let rows: UnsafeMutablePointer<Party>
    /// See `ShardLedger.reservedSums`.
    let reservedSums: CapUsage.Sums

    /// The row of a participant's sponsor, or its own. Their authorisations are counted together.
    @inline(__always)
    func holder(of slot: Int) -> UnsafeMutablePointer<Party> {
        let sponsor = Int(accounts[slot].sponsorSlot)
        return rows + (sponsor >= 0 ? sponsor : slot)
    }

    @inline(__always)
    func began(_ reservation: Reservation) {
        rows[reservation.debtor].reserved += reservation.record.amount
        holder(of: reservation.authoriser).pointee.waiting += 1
        holder(of: reservation.instructing).pointee.instructed += 1
        guard reservation.instructing != reservation.debtor else { return }
        reservedSums.add(reservation.record.amount, holder: reservation.instructing, debtor: reservation.debtor)
    }

    @inline(__always)
    func ended(_ reservation: Reservation) {
        rows[reservation.debtor].reserved -= reservation.record.amount
        holder(of: reservation.authoriser).pointee.waiting -= 1
        holder(of: reservation.instructing).pointee.instructed -= 1
        guard reservation.instructing != reservation.debtor else { return }
        reservedSums.subtract(reservation.record.amount, holder: reservation.instructing, debtor: reservation.debtor)
    }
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

    /// The payment with this id, if it waits for its authoriser.
    package func reservedPayment(_ id: TransactionID) -> Instruction? {
        let number = index.find(fingerprint.key(id)).flatMap { reservations.find(id, at: $0.ordinal) }
        return number.map { reservations.address(of: $0).pointee.record }
    }

    /// Reserves the funds of a payment that has passed all checks, until the authoriser responds.
    ///
    /// - Parameter day: the position of the id's business day in `days`.
    @inline(never)
    func reserve(
        _ record: RecordView, _ ordinal: UInt64, _ payment: CheckedPayment, day: Int, _ context: RecordContext
    ) -> Outcome {
        let debtorAuthorises = record.authorisedBy == .debtor
        let authoriser = debtorAuthorises ? payment.debtor : payment.creditor
        let responseTimeout = context.accounts[authoriser].responseTimeout
        var deadline = context.ledgerTime + UInt64(max(record.timeoutOrReason, responseTimeout)) * 100_000
        if record.acceptBy != 0 {
            let latest = scratch.days[day].start + UInt64(record.acceptBy) * 1_000
            // A sender cannot shorten an authoriser's response timeout. Otherwise it could make it look offline.
            if latest < context.ledgerTime + UInt64(responseTimeout) * 100_000 { return .acceptByPassed }
            deadline = min(deadline, latest)
        }
        if exceedsReservedCap(payment, context) { return .permissionLimitExceeded }
        guard mayRequest(authoriser, for: payment.instructing, context) else {
            RareEvent.partyOffline.happened()
            return debtorAuthorises ? .debtorOffline : .creditorOffline
        }
        if let refusal = context.checkBlocks(record) { return refusal }
        // An offline authoriser gets one request in each interval.
        let party = context.parties.rows + authoriser
        if party.pointee.nextProbe != 0 { party.pointee.nextProbe = context.ledgerTime + Limits.offlineProbeInterval }
        var cap = Reservation.Cap.none
        if payment.cappedPermission >= 0 {
            cap = context.permissions[payment.cappedPermission].key.scope == 0 ? .specific : .ofKind
        }
        context.take(payment, scratch.days + day)
        let reservation = reservations.insert(
            Reservation(
                record: record.instruction, ordinal: Ordinal(ordinal), deadline: deadline, cap: cap,
                debtor: payment.debtor, creditor: payment.creditor, instructing: payment.instructing))
        context.parties.began(reservation.pointee)
        scratch.days[day].reservations += 1
        return .reserved
    }

    /// Ends the reservation of a record's id. Returns `nil` and changes nothing if the record must not end it.
    ///
    /// - Parameter reservedAt: the ordinal in the index slot of the id.
    @inline(never)
    func end(
        _ record: RecordView, _ ordinal: UInt64, reservedAt: Ordinal, day: Int, _ context: RecordContext
    ) -> Outcome? {
        // No client may cancel a payment that the debtor authorises, but the leader does so for a `queryOrVoid`.
        guard
            record.instruction.isPlainApproval || record.isValid || record.act == .cancel && context.version >= .second,
            let number = reservations.find(record.id, at: reservedAt)
        else { return nil }
        let reservation = reservations.address(of: number)
        let payment = RecordView(0, of: reservation)
        let isLate = context.ledgerTime > reservation.pointee.deadline
        guard var outcome = payment.outcome(of: record, isLate: isLate, in: context.version) else { return nil }
        if outcome.isAccepted { outcome = reservation.pointee.checkRights(context) }
        context.parties.ended(reservation.pointee)
        scratch.days[day].reservations -= 1
        if !outcome.isAccepted {
            release(reservation.pointee, day)
        } else if payment.amount > 0 {
            context.book(payment.amount, from: reservation.pointee.debtor, to: reservation.pointee.creditor)
        }
        endProduct(payment, as: outcome, at: ordinal)
        note(record.act, outcome, of: reservation.pointee, ordinal, context)
        reservations.remove(number)
        return outcome
    }

    // MARK: Funds

    /// Whether the instructing participant would keep more of the debtor's funds reserved than its permission allows.
    private func exceedsReservedCap(_ payment: CheckedPayment, _ context: RecordContext) -> Bool {
        payment.permission >= 0
            && context.parties.reservedSums.used(holder: payment.instructing, debtor: payment.debtor) + payment.amount
                > context.permissions[payment.permission].reservedCap
    }

    /// Releases the funds of a reservation that was not accepted.
    private func release(_ reservation: Reservation, _ day: Int) {
        post(Int128(reservation.record.amount), to: reservation.debtor)
        guard let key = permissionKey(of: reservation) else { return }
        scratch.days[day].caps.subtract(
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
    private func mayRequest(_ authoriser: Int, for instructing: Int, _ context: RecordContext) -> Bool {
        let parties = context.parties
        // One participant gets at most half of the table, as sender or as authoriser. Because the two are added, a
        // sender gets at most a third against one bank, and others can still reach this bank.
        let taken = Int(
            parties.holder(of: authoriser).pointee.waiting + parties.holder(of: instructing).pointee.instructed)
        return taken < options.reservations - reservations.count
            && parties.rows[authoriser].nextProbe <= context.ledgerTime
    }

    /// Records whether the authoriser has responded in time. It is offline if a timeout is logged, and it has sent no
    /// timely response since that request.
    ///
    /// A late response changes nothing. After an outage of this shard, the responses of all banks are late.
    @inline(__always)
    private func note(
        _ act: Act?, _ outcome: Outcome, of reservation: Reservation, _ ordinal: UInt64, _ context: RecordContext
    ) {
        let party = context.parties.rows + reservation.authoriser
        switch act {
        case .expire:
            RareEvent.reservationExpired.happened()
            if party.pointee.lastResponse < reservation.ordinal.rawValue, party.pointee.nextProbe == 0 {
                party.pointee.nextProbe = context.ledgerTime + Limits.offlineProbeInterval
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
    func noteResponse(_ view: RecordView, _ ordinal: UInt64) {
        let record = view.instruction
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

    var parties: Parties {
        Parties(accounts: accounts.rows.base, rows: accounts.parties.base, reservedSums: reservedSums.sums)
    }
}

extension Reservation {
    /// The outcome of a timely approval. The funds are reserved, but an operator may have suspended a party since.
    @inline(__always)
    fileprivate func checkRights(_ context: RecordContext) -> Outcome {
        var permission = -1
        let outcome = context.checkRights(
            debtor: debtor, creditor: creditor, instructing: instructing, kind: record.kindCode, &permission)
        if outcome != .accepted { RareEvent.approvedWhileBlocked.happened() }
        return outcome
    }
}

extension RecordView {
    /// The outcome with which a record ends the reservation of this payment; `nil` if it must not end it.
    @inline(__always)
    fileprivate func outcome(of record: RecordView, isLate: Bool, in version: ClusterVersion) -> Outcome? {
        let timeout = authorisedBy == .debtor ? Outcome.debtorTimeout : .creditorTimeout
        switch record.act {
        case .note where record.kindCode == InstructionKind.queryOrVoid.rawValue:
            RareEvent.cancelledWhileReserved.happened()
            // A `queryOrVoid` names no authoriser to notify. So from version 2 on, the leader follows it with a
            // cancellation, which has the payment's body.
            guard version < .second else { return nil }
            return isLate ? timeout : .voided
        case .accept, .cancel, .reject, .expire:
            guard record.hasSameBody(as: self) else {
                RareEvent.conflictingResponse.happened()
                return nil
            }
            if record.act == .expire { return isLate ? timeout : nil }
            if record.act == .cancel {
                RareEvent.cancelledByDebtor.happened()
                return isLate ? timeout : .voided
            }
            if isLate { RareEvent.lateResponse.happened() }
            return isLate ? timeout : record.act == .accept ? .accepted : record.instruction.reason
        default: return nil
        }
    }
}
