import ClearingModel

/// Consecutive readable entries of a shard that are in the same segment.
struct Extent: Hashable {
    var first: LogIndex
    var last: LogIndex
    var segment: UInt64
    /// The ordinal of the first payment in these entries. It is `max` if the entries have no payments.
    var firstOrdinal: UInt64
    /// Whether `firstOrdinal` is only a lower bound, because the first entries of the extent were removed.
    var isBound = false
}

/// Knows which segment contains which entries of a shard. The extents are in index order. A gap between two extents is
/// a hole.
struct ShardIndex {
    private(set) var extents: [Extent] = []

    /// Forgets the entries from `index` on.
    mutating func cut(from index: LogIndex) {
        while let last = extents.last, last.first >= index { extents.removeLast() }
        if let last = extents.last, last.last >= index { extents[extents.count - 1].last = index.previous }
    }

    /// Forgets entries that cannot be read. They become a hole.
    mutating func remove(_ range: IndexRange) {
        guard range.from <= range.through else { return }
        extents = extents.flatMap { extent -> [Extent] in
            var (left, right) = (extent, extent)
            left.last = min(extent.last, range.from.previous)
            right.first = max(extent.first, range.through.next)
            if right.first > extent.first { right.isBound = true }
            return [left, right].filter { $0.first <= $0.last }
        }
    }

    /// Adds an entry at any index, and replaces an older copy of the entry. Consecutive entries share one extent if
    /// they arrive in order and are in the same segment.
    mutating func place(_ ref: EntryRef, segment: UInt64) {
        if find(ref.index) != nil { remove(IndexRange(from: ref.index, through: ref.index)) }
        let at = position(ref.index)
        let ordinal = ref.recordCount > 0 ? ref.firstOrdinal : UInt64.max
        if at > 0, extents[at - 1].segment == segment, extents[at - 1].last.next == ref.index {
            extents[at - 1].last = ref.index
            if extents[at - 1].firstOrdinal == .max { extents[at - 1].firstOrdinal = ordinal }
        } else {
            extents.insert(Extent(first: ref.index, last: ref.index, segment: segment, firstOrdinal: ordinal), at: at)
        }
    }

    /// Forgets all entries in segments up to `segment`.
    mutating func expire(through segment: UInt64) { extents.removeAll { $0.segment <= segment } }

    /// The position of the first extent that ends at or above `index`. O(log extents).
    private func position(_ index: LogIndex) -> Int { extents.partitionPoint { $0.last < index } }

    /// The extent that contains `index`. O(log extents).
    func find(_ index: LogIndex) -> Extent? {
        let at = position(index)
        return at < extents.count && extents[at].first <= index ? extents[at] : nil
    }

    /// The first entry at or above `index` that an extent contains.
    func first(from index: LogIndex) -> LogIndex? {
        let at = position(index)
        return at < extents.count ? max(index, extents[at].first) : nil
    }

    /// Returns the extents that may contain the payment with this ordinal, the most likely extent first. If an extent
    /// knows only a lower bound of its first ordinal, the payment may also be in an earlier extent.
    func candidates(_ ordinal: Ordinal) -> [Extent] {
        var found: [Extent] = []
        for extent in extents.reversed() where extent.firstOrdinal <= ordinal.rawValue {
            found.append(extent)
            if !extent.isBound { break }
        }
        return found
    }

    /// The first entry of the first extent whose payments all come after this ordinal.
    func first(after ordinal: Ordinal) -> LogIndex? {
        extents.first { $0.firstOrdinal > ordinal.rawValue && $0.firstOrdinal != .max }?.first
    }

    /// Returns the entries after `start`, up to `last`, that no extent contains.
    func gaps(after start: LogIndex, through last: LogIndex) -> [IndexRange] {
        var gaps: [IndexRange] = []
        var next = start.next
        for extent in extents where extent.last > start {
            if extent.first > next { gaps.append(IndexRange(from: next, through: extent.first.previous)) }
            next = max(next, extent.last.next)
        }
        if next <= last { gaps.append(IndexRange(from: next, through: last)) }
        return gaps
    }
}
