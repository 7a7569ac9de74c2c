import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogStore
import SuanpanWire

extension SortedRunKind {
    fileprivate var words: Int { self == .ids ? 2 : 4 }
}

// Facts and runs.
extension AuditedCluster {
    /// The facts that an honest leader finds now for the next entry of a shard.
    func facts(for records: UnsafeRawBufferPointer, of shard: Int, horizon: Ordinal) -> [Fact] {
        ledger(shard).facts(for: records, horizon: horizon) { kind, key, _ in
            let words = words(kind, of: released[shard, default: []])
            let found = stride(from: 0, to: words.count, by: kind.words).reversed().first {
                words[$0] == key.fingerprint
            }
            return found.map {
                kind == .ids
                    ? IndexItem(word: words[$0 + 1])
                    : IndexItem(word: words[$0 + 1], amount: words[$0 + 2], refunded: words[$0 + 3])
            }
        }
    }

    func addingFacts(to entry: Slab, of shard: Int) -> Slab {
        var bytes = Array(entry.bytes)
        var facts = bytes.withUnsafeBytes { bytes in
            let (count, horizon) = (
                bytes.load(fromByteOffset: 4, as: UInt32.self), bytes.load(fromByteOffset: 56, as: UInt64.self)
            )
            let records = UnsafeRawBufferPointer(
                rebasing: bytes[EntryHeader.size..<EntryHeader.recordOffset(Int(count))])
            return self.facts(for: records, of: shard, horizon: Ordinal(horizon))
        }
        editFacts(&facts)
        bytes.withUnsafeMutableBytes { $0.storeBytes(of: UInt32(facts.count), toByteOffset: 44, as: UInt32.self) }
        return Slab(bytes + facts.withUnsafeBytes(Array.init))
    }

    private func words(_ kind: SortedRunKind, of memtables: [Memtable]) -> [UInt64] {
        memtables.flatMap { $0.items(kind) }.flatMap { slab in
            withExtendedLifetime(slab) { Array(slab.bytes.assumingMemoryBound(to: UInt64.self)) }
        }
    }

    /// The horizon of a shard passes all its records so far.
    func passHorizon(_ shard: Int) {
        let records = records(shard, Self.runRecords)
        commit(shard) { for record in records { $0.append(record) } }
        commit(shard) { _ in }
    }

    /// All nodes write the memtables below the horizon as runs, and the ledger lets them go.
    func writeRuns(_ shard: Int) {
        let memtables = ledger(shard).memtables.filter { $0.from < ledger(shard).horizon }
        for memtable in memtables {
            for kind in SortedRunKind.allCases { writeRun(kind, shard, of: [memtable], on: Array(nodes.indices)) }
        }
        released[shard, default: []] += memtables
        ledger(shard).release(below: ledger(shard).horizon)
    }

    /// What a run is made from. A test may change it.
    struct SortedRunContent {
        var startDigest: UInt64
        var outcomes: [UInt8]
        var words: [UInt64]
    }

    /// Writes one run with the nodes' encoder, and returns its name.
    @discardableResult
    func writeRun(
        _ kind: SortedRunKind, _ shard: Int, of memtables: [Memtable], on chosen: [Int],
        edit: (inout SortedRunContent) -> Void = { _ in }
    ) -> String {
        let (first, last) = (memtables[0], memtables[memtables.count - 1])
        let name = SortedRunName(
            kind, ShardID(UInt16(shard)), first.from..<last.from + Self.runRecords, digest: last.digest, version: .first
        )
        var content = SortedRunContent(
            startDigest: first.startDigest,
            outcomes: memtables.flatMap { $0.outcomes($0.from..<$0.from + Self.runRecords) },
            words: words(kind, of: memtables))
        edit(&content)
        let encoder = SortedRunEncoder(
            name, startDigest: content.startDigest, capacity: content.words.count / kind.words,
            cluster: topology.cluster)
        if kind == .ids { encoder.add(outcomes: content.outcomes, isLast: true) }
        encoder.add(items: content.words)
        encoder.finish()
        let bytes = encoder.output.sorted { $0.block < $1.block }.flatMap { Array($0.bytes.bytes) }
        for node in chosen { runs[node, default: [:]][FileName.run(name).description] = bytes }
        return FileName.run(name).description
    }
}
