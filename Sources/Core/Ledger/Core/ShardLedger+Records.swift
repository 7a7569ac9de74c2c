import SuanpanClearingModel

/// Buffers of the apply loop. They are allocated once and used for all entries.
final class RecordScratch {
    /// Number of records whose index lines are read together, before the records are decided.
    static let blockSize = 64

    let fingerprints = Storage<UInt64>(repeating: 0, count: blockSize)
    /// For each fingerprint: the directory entry that leads to its page.
    let entries: Storage<UnsafePointer<UInt>>
    private let noEntry = Storage<UInt>(repeating: 0, count: 1)
    let noLine = Storage<IndexSlot>(repeating: IndexSlot(fingerprint: 0, word: 0), count: IndexPartition.slotsPerLine)
    /// For each fingerprint: the first slot of its line.
    let lines: Storage<UnsafePointer<IndexSlot>>
    /// For each record: the row of its business day in `days`; −1 = the day is not open.
    let dayRows = Storage<Int8>(repeating: -1, count: blockSize)
    /// The final slots that a block has written.
    let finalSlots = Storage<IndexSlot>(repeating: IndexSlot(fingerprint: 0, word: 0), count: blockSize)
    /// One row for each open day.
    let days = UnsafeMutablePointer<DayRow>.allocate(capacity: Limits.maximumOpenDays)
    /// `lookAhead` stores a result here. Without a result, the compiler would remove its memory reads.
    var touched: UInt64 = 0

    init() {
        entries = Storage(repeating: UnsafePointer(noEntry.base), count: Self.blockSize)
        lines = Storage(repeating: UnsafePointer(noLine.base), count: Self.blockSize)
    }

    deinit { days.deallocate() }
}

extension ShardLedger {
    /// Decides the records of an entry one after the other. Each decision sees the changes of the decisions before.
    func applyRecords(_ view: EntryView, decisions: inout [Decision]) {
        let count = view.header.recordCount
        let template = Decision(
            outcome: .accepted, status: .decided, slot: 0, window: view.header.windows.open, index: appliedIndex,
            shard: shard, ledgerTime: view.header.ledgerTime)
        if decisions.count > count { decisions.removeLast(decisions.count - count) }
        while decisions.count < count { decisions.append(template) }
        guard count > 0 else { return }

        let dayCount = days.count
        let firstOpen = calendar.openDays(at: view.header.ledgerTime).lowerBound
        for (number, day) in days.enumerated() {
            let row = DayRow(day, start: calendar.start(of: day.day), isClosing: day.day < firstOpen)
            (scratch.days + number).initialize(to: row)
        }
        let context = RecordContext(
            fingerprint: fingerprint, accounts: accounts.rows.base, ids: accounts.table.reader,
            permissions: permissions.rows.base, specificPermissions: permissions.specific.reader,
            classPermissions: permissions.classes.reader, blocks: blocks.count > 0 ? .passUnretained(blocks) : nil,
            positions: positions.base, cells: openCredits.cells.base,
            cellBits: openCredits.bits.base, lineCounts: openCredits.lineCounts.base,
            ledgerTime: view.header.ledgerTime.rawValue)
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
        for row in 0..<dayCount where scratch.days[row].isWritten { days[row].lastWindow = template.window }
    }

