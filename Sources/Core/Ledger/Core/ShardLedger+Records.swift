import SuanpanClearingModel

/// Buffers of the apply loop. They are allocated once and used for all entries.
final class RecordScratch {
    /// Number of records whose final slots go to the memtable together.
    static let blockSize = 256

    /// See `LookAhead`.
    let keys = UnsafeMutablePointer<IndexKey>.allocate(capacity: LookAhead.keyCount)
    /// The final slots that a block has written.
    let finalSlots = UnsafeMutablePointer<IndexSlot>.allocate(capacity: blockSize)
    /// One row for each open day.
    let days = UnsafeMutablePointer<DayRow>.allocate(capacity: Limits.maximumOpenDays)

    deinit {
        keys.deallocate()
        finalSlots.deallocate()
        days.deallocate()
    }
}

extension ShardLedger {
    /// Decides the records of an entry one after the other. Each decision sees the changes of the decisions before.
    func applyRecords(_ view: EntryView, decisions: inout [Decision]) {
        let count = view.header.recordCount
        let template = Decision(
            outcome: .accepted, status: .decided, slot: 0, window: view.header.windows.open, index: appliedIndex,
            shard: shard, ledgerTime: view.header.ledgerTime)
        if decisions.count > count { decisions.removeLast(decisions.count - count) }
        if decisions.count < count { decisions += repeatElement(template, count: count - decisions.count) }
        guard count > 0 else { return }

        let dayCount = days.count
        let firstOpen = calendar.openDays(at: view.header.ledgerTime).lowerBound
        for (number, day) in days.enumerated() {
            let row = DayRow(day, start: calendar.start(of: day.day), isClosing: day.day < firstOpen)
            (scratch.days + number).initialize(to: row)
        }
        let context = RecordContext(
            fingerprint: fingerprint, accounts: accounts.rows.base, parties: parties, ids: accounts.table.reader,
            permissions: permissions.rows.base, specificPermissions: permissions.specific.reader,
            classPermissions: permissions.classes.reader, blocks: blocks.count > 0 ? .passUnretained(blocks) : nil,
            positions: positions.base, cells: openCredits.cells.base,
            cellBits: openCredits.bits.base, lineCounts: openCredits.lineCounts.base,
            ledgerTime: view.header.ledgerTime.rawValue, version: view.header.version)
        let records = view.payload.baseAddress! + EntryHeader.size
        let first = view.header.firstOrdinal
        var facts = view.facts
        decisions.withUnsafeMutableBufferPointer { decisions in
            var start = 0
            while start < count {
                // A block of records must not cross the end of a memtable.
                let full = Int(memtables[memtables.count - 1].from.rawValue) + options.runRecords - Int(first.rawValue)
                let end = min(start + RecordScratch.blockSize, count, full)
                applyBlock(
                    records, start..<end, firstOrdinal: first.rawValue, dayCount: dayCount, &facts, context, template,
                    decisions.baseAddress!)
                if end == full { beginMemtable(at: first + end) }
                start = end
            }
        }
        for row in 0..<dayCount where scratch.days[row].isWritten {
            days[row].lastWindow = template.window
            days[row].reservations = scratch.days[row].reservations
        }
    }

