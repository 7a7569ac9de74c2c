import SuanpanClearingModel

/// What the index knows about an id: the ordinal and outcome of the record with the same key.
package struct IndexHit: Hashable, Sendable {
    package var ordinal: Ordinal
    package var outcome: Outcome
}

/// Finds a key in the sorted runs that cover these ordinals; `nil` if they do not have it.
package typealias SortedRunFinder = (SortedRunKind, IndexKey, Range<Ordinal>) -> IndexItem?

// Where the slots and refund rows are (docs/internals/storage.md#the-index):
//
//     ordinal   firstKept          border            horizon                 nextOrdinal
//     ──────────────┼─────────────────┼─────────────────┼────────────────────────┤
//        expired    │  runs only      │  memtables, and the index in memory      │
//                   │  a leader searches, and logs facts│  apply searches        │
//
// The horizon is part of the state. The border is each replica's own: it waits for this replica's runs. Reserved slots,
// and the rows of reserved refunds, stay in memory wherever their ordinals are.
extension ShardLedger {
    package var border: Ordinal { memtables[0].from }
    /// The end of the last full memtable.
    package var openMemtableStart: Ordinal { memtables[memtables.count - 1].from }

    /// The first ordinal whose slot or row somebody may still need.
    package func firstKept(_ kind: SortedRunKind) -> Ordinal {
        switch kind {
        case .ids: min(closedDays.first?.ordinals.lowerBound ?? nextOrdinal, firstOfOpenDays)
        case .refunds: products.refunds.firstKept ?? nextOrdinal
        }
    }

    /// The business days, ascending, for whose ids or refunds a look-up may need the sorted runs of these ordinals.
    package func businessDays(needing kind: SortedRunKind, in gaps: [Range<Ordinal>]) -> [BusinessDay] {
        switch kind {
        case .ids:
            (closedDays + days).filter { day in gaps.contains { $0.overlaps(day.ordinals) } }.map(\.day).sorted()
        case .refunds: products.refunds.days(withRowsBelow: gaps.last?.upperBound ?? .zero)
        }
    }

    /// The ordinal at which the earliest open day began.
    package var firstOfOpenDays: Ordinal { days.first?.ordinals.lowerBound ?? nextOrdinal }

    /// Bytes of the index in memory, without the memtables.
    package var indexBytes: Int { index.byteCount }

    /// Moves the border up to `ordinal`, but not beyond the horizon.
    /// - Precondition: this replica's sorted runs are durable up to `ordinal`.
    package func release(below ordinal: Ordinal) {
        let first: Int = memtables.lastIndex { $0.from <= min(ordinal, horizon) } ?? 0
        memtables = Array(memtables[first...])
        index.floor = border
    }

    /// Begins the next memtable, after the last record of the one before.
    func beginMemtable(at ordinal: Ordinal) {
        memtables[memtables.count - 1].version = clusterVersion
        let ceilings = Dictionary(uniqueKeysWithValues: days.map { ($0.day, $0.ceilings.copy()) })
        let next: Memtable = Memtable(from: ordinal, digest: memtables[memtables.count - 1].digest, ceilings: ceilings)
        memtables = memtables + [next]
    }

    /// The outcome codes of the final slots from `range.lowerBound` on, as far as one memtable has them; 0 = the record
    /// wrote none. `nil` below the border.
    package func outcomes(_ range: Range<Ordinal>) -> [UInt8]? {
        memtables.last { $0.from <= range.lowerBound }.map {
            $0.outcomes(range.lowerBound..<min(range.upperBound, $0.from + options.runRecords))
        }
    }

    // MARK: Look-ups

    /// Finds the record that has the key of this id, in memory or else through `runs`. The record may belong to another
    /// id with the same key, so read the record and compare the ids. `nil` proves nothing if `isExpired` is true for
    /// the day of the id.
    ///
    /// - Parameter isBlind: searches the sorted runs even if memory has the id, so that the time reveals nothing.
    package func lookup(_ id: TransactionID, isBlind: Bool = false, in runs: SortedRunFinder) -> IndexHit? {
        guard let day = keptDay(id.day) else { return nil }
        let key = fingerprint.key(id)
        let found = index.find(key)
        let older = found == nil || isBlind ? slot(key, of: day, in: runs) : nil
        guard let slot = found ?? older, let outcome = slot.outcome else { return nil }
        return IndexHit(ordinal: slot.ordinal, outcome: outcome)
    }

