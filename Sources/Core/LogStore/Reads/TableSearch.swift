import SuanpanClearingModel

/// Looks for the entry with one payment in a table on disk. Reads a window of rows at a time, and mostly only one.
///
/// The shard's ordinals ascend along the table, so each window says on which side of it the payment is. Each row has
/// its own checksum. If the search finds nothing, for whatever reason, the read loads the whole table.
struct TableSearch {
    enum Outcome {
        case found(EntryRef)
        case continues
        case failed
    }

    /// An interpolation is a bad guess if the shard's load was uneven. So later windows halve the rows.
    private static let interpolations = 3

    let segment: UInt64
    let ordinal: UInt64
    /// The rows that may still have the entry, and an estimate of their ordinals.
    var rows: Range<Int>
    var ordinals: (first: UInt64, end: UInt64)
    let windowRows: Int
    var steps = 0

    /// The rows to read next.
    var window: Range<Int> {
        var share = 0.5
        if steps < Self.interpolations, ordinals.first <= ordinal, ordinal < ordinals.end, ordinals.end != .max {
            share = Double(ordinal - ordinals.first) / Double(ordinals.end - ordinals.first)
        }
        let middle = rows.lowerBound + Int(share * Double(rows.count))
        let start = max(rows.lowerBound, min(middle - windowRows / 2, rows.upperBound - windowRows))
        return start..<min(start + windowRows, rows.upperBound)
    }

    /// Takes the rows of `window`.
    mutating func take(_ records: [RecordHeader], of shard: ShardID) -> Outcome {
        let refs = records.filter { $0.shard == shard && $0.kind == .entry && $0.recordCount > 0 }.map(EntryRef.init)
        guard let first = refs.first, let last = refs.last else { return .failed }
        if let ref = refs.first(where: { $0.firstOrdinal <= ordinal && ordinal < $0.endOrdinal }) { return .found(ref) }
        if ordinal < first.firstOrdinal {
            rows = rows.lowerBound..<window.lowerBound
            ordinals.end = first.firstOrdinal
        } else {
            rows = window.upperBound..<rows.upperBound
            ordinals.first = last.endOrdinal
        }
        steps += 1
        return rows.isEmpty ? .failed : .continues
    }
}