    private func applyBlock(
        _ records: UnsafeRawPointer, _ range: Range<Int>, firstOrdinal: UInt64, dayCount: Int,
        _ facts: inout FactCursor, _ context: RecordContext, _ template: Decision,
        _ decisions: UnsafeMutablePointer<Decision>
    ) {
        let days = scratch.days
        let reader = index.reader
        let horizon = horizon.rawValue
        let finalSlots = scratch.finalSlots
        var finalCount = 0
        let lookAhead = LookAhead(records: records, range: range, keys: scratch.keys, index: reader)
        var hash = runningHash
        var slot = range.lowerBound
        while slot < range.upperBound {
            let record = RecordView(slot, of: records)
            let ordinal = firstOrdinal &+ UInt64(slot)
            lookAhead.advance(to: slot, context, reservations)
            let key = lookAhead[slot]
            // The row of the record's business day; −1 = the day is not open.
            var row = dayCount &- 1
            while row >= 0, days[row].day != record.id.day.rawValue { row &-= 1 }
            let fact = slot == facts.nextRecord ? facts.take() : Fact.none
            let decision = decisions + slot
            decision.pointee = template
            decision.pointee.slot = UInt16(truncatingIfNeeded: slot)
            slot &+= 1
            guard row >= 0 else {
                let outcome = decideOther(record, ordinal, day: nil, fact, context).rawValue
                decision.pointee.outcomeCode = outcome
                hash = Self.mixed(hash, ordinal ^ UInt64(outcome) << 40 ^ record.bodyCheck << 48)
                continue
            }
            let target = reader.probe(key) ?? index.makeRoom(key)
            let isAbsent = target.pointee.word == 0 || target.pointee.isFinal(below: horizon)
            let outcome: Outcome
            if let found = isAbsent ? fact.slot(.id) : target.pointee {
                guard found.outcomeCode == Outcome.reserved.rawValue,
                    let ending = end(record, ordinal, reservedAt: found.ordinal, day: row, context)
                else {
                    if found.outcomeCode == Outcome.voided.rawValue || found.outcomeCode == Outcome.reserved.rawValue {
                        noteResponse(record, ordinal)
                    }
                    decision.pointee.outcomeCode = found.outcomeCode
                    decision.pointee.statusCode = SubmitStatus.needsDuplicateCheck.rawValue
                    decision.pointee.index = found.ordinal.rawValue
                    hash = Self.mixed(hash, found.ordinal.rawValue ^ 255 << 40)
                    continue
                }
                outcome = ending
            } else if record.instruction.isPlainPayment {
                outcome = decide(record, ordinal, day: row, context)
            } else {
                outcome = decideOther(record, ordinal, day: row, fact, context)
            }
            decision.pointee.outcomeCode = outcome.rawValue
            hash = Self.mixed(hash, ordinal ^ UInt64(outcome.rawValue) << 40 ^ record.bodyCheck << 48)
            if outcome == .notReserved || outcome == .notFailed { continue }
            target.pointee = IndexSlot(key, ordinal: Ordinal(ordinal), outcome: outcome)
            days[row].isWritten = true
            if outcome == .reserved { continue }
            days[row].ceilings.raise(to: record.id)
            finalSlots[finalCount] = target.pointee
            finalCount &+= 1
        }
        runningHash = hash
        memtables[memtables.count - 1].append(UnsafeBufferPointer(start: finalSlots, count: finalCount))
    }

    /// Decides a plain payment whose fingerprint is new, and books or reserves it.
    @inline(__always)
    private func decide(
        _ record: RecordView, _ ordinal: UInt64, day: Int, _ context: RecordContext
    ) -> Outcome {
        var payment = CheckedPayment()
        let outcome = context.check(record, scratch.days + day, &payment)
        guard outcome == .accepted else {
            // `check` notices a wrong shard only if the ledger knows the debtor. For an unknown debtor, look at the id.
            return routesHere(record) ? outcome : .unsupported
        }
        return pay(record, ordinal, payment, day: day, context)
    }

    /// Books a payment that has passed all checks. If it needs authorisation, reserves its funds until the response
    /// comes.
    @inline(__always)
    func pay(
        _ record: RecordView, _ ordinal: UInt64, _ payment: CheckedPayment, day: Int,
        _ context: RecordContext
    ) -> Outcome {
        if record.authorisedBy != .nobody {
            return reserve(record, ordinal, payment, day: day, context)
        }
        if let refusal = context.checkBlocks(record) { return refusal }
        context.take(payment, scratch.days + day)
        context.book(payment.amount, from: payment.debtor, to: payment.creditor)
        return .accepted
    }

    /// Decides a record that is not a plain payment of an open day, and ends no reservation. It is rare.
    ///
    /// - Parameter day: the position of the id's business day in `days`; `nil` = the day is not open.
    @inline(never)
    private func decideOther(
        _ record: RecordView, _ ordinal: UInt64, day: Int?, _ fact: Fact,
        _ context: RecordContext
    ) -> Outcome {
        let instruction = record.instruction
        if instruction.error != nil || !routesHere(record) { return .unsupported }
        guard let day else { return instruction.id.day <= newestDay ? .dayClosed : .dayNotOpen }
        if instruction.act?.isEnd == true { return .notReserved }
        let new = NewRecord(view: record, ordinal: ordinal, day: day, fact: fact)
        return decideProduct(new, context)
    }

    /// Whether this shard decides a record, by its id. For the debtors that it knows, their accounts say so.
    @inline(never)
    private func routesHere(_ record: RecordView) -> Bool {
        slots.route(record.id) == shard
    }
}
