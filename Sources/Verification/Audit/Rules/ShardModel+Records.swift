import SuanpanClearingModel

extension ShardModel {
    /// Decides the records of an entry one after the other. Each one sees the changes of those before it.
    func applyRecords(_ head: EntryHead, _ payload: UnsafeRawBufferPointer) {
        let first = outcomes.beginEntry(index, firstOrdinal: head.firstOrdinal, records: head.records)
        guard head.records > 0 else { return }
        let base = payload.baseAddress! + EntryHead.size
        var facts = head.facts[...]
        var nextFact = facts.first?.record ?? -1
        let rule = RecordRule(model: self, firstDay: firstDay)
        var hash = runningHash
        var fingerprints: [UInt64] = []
        fingerprints.reserveCapacity(head.records)
        for slot in 0..<head.records {
            if slot & 63 == 0 { lookAhead(base, to: min(slot + 64, head.records), &fingerprints) }
            let record = RecordBytes(base + slot &* EntryHead.recordSize)
            let id = record.id
            let ordinal = first &+ UInt64(slot)
            let fingerprint = fingerprints[slot]
            if slot == nextFact {
                check(facts.removeFirst(), of: record, ordinal: ordinal)
                nextFact = facts.first?.record ?? -1
            }
            let outcome: Outcome
            var cell = -1
            // Only records with an act can end a reservation.
            if record.act != .payment, let ended = end(record, ordinal: ordinal) {
                outcome = ended.outcome
                cell = outcomes.cell(of: ended.reserved, fingerprint: fingerprint)
            } else {
                let day = openDays.firstIndex { $0.day == id.day }
                if day != nil {
                    let found = outcomes.find(id, fingerprint: fingerprint)
                    if let earlier = decision(of: id, fingerprint, replayed: found.ordinal) {
                        use(earlier, as: .id, id, at: ordinal)
                        if earlier.outcome == Outcome.voided.rawValue || earlier.outcome == Outcome.reserved.rawValue,
                            rule.isResponse(record)
                        {
                            noteResponse(record, ordinal)
                        }
                        repeated += 1
                        outcomes.append(0)
                        hash = Self.mixed(hash, earlier.ordinal ^ 255 << 40)
                        continue
                    }
                    cell = found.cell
                }
                outcome = rule.decide(record, id: id, ordinal: ordinal, day: day)
            }
            if outcome == .accepted { accepted += 1 }
            outcomes.append(outcome.rawValue)
            if cell >= 0, outcome != .notReserved, outcome != .notFailed {
                outcomes.fill(cell, id, fingerprint, ordinal: ordinal, outcome: outcome)
                collisions?[id, fingerprint] = ordinal
            } else if outcome == .unsupported {
                outcomes.withoutSlot.insert(ordinal)
            }
            hash = Self.mixed(hash, ordinal ^ UInt64(outcome.rawValue) << 40 ^ record.bodyCheck << 48)
        }
        runningHash = hash
        records += UInt64(head.records)
    }

    /// Computes the fingerprints of the records before `end`, and loads their cells. The cells are far apart in memory,
    /// so a loop of their own loads them: the processor then waits for many at once.
    private func lookAhead(_ base: UnsafeRawPointer, to end: Int, _ fingerprints: inout [UInt64]) {
        let slots = fingerprints.count..<end
        for slot in slots {
            fingerprints.append(outcomes.fingerprint(of: RecordBytes(base + slot &* EntryHead.recordSize).id))
        }
        let ids = outcomes.ids
        touched ^= fingerprints[slots].reduce(0) { $0 ^ ids.touch($1) }
    }

    /// The permission that decides whether one account may debit another; `nil` if there is none.
    /// - Returns: its row, and its scope as in `Reservation.cap`.
    @inline(__always)
    func permission(of instructing: Int, over debtor: Int) -> (row: Int, scope: UInt8)? {
        let holder = UInt64(accounts.base[instructing].id)
        let one = onePermissions.find(holder | UInt64(accounts.base[debtor].id) << 32)
        if one >= 0, permissions.base[one].status != .withdrawn { return (one, 1) }
        let every = classPermissions.find(holder | UInt64(accounts.base[debtor].kind) << 32)
        return every >= 0 ? (every, 2) : nil
    }

