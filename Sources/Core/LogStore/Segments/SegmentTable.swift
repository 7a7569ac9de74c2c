import SuanpanClearingModel
import SuanpanFileFormats

/// The entries of one segment, sorted by shard and index. Reads use this table to find an entry.
final class SegmentTable {
    /// The entries of each shard, in ascending order of their indexes.
    private(set) var refs: [[EntryRef]]

    init(shardCount: Int) { refs = Array(repeating: [], count: shardCount) }

    /// Decodes the record headers of a table on disk. Returns `nil` if a header is damaged.
    static func records(in bytes: UnsafeRawBufferPointer) -> [RecordHeader]? {
        guard bytes.count % RecordHeader.size == 0 else { return nil }
        let records = stride(from: 0, to: bytes.count, by: RecordHeader.size).compactMap {
            RecordHeader(FileFormat.slice(bytes, $0, RecordHeader.size))
        }
        return records.count == bytes.count / RecordHeader.size ? records : nil
    }

    /// Adds the next log record in log order.
    func add(_ record: RecordHeader, shardPosition: Int) { Self.add(record, to: &refs[shardPosition]) }

    private static func add(_ record: RecordHeader, to refs: inout [EntryRef]) {
        if record.kind == .entry || record.kind == .truncation {
            while let last = refs.last, last.index >= record.index { refs.removeLast() }
        }
        guard record.isEntry else { return }
        let at: Int = record.kind == .entry ? refs.count : refs.partitionPoint { $0.index < record.index }
        var ref = EntryRef(record)
        // An entry without payments gets the ordinal that comes after the entry before it. So the ordinals are in
        // ascending order, and a binary search can use them.
        if ref.recordCount == 0, at > 0 { ref.firstOrdinal = refs[at - 1].endOrdinal }
        if at == refs.count { return refs.append(ref) }
        if refs[at].index == record.index { refs[at] = ref } else { refs.insert(ref, at: at) }
    }

    private func position(_ shardPosition: Int, _ index: LogIndex) -> Int {
        let refs: [EntryRef] = refs[shardPosition]
        // The indexes seldom have a gap. A search would miss the cache for each shard in each heartbeat.
        if let last = refs.last, case let guess = refs.count - 1 - (last.index - index), refs.indices.contains(guess),
            refs[guess].index == index
        {
            return guess
        }
        return refs.partitionPoint { $0.index < index }
    }

    func find(shardPosition: Int, index: LogIndex) -> EntryRef? {
        let at = position(shardPosition, index)
        return at < refs[shardPosition].count && refs[shardPosition][at].index == index ? refs[shardPosition][at] : nil
    }

    /// The entry of the extent that contains the payment with this ordinal. O(log entries).
    func find(shardPosition: Int, ordinal: Ordinal, in extent: Extent) -> EntryRef? {
        let entries = refs[shardPosition][
            position(shardPosition, extent.first)..<position(shardPosition, extent.last.next)]
        let later = entries.partitionPoint { $0.firstOrdinal <= ordinal.rawValue }
        // Skip entries without payments. They have the same ordinal as the next entry with payments.
        guard let ref = entries[..<later].last(where: { $0.recordCount > 0 }), ordinal.rawValue < ref.endOrdinal
        else { return nil }
        return ref
    }

    /// The first entry of the extent whose payments all come after this ordinal. O(log entries).
    func first(shardPosition: Int, after ordinal: Ordinal, in extent: Extent) -> LogIndex? {
        let entries = refs[shardPosition][
            position(shardPosition, extent.first)..<position(shardPosition, extent.last.next)]
        let later = entries.partitionPoint { $0.firstOrdinal <= ordinal.rawValue }
        return entries[later...].first?.index
    }
}
