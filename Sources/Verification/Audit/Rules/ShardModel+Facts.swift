import SuanpanClearingModel

/// What a replay that starts from a checkpoint knows of the slots before its start.
struct RestoredIndex {
    /// The first ordinal of the checkpoint's memtables. Of earlier slots and rows, only facts tell.
    var border: UInt64 = 0
    /// The open days that began below the border, with their first ordinals.
    var earlyDays: [UInt16: UInt64] = [:]
    /// The replay knows all ids of this day and of later ones.
    var firstWholeDay = 0
    /// The slots below the border that the replay has from facts.
    var fromFacts: Set<Slot> = []
    /// For each key, the ordinal and the outcome.
    private var words = RowMap()

    var isEmpty: Bool { words.count == 0 }

    func find(_ key: UInt64) -> (ordinal: UInt64, outcome: UInt8)? {
        let found = words.find(key)
        return found < 0 ? nil : (UInt64(found >> 8), UInt8(truncatingIfNeeded: found))
    }

    mutating func add(_ slot: Slot) { words.set(slot.key, Int(slot.ordinal) << 8 | Int(slot.outcome)) }
}

// A ledger treats the slots and rows below the horizon as absent, unless a fact names them. The model forgets nothing,
// so it decides without the facts, and checks them.
//
// A leader looks a record up before the records under way are applied. So a fact may be of no use when its record is
// decided: the day has closed, or the row has changed. It must be true all the same.
extension ShardModel {
    /// The last decision of an id, or of another id with the same key; `nil` if the replay knows none.
    ///
    /// - Parameter replayed: the ordinal that `outcomes` has for the id.
    @inline(__always)
    func decision(of id: IDWords, _ fingerprint: UInt64, replayed: UInt64?) -> (ordinal: UInt64, outcome: UInt8)? {
        if let ordinal = collisions?[id, fingerprint] ?? replayed { return (ordinal, outcomes[ordinal]) }
        return restored.isEmpty ? nil : restored.find(outcomes.slot(id, fingerprint, ordinal: 0, outcome: 0).key)
    }

    func decision(of id: IDWords) -> (ordinal: UInt64, outcome: UInt8)? {
        let fingerprint = outcomes.fingerprint(of: id)
        return decision(of: id, fingerprint, replayed: outcomes.find(id, fingerprint: fingerprint).ordinal)
    }

    /// Whether the replay would know it if this id had been decided.
    func wouldKnow(_ id: IDWords) -> Bool { Int(id.day) >= restored.firstWholeDay }

    /// Checks that a fact is true. Call it before its record is decided.
    func check(_ fact: FactBytes, of record: RecordBytes, ordinal: UInt64) {
        lastFact = (ordinal, fact.kind)
        let isTrue =
            switch fact.kind {
            case .id: confirm(fact.first, of: record.id)
            case .notedPayment: record.id.isNote && confirm(fact.first, of: record.id.withoutNoteBit)
            case .row:
                record.act == .payment && record.kind == RecordBytes.Kind.refund
                    && products.refunds.confirm(.init(amount: fact.first, refunded: fact.second), record, horizon)
            }
        if !isTrue { problem("the \(fact.kind) fact for record \(fact.record), \(TransactionID(record.id)), is false") }
    }

    /// Whether this may be the word of an id's slot. If only the fact can tell, the replay believes it from now on.
    private func confirm(_ word: UInt64, of id: IDWords) -> Bool {
        let fingerprint = outcomes.fingerprint(of: id)
        let known = decision(of: id)
        let claimed = Slot(fingerprint: fingerprint, word: word)
        let (ordinal, outcome) = known ?? (claimed.ordinal, claimed.outcome)
        guard outcomes.slot(id, fingerprint, ordinal: ordinal, outcome: outcome).word == word else { return false }
        guard known == nil else { return true }
        guard !wouldKnow(id), ordinal < restored.border else { return false }
        restored.add(claimed)
        restored.fromFacts.insert(claimed)
        return true
    }

    /// This slot decides a record. A ledger needs a fact if the slot is final and below the horizon.
    @inline(__always)
    func use(_ slot: (ordinal: UInt64, outcome: UInt8), as kind: FactBytes.Kind, _ id: IDWords, at ordinal: UInt64) {
        if slot.ordinal < horizon, slot.outcome != Outcome.reserved.rawValue { requireFact(kind, id, at: ordinal) }
    }

    func requireFact(_ kind: FactBytes.Kind, _ id: IDWords, at ordinal: UInt64) {
        if let lastFact, lastFact == (ordinal, kind) { return }
        problem(
            "record \(ordinal &- nextOrdinal), \(TransactionID(id)), lacks its \(kind) fact: the ledgers do not see "
                + "what was decided below the horizon \(horizon)")
    }

    /// Loads the memtables of a checkpoint. Call it before the state is loaded.
    func restore(memtables: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(memtables)
        var index = RestoredIndex()
        var rows: [EncodedRefundRow] = []
        repeat {
            let isFirst = reader.offset == 0
            let head = try reader.take(32, "a memtable")
            if isFirst { index.border = head.little(0) }
            for _ in 0..<head.little(16, UInt32.self) {
                index.add(Slot(fingerprint: try reader.take(), word: try reader.take()))
            }
            for _ in 0..<head.little(20, UInt32.self) {
                rows.append(EncodedRefundRow(try reader.take(EncodedRefundRow.size, "a row")))
            }
        } while reader.left > 0
        restored = index
        products.refunds.restore(rows, border: index.border)
    }
}