    /// Rule 8: why the accounts in these rows may not take part in a payment now; `nil` if they may.
    @inline(__always)
    func missingRight(_ debtor: Int, _ creditor: Int, _ instructing: Int, kind: UInt8) -> Outcome? {
        if instructing != debtor {
            guard let row = permission(of: instructing, over: debtor)?.row, case .active = permissions.base[row].status,
                permissions.base[row].kinds.rawValue >> kind & 1 == 1
            else { return .noPermission }
        }
        let accounts = accounts.base
        if !accounts[debtor].maySend || !accounts[group(of: debtor)].maySend { return .debtorSuspended }
        if !accounts[creditor].mayReceive { return .creditorSuspended }
        return accounts[instructing].maySend ? nil : .instructingSuspended
    }

    /// Why a payment of known participants lacks a right now; `nil` if it lacks none.
    func missingRight(of payment: Instruction) -> Outcome? {
        missingRight(
            row(payment.id.debtor), row(payment.creditor), row(payment.id.instructing),
            kind: payment.with(.payment).kindCode)
    }

    /// Moves the money of an accepted payment, in the open window.
    @inline(__always)
    func post(_ amount: UInt64, from debtor: Int, to creditor: Int) {
        let accounts = accounts.base
        let home = Int(accounts[creditor].home)
        if home == shard {
            accounts[creditor].totals.credit(UInt128(amount), payments: 1)
            change(creditor, by: Int128(amount))
        } else {
            let cell = cells[home].base + Int(accounts[creditor].cell)
            if cell.pointee.payments == 0 { outgoing[home].openLines += 1 }
            cell.pointee.amount += UInt128(amount)
            cell.pointee.payments += 1
        }
        accounts[debtor].totals.debits += UInt128(amount)
        accounts[debtor].totals.debitCount += 1
        change(debtor, by: -Int128(amount))
    }

    /// Changes the net position of an account whose home is this shard.
    @inline(__always)
    func change(_ row: Int, by amount: Int128) {
        accounts.base[row].net += amount
        let sponsor = Int(accounts.base[row].sponsorRow)
        if sponsor >= 0 { accounts.base[sponsor].sponsored += amount }
    }
}

/// The rules for one record, in the order of docs/reference/entries.md.
struct RecordRule {
    /// A daily sum to which a payment belongs.
    private struct Cap {
        var key: ShardModel.CapKey
        /// As in `Reservation.cap`.
        var scope: UInt8
    }

    private static let payments = InstructionKinds.payments.rawValue

    let model: ShardModel
    /// Payments of earlier days cannot request authorisation, because these days are due to close.
    let firstDay: UInt16

    private func account(_ id: UInt64) -> Int { model.accountRows.find(id) }

    /// - Parameter day: the position of the id's day in `openDays`; `nil` if the day is not open.
    @inline(__always)
    func decide(_ record: RecordBytes, id: IDWords, ordinal: UInt64, day: Int?) -> Outcome {
        let debtor = account(record.debtor)
        // Rule 2: unsupported records, and ids of other shards.
        guard isSupported(record), debtor >= 0 ? model.accounts.base[debtor].decidesHere : routesHere(id) else {
            return .unsupported
        }
        // Rules 3 and 4
        guard let day else { return id.day <= model.newestDay ? .dayClosed : .dayNotOpen }
        if record.act == .note {
            if record.isNotice { return model.decideNotice(record) }
            if record.isNote { return model.decideNote(record, ordinal) }
            if record.isClaim { return model.decideClaim(record) }
            return record.isBill ? .noted : record.isInquiry ? .notReserved : .voided
        }
        if record.act != .payment { return .notReserved }
        if record.isCash { return model.decideCash(record) }
        // Rule 5
        if record.acceptBy != 0, model.ledgerTime > model.acceptBy(record, day: day) { return .acceptByPassed }
        if record.authorisedBy != .nobody, id.day < firstDay { return .acceptByPassed }
        // Rule 6
        if record.amount == 0, record.kind != RecordBytes.Kind.signing { return .amountZero }
        if record.amount > 1_000_000_000_000 { return .amountOverLimit }
        return decideParties(record, debtor, ordinal, day)
    }