    private func applyBlock(
        _ records: UnsafeRawPointer, _ range: Range<Int>, firstOrdinal: UInt64, dayCount: Int,
        _ facts: inout FactCursor, _ context: RecordContext, _ template: Decision,
        _ decisions: UnsafeMutablePointer<Decision>
    ) {
        let fingerprints = scratch.fingerprints.base
        let dayRows = scratch.dayRows.base
        let days = scratch.days
        let reader = index.reader
        let horizon = horizon.rawValue
        let finalSlots = scratch.finalSlots.base
        var finalCount = 0
        lookAhead(records, range, dayCount: dayCount, context.fingerprint)

        var hash = runningHash
        var slot = range.lowerBound
        while slot < range.upperBound {
            let record = RecordView(slot, of: records)
            let ordinal = firstOrdinal &+ UInt64(slot)
            let fingerprint = fingerprints[slot &- range.lowerBound]
            let row = Int(dayRows[slot &- range.lowerBound])
            let fact = slot == facts.nextRecord ? facts.take() : Fact.none
            let decision = decisions + slot
            decision.pointee = template
            decision.pointee.slot = UInt16(truncatingIfNeeded: slot)
            slot &+= 1
            guard row >= 0 else {
                let outcome = decideOther(record, ordinal, fingerprint, day: nil, fact, context).rawValue
                decision.pointee.outcomeCode = outcome
                hash = Self.mixed(hash, ordinal ^ UInt64(outcome) << 40 ^ record.bodyCheck << 48)
                continue
            }
            let key = IndexKey(fingerprint: fingerprint, tag: context.fingerprint.tag(record.id))
            let target = reader.probe(key) ?? index.makeRoom(key)
            let isAbsent = target.pointee.word == 0 || target.pointee.isFinal(below: horizon)
            let outcome: Outcome
            if let found = isAbsent ? fact.slot(.id) : target.pointee {
                guard found.outcomeCode == Outcome.reserved.rawValue,
                    let ending = end(record.instruction, ordinal, fingerprint, day: row, context)
                else {
                    if found.outcomeCode == Outcome.voided.rawValue || found.outcomeCode == Outcome.reserved.rawValue {
                        noteResponse(record.instruction, ordinal)
                    }
                    decision.pointee.outcomeCode = found.outcomeCode
                    decision.pointee.statusCode = SubmitStatus.needsDuplicateCheck.rawValue
                    decision.pointee.index = found.ordinal.rawValue
                    hash = Self.mixed(hash, found.ordinal.rawValue ^ 255 << 40)
                    continue
                }
                outcome = ending
            } else if context.isPlainPayment(record) {
                outcome = decide(record, ordinal, fingerprint, day: row, context)
            } else {
                outcome = decideOther(record, ordinal, fingerprint, day: row, fact, context)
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
        _ record: RecordView, _ ordinal: UInt64, _ fingerprint: UInt64, day: Int, _ context: RecordContext
    ) -> Outcome {
        var payment = CheckedPayment()
        let outcome = context.check(record, scratch.days + day, &payment)
        guard outcome == .accepted else {
            // `check` notices a wrong shard only if the ledger knows the debtor. For an unknown debtor, look at the id.
            return routesHere(record) ? outcome : .unsupported
        }
        return pay(record, ordinal, fingerprint, payment, day: day, context)
    }

    /// Books a payment that has passed all checks. If it needs authorisation, reserves its funds until the response
    /// comes.
    @inline(__always)
    func pay(
        _ record: RecordView, _ ordinal: UInt64, _ fingerprint: UInt64, _ payment: CheckedPayment, day: Int,
        _ context: RecordContext
    ) -> Outcome {
        if record.authorisedBy != .nobody {
            return reserve(record.instruction, ordinal, fingerprint, payment, day: day, context)
        }
        context.take(payment, scratch.days + day)
        context.book(payment.amount, from: payment.debtor, to: payment.creditor)
        return .accepted
    }

    /// Computes the fingerprints of a block, and brings the index lines where they belong into the CPU cache.
    ///
    /// Nearly every read of a line has to wait for main memory, and often the read of the partition's directory too.
    /// Each kind of read has its own short loop, so about a dozen reads wait at the same time. In one loop together
    /// with the hash, only two or three reads would wait at the same time.
    private func lookAhead(
        _ records: UnsafeRawPointer, _ range: Range<Int>, dayCount: Int, _ fingerprint: Fingerprint
    ) {
        let fingerprints = scratch.fingerprints.base
        let entries = scratch.entries.base
        let lines = scratch.lines.base
        let dayRows = scratch.dayRows.base
        let days = scratch.days
        let noLine = UnsafePointer(scratch.noLine.base)
        let reader = index.reader
        let count = range.count
        var i = 0
        while i < count {
            let id = RecordView(range.lowerBound &+ i, of: records).id
            let value = fingerprint(id)
            let wanted = id.day.rawValue
            var row = dayCount &- 1
            while row >= 0, days[row].day != wanted { row &-= 1 }
            entries[i] = UnsafePointer(reader.entry(value))
            fingerprints[i] = value
            dayRows[i] = Int8(truncatingIfNeeded: row)
            i &+= 1
        }
        i = 0
        while i < count {
            let page = IndexPartition.page(entries[i].pointee)
            lines[i] = page.map { UnsafePointer($0 + IndexPartition.line(fingerprints[i])) } ?? noLine
            i &+= 1
        }
        var touched: UInt64 = 0
        i = 0
        while i < count {
            touched ^= lines[i].pointee.word
            i &+= 1
        }
        i = 0
        while i < count {
            touched ^= IndexPartition.after(lines[i]).pointee.word
            i &+= 1
        }
        touched ^= reservations.lookAhead(fingerprints, count: count)
        scratch.touched ^= touched
    }

    /// Decides a record that is not a plain payment of an open day, and ends no reservation. It is rare.
    ///
    /// - Parameter day: the position of the id's business day in `days`; `nil` = the day is not open.
    @inline(never)
    private func decideOther(
        _ record: RecordView, _ ordinal: UInt64, _ fingerprint: UInt64, day: Int?, _ fact: Fact,
        _ context: RecordContext
    ) -> Outcome {
        let instruction = record.instruction
        if instruction.error != nil || !routesHere(record) { return .unsupported }
        guard let day else { return instruction.id.day <= newestDay ? .dayClosed : .dayNotOpen }
        if instruction.act?.isEnd == true { return .notReserved }
        let new = NewRecord(view: record, ordinal: ordinal, fingerprint: fingerprint, day: day, fact: fact)
        return decideProduct(new, context)
    }

    /// Whether this shard decides a record, by its id. For the debtors that it knows, their accounts say so.
    @inline(never)
    private func routesHere(_ record: RecordView) -> Bool {
        slots.route(record.id) == shard
    }
}
