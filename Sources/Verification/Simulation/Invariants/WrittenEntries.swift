import SuanpanClearingModel

/// An entry as it was written to a disk.
struct KnownEntry {
    var term: Term
    /// `nil` if the entry was seen only in repairs, which do not contain this term.
    var previousTerm: Term?
    var kind: UInt8
    var checksum: UInt32
    /// The entry's bytes, which the arena owns.
    var payload: UnsafeRawBufferPointer
}

/// Every entry of one shard that was ever written to a disk, by index and term.
struct WrittenEntries {
    /// The entry that was seen first at each index, starting with index 1.
    private var first: [KnownEntry?] = []
    /// All other entries.
    private var others: [LogIndex: [Term: KnownEntry]] = [:]

    func find(_ index: LogIndex, _ term: Term) -> KnownEntry? {
        let at = Int(index.rawValue) - 1
        guard at >= 0, at < first.count else { return nil }
        if let known = first[at], known.term == term { return known }
        return others.isEmpty ? nil : others[index]?[term]
    }

    /// Adds an entry, or replaces the one with the same index and term.
    mutating func put(_ index: LogIndex, _ entry: KnownEntry) {
        let at = Int(index.rawValue) - 1
        while first.count <= at { first.append(nil) }
        if first[at] == nil || first[at]!.term == entry.term {
            first[at] = entry
        } else {
            others[index, default: [:]][entry.term] = entry
        }
    }
}