    /// Whether a record has none of the errors of rule 2.
    @inline(__always)
    private func isSupported(_ record: RecordBytes) -> Bool {
        guard record.debtor != 0, record.instructing != 0 else { return record.isClaim || record.isBill }
        if record.act == .note { return record.isQueryOrVoid || record.isNote || record.isNotice || record.isInquiry }
        guard record.hasRightOwnFields else { return false }
        guard Self.payments >> record.kind & 1 == 1 else { return record.isCash && record.isRightCash }
        if record.act == .payment, record.authorisedBy == .nobody { return record.timeoutOrReason == 0 }
        guard record.authorisedBy == .debtor || record.authorisedBy == .creditor else { return false }
        switch record.act {
        case .payment: return (1...6_000).contains(record.timeoutOrReason)
        case .approval, .expiry: return true
        case .cancellation: return record.authorisedBy == .creditor
        case .decline: return ShardModel.bankReason(record) != nil
        default: return false
        }
    }

    /// Whether a record is a valid approval or decline.
    func isResponse(_ record: RecordBytes) -> Bool {
        (record.act == .approval || record.act == .decline) && isSupported(record)
    }

    private func routesHere(_ id: IDWords) -> Bool {
        Int(model.topology.slots.route(TransactionID(id)).rawValue) == model.shard
    }

    /// Rules 7 to 11: who may pay whom, and who may instruct it.
    @inline(__always)
    private func decideParties(_ record: RecordBytes, _ debtor: Int, _ ordinal: UInt64, _ day: Int) -> Outcome {
        let accounts = model.accounts.base
        let creditor = account(record.creditor)
        let instructing = account(record.instructing)
        if debtor < 0 { return .debtorUnknown }
        if creditor < 0 { return .creditorUnknown }
        if instructing < 0 { return .instructingUnknown }
        if let refusal = model.missingRight(debtor, creditor, instructing, kind: record.kind) { return refusal }
        if debtor == creditor { return .sameParticipant }
        if accounts[debtor].currency != record.currency || accounts[creditor].currency != record.currency {
            return .currencyNotAccepted
        }
        if model.clusterVersion < .second, let refusal = model.blocks.refusal(of: record, in: .first) { return refusal }
        var cap: Cap?
        if instructing != debtor, let (row, scope) = model.permission(of: instructing, over: debtor) {
            let permission = model.permissions.base[row]
            let amount = record.amount
            if amount > permission.maximumAmount { return .permissionLimitExceeded }
            let hasFloorLimit = !accounts[debtor].hasStandIn || scope == 1 && permission.dailyCap > 0
            if amount > (hasFloorLimit ? permission.floorLimit : 0), record.authorisedBy != .debtor {
                return .authorisationRequired
            }
            if permission.dailyCap > 0 {
                let key = ShardModel.CapKey(day: model.openDays[day].day, permission: row, debtor: debtor)
                if UInt128(model.capSums[key] ?? 0) + UInt128(amount) > UInt128(permission.dailyCap) {
                    return .permissionLimitExceeded
                }
                cap = Cap(key: key, scope: scope)
            }
        }
        return pay(record, debtor, creditor, cap, ordinal, day)
    }

    /// Rules 12 to 18: whether the debtor has enough money, whether the product allows the payment, whether its
    /// authoriser is available, and whether a block stops it.
    @inline(__always)
    private func pay(
        _ record: RecordBytes, _ debtor: Int, _ creditor: Int, _ cap: Cap?, _ ordinal: UInt64, _ day: Int
    ) -> Outcome {
        let accounts = model.accounts.base
        let money = Int128(record.amount)
        let sponsor = Int(accounts[debtor].sponsorRow)
        if accounts[debtor].available < money { return .insufficientFunds }
        if sponsor >= 0, accounts[sponsor].available < money { return .insufficientFunds }
        if let refusal = model.productRefusal(of: record, ordinal) { return refusal }
        if record.authorisedBy != .nobody, let refusal = model.reservationRefusal(of: record, day: day) {
            return refusal
        }
        if model.clusterVersion >= .second, let refusal = model.blocks.refusal(of: record, in: .second) {
            return refusal
        }
        if record.authorisedBy == .nobody {
            model.post(record.amount, from: debtor, to: creditor)
        } else {
            model.reserve(record, ordinal: ordinal, day: day, cap: cap?.scope ?? 0)
        }
        model.products.taken(record, ordinal)
        if let cap { model.capSums[cap.key, default: 0] += record.amount }
        return record.authorisedBy == .nobody ? .accepted : .reserved
    }
}
