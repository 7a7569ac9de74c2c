import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// The runs of a replica as a dictionary. It has every version of every slot and row.
final class ModelSortedRuns {
    private var items: [SortedRunKind: [IndexKey: [IndexItem]]] = [:]
    /// The ordinal after the last run.
    var end = Ordinal.zero
    private(set) var searches = 0
    /// The kinds of which a search has found something.
    private(set) var found: Set<SortedRunKind> = []

    /// Takes the full memtables that it does not have yet.
    func write(from ledger: ShardLedger) {
        for memtable in ledger.memtables.dropLast() where memtable.from >= end {
            for kind in SortedRunKind.allCases {
                for slab in memtable.items(kind) { withExtendedLifetime(slab) { add(kind, slab.bytes) } }
            }
            end = memtable.from + ledger.options.runRecords
        }
    }

    private func add(_ kind: SortedRunKind, _ bytes: UnsafeRawBufferPointer) {
        for offset in stride(from: 0, to: bytes.count, by: kind == .ids ? 16 : 32) {
            let word = { bytes.loadUnaligned(fromByteOffset: offset + 8 * $0, as: UInt64.self) }
            let key = IndexKey(fingerprint: word(0), tag: word(1) & .max << (kind == .ids ? 56 : 48))
            let item =
                kind == .ids ? IndexItem(word: word(1)) : IndexItem(word: word(1), amount: word(2), refunded: word(3))
            items[kind, default: [:]][key, default: []].append(item)
        }
    }

    /// Searches for a ledger, which must not need what is not written yet, or what a node may have deleted.
    func finder(for ledger: ShardLedger) -> SortedRunFinder {
        { [self] kind, key, range in
            #expect(range.lowerBound >= ledger.firstKept(kind) && range.upperBound <= end)
            searches += 1
            let item = items[kind]?[key]?.last { range.contains($0.ordinal) }
            if item != nil { found.insert(kind) }
            return item
        }
    }
}

/// Records for which a leader has searched below a horizon.
struct LookedUp {
    let records: [Instruction]
    let horizon: Ordinal
    let facts: [Fact]

    func append(to builder: inout EntryBuilder) {
        records.withUnsafeBytes { builder.append(records: $0, facts: facts) }
    }
}

/// What a leader does about the runs.
extension ShardDriver {
    func lookUp(_ records: [Instruction], horizon: Ordinal) -> LookedUp {
        let facts = records.withUnsafeBytes { ledger.facts(for: $0, horizon: horizon, in: runs.finder(for: ledger)) }
        return LookedUp(records: records, horizon: horizon, facts: facts)
    }

    /// What memory and the runs know of an id.
    func lookup(_ id: TransactionID) -> IndexHit? { ledger.lookup(id, in: runs.finder(for: ledger)) }

    /// The highest horizon that a leader may choose.
    var highestHorizon: Ordinal { ledger.memtables[ledger.memtables.count - 1].from }

    /// Writes the full memtables, and frees those below the horizon.
    func release() {
        runs.write(from: ledger)
        ledger.release(below: runs.end)
    }

    /// Fills the open memtable with records that write nothing, and raises the horizon above all records.
    func passHorizon() {
        let size = UInt64(ledger.options.runRecords)
        let filler = payment(1, 2, 1, sequence: 1, day: BusinessDay(60_000))
        decide(Array(repeating: filler, count: Int(size - ledger.nextOrdinal.rawValue % size)))
        sequence.horizon = highestHorizon
        entry()
    }

    /// Afterwards only the runs have the final slots and rows so far.
    func moveToRuns() {
        passHorizon()
        release()
        #expect(ledger.border == ledger.nextOrdinal)
    }
}
