import SuanpanClearingModel

/// Finds its way in a segment's bytes by docs/reference/log.md, so that tests can damage what they mean to damage.
package struct SegmentAnatomy {
    package struct Batch {
        package var offset: Int
        package var length: Int
        package var records: [Record]
        package var flags: Int
        package var number: UInt64
        package var synced: UInt64
    }

    package struct Record {
        /// Of the header.
        package var offset: Int
        package var kind: Int
        package var shard: Int
        package var index: UInt64
        package var payloadOffset: Int
        package var payloadLength: Int
    }

    package private(set) var batches: [Batch] = []

    init(_ bytes: [UInt8]) {
        func integer(_ at: Int, _ count: Int) -> UInt64 {
            (0..<count).reduce(0) { $0 | UInt64(bytes[at + $1]) << UInt64(8 * $1) }
        }
        var at = 4_096
        while at + 192 <= bytes.count, integer(at, 4) == 0x4752_5053 {
            let length = Int(integer(at + 64, 4))
            let records = (0..<Int(integer(at + 68, 4))).map { i in
                let record = at + 192 + 64 * i
                return Record(
                    offset: record, kind: Int(bytes[record]), shard: Int(integer(record + 2, 2)),
                    index: integer(record + 24, 8), payloadOffset: Int(integer(record + 8, 4)),
                    payloadLength: Int(integer(record + 4, 4)))
            }
            batches.append(
                Batch(
                    offset: at, length: length, records: records, flags: Int(integer(at + 6, 2)),
                    number: integer(at + 40, 8), synced: integer(at + 48, 8)))
            at += length
        }
    }

    package var records: [Record] { batches.flatMap(\.records) }

    /// The record of an entry.
    package func entry(_ shard: ShardID, _ index: UInt64) -> Record? {
        records.last { $0.kind == 1 && $0.shard == Int(shard.rawValue) && $0.index == index }
    }

    package func batch(of record: Record) -> Batch {
        batches.first { $0.offset <= record.offset && record.offset < $0.offset + $0.length }!
    }
}

extension MemoryDisk {
    package func anatomy(_ segment: UInt64 = 1) -> SegmentAnatomy { SegmentAnatomy(bytes(.segment(segment))) }

    /// Where the table of a sealed segment is, according to its footer.
    package func table(_ segment: UInt64) -> Range<Int> {
        let bytes = bytes(.segment(segment))
        let footer = bytes.count - 64
        return footer - 64 * (0..<4).reduce(0) { $0 | Int(bytes[footer + 12 + $1]) << (8 * $1) }..<footer
    }

    /// Ascending.
    package var segmentNumbers: [UInt64] {
        names.compactMap { if case .segment(let number) = $0 { number } else { nil } }.sorted()
    }

    /// The newest batch of the log holds no record: a closing mark.
    package var endsWithClosingMark: Bool {
        guard let newest = segmentNumbers.last, let batch = anatomy(newest).batches.last else { return false }
        return batch.flags & 1 == 1
    }
}
