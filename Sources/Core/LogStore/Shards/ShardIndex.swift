import SuanpanClearingModel

/// Consecutive readable entries of a shard that are in the same segment.
struct Extent: Hashable {
    var first: LogIndex
    var last: LogIndex
    var segment: UInt64
    /// The ordinal of the first payment in these entries. It is `max` if the entries have no payments.
    var firstOrdinal: UInt64
    /// Whether `firstOrdinal` is only a lower bound, because the first entries of the extent were removed.
    var isBound = false
    /// No `firstOrdinal` of this or a later extent is lower. Floors ascend, so a binary search can use them.
    var floor = UInt64.max

    func contains(_ index: LogIndex) -> Bool { first <= index && index <= last }
}

/// Knows which segment contains which entries of a shard. The extents are in index order. A gap between two extents is
/// a hole.
struct ShardIndex {
    private(set) var extents: [Extent] = []
    /// The entries of all extents. There are thousands of extents, but without holes this is a single range.
    private var readable: RangeSet<LogIndex> {
        get { earlier.union(RangeSet(appended)) }
        set {
            earlier = newValue
            appended = .zero ..< .zero
        }
    }
    private var earlier = RangeSet<LogIndex>()
    /// The entries that were placed last, one after the other. To insert each into a `RangeSet` would cost as much as
    /// all other work of the log for it.
    private var appended = LogIndex.zero..<LogIndex.zero

    /// Forgets the entries from `index` on.
    mutating func cut(from index: LogIndex) {
        guard let end = extents.last?.last, index <= end else { return }
        readable.remove(contentsOf: index..<end.next)
        while let last = extents.last, last.first >= index { extents.removeLast() }
        if let last = extents.last, last.last >= index { extents[extents.count - 1].last = index.previous }
    }

    /// Forgets entries that cannot be read. They become a hole.
    mutating func remove(_ range: IndexRange) {
        guard range.from <= range.through else { return }
        readable.remove(contentsOf: range.from..<range.through.next)
        let touched = position(range.from)..<extents.partitionPoint { $0.first <= range.through }
        let rest = extents[touched].flatMap { extent -> [Extent] in
            var left = extent
            var right = extent
            left.last = min(extent.last, range.from.previous)
            right.first = max(extent.first, range.through.next)
            if right.first > extent.first { right.isBound = true }
            return [left, right].filter { $0.first <= $0.last }
        }
        extents.replaceSubrange(touched, with: rest)
    }

    /// Adds an entry at any index, and replaces an older copy of the entry. Consecutive entries share one extent if
    /// they arrive in order and are in the same segment.
    mutating func place(_ ref: EntryRef, segment: UInt64) {
        if find(ref.index) != nil { remove(IndexRange(from: ref.index, through: ref.index)) }
        if appended.upperBound == ref.index {
            appended = appended.lowerBound..<ref.index.next
        } else {
            earlier.insert(contentsOf: appended)
            appended = ref.index..<ref.index.next
        }
        var at = position(ref.index)
        if at > 0, extents[at - 1].segment == segment, extents[at - 1].last.next == ref.index {
            at -= 1
            extents[at].last = ref.index
        } else {
            var extent = Extent(first: ref.index, last: ref.index, segment: segment, firstOrdinal: .max)
            if at < extents.count { extent.floor = extents[at].floor }
            extents.insert(extent, at: at)
        }
        guard extents[at].firstOrdinal == .max, ref.recordCount > 0 else { return }
        extents[at].firstOrdinal = ref.firstOrdinal
        while at >= 0, extents[at].floor > ref.firstOrdinal {
            extents[at].floor = ref.firstOrdinal
            at -= 1
        }
    }

    /// Adds the entries up to `last` behind `entry`, which was just placed. They are in the same segment, and have
    /// payments only if `entry` has some.
    mutating func place(after entry: LogIndex, through last: LogIndex) {
        remove(IndexRange(from: entry.next, through: last))
        extents[position(entry)].last = last
        readable.insert(contentsOf: entry.next..<last.next)
    }

    /// Forgets all entries in segments up to `segment`.
    mutating func expire(through segment: UInt64) {
        for extent in extents where extent.segment <= segment {
            readable.remove(contentsOf: extent.first..<extent.last.next)
        }
        extents.removeAll { $0.segment <= segment }
    }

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

    /// The position from which all extents have only payments after this ordinal. O(log extents).
    private func position(after ordinal: Ordinal) -> Int { extents.partitionPoint { $0.floor <= ordinal.rawValue } }

    /// A lower bound of the ordinals in the extents behind `index`, or `max` if they have no payments.
    func floor(after index: LogIndex) -> UInt64 {
        let at = position(index.next)
        return at < extents.count ? extents[at].floor : .max
    }

    /// Returns the extents that may contain the payment with this ordinal, the most likely extent first. If an extent
    /// knows only a lower bound of its first ordinal, the payment may also be in an earlier extent.
    func candidates(_ ordinal: Ordinal) -> [Extent] {
        var found: [Extent] = []
        for extent in extents[..<position(after: ordinal)].reversed() where extent.firstOrdinal <= ordinal.rawValue {
            found.append(extent)
            if !extent.isBound { break }
        }
        return found
    }

    /// The first entry of the first extent whose payments all come after this ordinal.
    func first(after ordinal: Ordinal) -> LogIndex? {
        let from = extents[..<position(after: ordinal)].lastIndex { $0.firstOrdinal <= ordinal.rawValue && !$0.isBound }
        return extents[(from ?? 0)...].first { $0.firstOrdinal > ordinal.rawValue && $0.firstOrdinal != .max }?.first
    }

    /// Returns the entries after `start`, up to `last`, that no extent contains. O(gaps).
    func gaps(after start: LogIndex, through last: LogIndex) -> [IndexRange] {
        var gaps: [IndexRange] = []
        var next = start.next
        for range in readable.ranges where range.upperBound > next {
            if range.lowerBound > next { gaps.append(IndexRange(from: next, through: range.lowerBound.previous)) }
            next = range.upperBound
        }
        if next <= last { gaps.append(IndexRange(from: next, through: last)) }
        return gaps
    }
}
