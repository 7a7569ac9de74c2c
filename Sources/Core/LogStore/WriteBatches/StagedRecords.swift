import SuanpanClearingModel
import SuanpanRaft

/// Log records that are not in a batch yet, in the order of their appends.
struct StagedRecords {
    private(set) var records: [StagedRecord] = []
    private(set) var bytes = 0
    /// The newest log record that was appended.
    private(set) var through = LogSequence.zero

    var isEmpty: Bool { records.isEmpty }

    mutating func append(_ record: StagedRecord) {
        records.append(record)
        bytes += record.bytes
        through = LogSequence(through.rawValue + 1)
    }

    /// Removes the oldest records and returns them. Usually these are all records, and then nothing is copied.
    mutating func take(_ count: Int) -> (records: [StagedRecord], through: LogSequence, bytes: Int) {
        let taken = LogSequence(through.rawValue - UInt64(records.count - count))
        var oldest: [StagedRecord] = []
        swap(&oldest, &records)
        if count < oldest.count {
            records = Array(oldest[count...])
            oldest.removeLast(records.count)
        }
        let bytesTaken = oldest.reduce(0) { $0 + $1.bytes }
        bytes -= bytesTaken
        return (oldest, taken, bytesTaken)
    }

    /// Reuses the memory of `old` for the next records. The records in `old` are in a batch now.
    mutating func reuse(_ old: inout [StagedRecord]) {
        guard records.isEmpty else { return }
        old.removeAll(keepingCapacity: true)
        swap(&records, &old)
    }

    // MARK: - Reading staged records

    /// The first entry of the shard that a staged truncation removes.
    func firstTruncated(of shard: ShardID) -> LogIndex? {
        records.lazy.filter { $0.header.shard == shard && $0.header.kind == .truncation }.map(\.header.index).min()
    }

    /// Returns staged entries of the shard, beginning with the entry `from`. Returns at least one entry, and further
    /// entries only up to `maxBytes`. Returns `nil` if the entry `from` is not staged.
    func entries(of shard: ShardID, from: LogIndex, maxBytes: Int) -> [RaftEntry]? {
        var found: [RaftEntry] = []
        var bytes = 0
        for record in records where record.header.shard == shard {
            switch record.header.kind {
            case .truncation: found.removeAll { $0.index >= record.header.index }
            case .logStart where !record.keepsSuffix: found = []
            case .entry:
                guard let entry = record.entry, entry.index == (found.last?.index.next ?? from) else { continue }
                bytes += entry.payload.count
                if found.isEmpty || bytes <= maxBytes { found.append(entry) }
            default: break
            }
        }
        return found.isEmpty ? nil : found
    }

    /// The newest staged entry of the shard that contains the payment with this ordinal.
    func entry(of shard: ShardID, with ordinal: Ordinal) -> RaftEntry? {
        for record in records.reversed() where record.header.shard == shard && record.header.isEntry {
            let first = record.header.extra
            if first <= ordinal.rawValue, ordinal.rawValue < first + UInt64(record.header.recordCount) {
                return record.entry
            }
        }
        return nil
    }

    /// The first staged entry of the shard whose payments all come after this ordinal.
    func first(of shard: ShardID, after ordinal: Ordinal) -> LogIndex? {
        let next = records.first { record in
            record.header.shard == shard && record.header.kind == .entry && record.header.recordCount > 0
                && record.header.extra > ordinal.rawValue
        }
        return next?.header.index
    }
}