    private func slot(_ key: IndexKey, of day: Day, in runs: SortedRunFinder) -> IndexSlot? {
        let first = day.ordinals.lowerBound
        let end = min(day.ordinals.upperBound, border)
        guard first < end, let item = runs(.ids, key, first..<end) else { return nil }
        return IndexSlot(fingerprint: key.fingerprint, word: item.word)
    }

    /// Some record from the time of the id's day. Which one depends on the cluster's secret. `nil` if there is none.
    package func decoy(for id: TransactionID) -> Ordinal? {
        guard let ordinals = keptDay(id.day)?.ordinals else { return nil }
        let count = min(ordinals.upperBound, nextOrdinal).rawValue - ordinals.lowerBound.rawValue
        return count == 0 ? nil : ordinals.lowerBound + Int(fingerprint(id) % count)
    }

    /// Whether this payment waits for its authoriser.
    package func isReserved(_ id: TransactionID) -> Bool { reservedPayment(id) != nil }

    /// Whether the record at this ordinal has reserved a payment that still waits.
    package func isReserved(_ id: TransactionID, at ordinal: Ordinal) -> Bool {
        reservations.find(id, at: ordinal) != nil
    }

    // MARK: Facts

    /// The facts that these records need in an entry with this horizon. Records that are not applied yet cannot change
    /// them, because they write only at or above the horizon.
    ///
    /// - Precondition: the horizon is not below the ledger's, and not above the start of the open memtable.
    package func facts(for records: UnsafeRawBufferPointer, horizon: Ordinal, in runs: SortedRunFinder) -> [Fact] {
        guard horizon > .zero, let base = records.baseAddress else { return [] }
        var facts: [Fact] = []
        // The day of the last record. It has no ceilings here if it is not open, or has no slot below the horizon.
        var number = BusinessDay?.none
        var ceilings = Ceilings.Cells?.none
        for position in 0..<records.count / Instruction.size {
            let record = RecordView(position, of: base)
            let id = record.id
            if id.day != number { (number, ceilings) = (id.day, self.ceilings(of: id.day, at: horizon)) }
            if ceilings?.mayHaveSlot(id) == true, let item = finalSlot(of: id, below: horizon, in: runs) {
                facts.append(Fact(.id, item, record: position))
            } else if id.isNote, ceilings?.mayHaveSlot(id.payment) == true,
                let item = finalSlot(of: id.payment, below: horizon, in: runs)
            {
                facts.append(Fact(.notedPayment, item, record: position))
            } else if record.kindCode == InstructionKind.refund.rawValue,
                let item = row(of: record.instruction, below: horizon, in: runs)
            {
                facts.append(Fact(.row, item, record: position))
            }
        }
        return facts
    }

    /// The ceilings as they were at the horizon, or else later ones. So an id of the last second is above its ceiling
    /// too: an authorisation response, or a payment that another one has overtaken.
    private func ceilings(of number: BusinessDay, at horizon: Ordinal) -> Ceilings.Cells? {
        guard let day = days.first(where: { $0.day == number }), day.ordinals.lowerBound < horizon else { return nil }
        for memtable in memtables where memtable.from >= horizon {
            if let ceilings = memtable.ceilings?[number] { return ceilings.cells }
        }
        return day.ceilings.cells
    }

    private func finalSlot(of id: TransactionID, below horizon: Ordinal, in runs: SortedRunFinder) -> IndexItem? {
        let key = fingerprint.key(id)
        guard let slot = index.find(key) ?? keptDay(id.day).flatMap({ slot(key, of: $0, in: runs) }),
            slot.isFinal(below: horizon.rawValue)
        else { return nil }
        return IndexItem(word: slot.word)
    }
}
