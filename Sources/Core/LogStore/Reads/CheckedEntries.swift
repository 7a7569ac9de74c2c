import SuanpanWire

/// The whole entries that were read and checked last. Banks resubmit many payments together, so many reads may want
/// payments of the same entry, one soon after the other.
struct CheckedEntries {
    /// An entry has at most `Limits.maximumEntryBytes`, so all of them together have at most 10 MB.
    private static let capacity = 8
    /// The entry that was used last is at the end.
    private var entries: [(address: LogAddress, payload: Slab)] = []

    mutating func find(_ address: LogAddress) -> Slab? {
        guard let at = entries.firstIndex(where: { $0.address == address }) else { return nil }
        entries.append(entries.remove(at: at))
        return entries.last?.payload
    }

    mutating func keep(_ payload: Slab, from address: LogAddress) {
        if entries.count == Self.capacity { entries.removeFirst() }
        entries.append((address, payload))
    }
}
