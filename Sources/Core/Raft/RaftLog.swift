import DequeModule
import SuanpanClearingModel

/// What a replica knows about its log: the term of every entry, and the newest entries themselves.
///
///     startIndex        cacheFirst          lastIndex
///         |  on disk only    |   in memory     |
///     ----+==================+=================+
///         terms known as spans all the way
struct RaftLog: Sendable {
    /// The last entry before the log, which is the last entry that the snapshot covers.
    private(set) var startIndex: LogIndex
    private(set) var startTerm: Term
    private(set) var lastIndex: LogIndex
    /// The term spans in ascending order. The first one starts at `startIndex + 1`, unless the log is empty.
    private var spans: Deque<TermSpan>
    /// Consecutive entries up to `lastIndex`, or empty.
    private var cache = Deque<RaftEntry>()
    private(set) var cacheBytes = 0

    init(startIndex: LogIndex, startTerm: Term, spans: [TermSpan], lastIndex: LogIndex) {
        precondition(lastIndex >= startIndex, "a log ends before its snapshot")
        self.startIndex = startIndex
        self.startTerm = startTerm
        self.lastIndex = lastIndex
        self.spans = Deque()
        guard lastIndex > startIndex else { return }
        for span in spans where span.firstIndex <= lastIndex {
            if let last = self.spans.last {
                precondition(span.firstIndex > last.firstIndex, "term spans out of order")
                if span.firstIndex <= startIndex.next { self.spans.removeAll() }
            }
            self.spans.append(TermSpan(firstIndex: max(span.firstIndex, startIndex.next), term: span.term))
        }
        precondition(self.spans.first?.firstIndex == startIndex.next, "no term is known for the log's first entry")
    }

    var lastTerm: Term { spans.last?.term ?? startTerm }

    var cacheFirst: LogIndex { cache.first?.index ?? lastIndex.next }

    /// The term of an entry; `nil` before the log's start and after its end.
    func term(at index: LogIndex) -> Term? {
        if index == startIndex { return startTerm }
        guard index > startIndex, index <= lastIndex else { return nil }
        return spans[span(of: index)].term
    }

    /// The position of the term span that contains `index`, which must be in the log.
    private func span(of index: LogIndex) -> Int {
        if let last = spans.last, last.firstIndex <= index { return spans.count - 1 }
        return spans.partitionPoint { $0.firstIndex <= index } - 1
    }

    /// The highest index up to `index` whose term is at most `term`. Two logs cannot agree after this index (Raft
    /// §5.3). Returns `index` itself if it is before the log's start, where no terms are known.
    func lastIndex(upTo index: LogIndex, termAtMost term: Term) -> LogIndex {
        var index = min(index, lastIndex)
        if index == startIndex { return startTerm <= term ? index : index.previous }
        guard index > startIndex else { return index }
        var position = span(of: index)
        while spans[position].term > term {
            index = spans[position].firstIndex.previous
            if position == 0 { return index }
            position -= 1
        }
        return index
    }

    func entry(at index: LogIndex) -> RaftEntry? {
        guard let first = cache.first?.index, index >= first, index <= lastIndex else { return nil }
        return cache[index - first]
    }

    /// The entries in memory from `index` on, which must not be before them.
    func entries(from index: LogIndex) -> Deque<RaftEntry>.SubSequence { cache.dropFirst(index - cacheFirst) }

    mutating func append(_ entry: RaftEntry) {
        precondition(entry.index == lastIndex.next, "entries are appended without a gap")
        precondition(entry.term >= lastTerm, "terms in a log never fall")
        if spans.last?.term != entry.term { spans.append(TermSpan(firstIndex: entry.index, term: entry.term)) }
        cache.append(entry)
        cacheBytes += entry.payload.count
        lastIndex = entry.index
    }

    /// Replaces the terms of the entries up to `index` by those in `known`. Later terms stay. If an entry in memory has
    /// another term than the log on disk, it is outdated: it leaves memory together with all entries before it.
    mutating func correct(_ known: [TermSpan], through index: LogIndex) {
        let index = min(index, lastIndex)
        guard index > startIndex, let first = known.first else { return }
        var corrected = spans.filter { $0.firstIndex < first.firstIndex }
        for span in known where span.firstIndex <= index {
            if span.firstIndex <= startIndex.next { corrected.removeAll() }
            corrected.append(TermSpan(firstIndex: max(span.firstIndex, startIndex.next), term: span.term))
        }
        if index < lastIndex, let term = term(at: index.next) {
            if corrected.last?.term != term { corrected.append(TermSpan(firstIndex: index.next, term: term)) }
            corrected += spans.filter { $0.firstIndex > index.next }
        }
        precondition(corrected.first?.firstIndex == startIndex.next, "no term is known for the log's first entry")
        spans = corrected
        if let replaced = cache.last(where: { term(at: $0.index) != $0.term })?.index {
            while let first = cache.first, first.index <= replaced { dropFirstCached() }
        }
    }

    mutating func truncate(from index: LogIndex) {
        precondition(index > startIndex && index <= lastIndex, "truncation outside the log")
        while let last = cache.last, last.index >= index { dropLastCached() }
        while let last = spans.last, last.firstIndex >= index { spans.removeLast() }
        lastIndex = index.previous
    }

    /// Forgets the entries up to `index`, which must be in the log.
    mutating func compact(through index: LogIndex) {
        guard index > startIndex else { return }
        guard let term = term(at: index) else { preconditionFailure("compaction past the end of the log") }
        while let first = cache.first, first.index <= index { dropFirstCached() }
        while spans.count > 1, spans[1].firstIndex <= index.next { spans.removeFirst() }
        if index == lastIndex { spans.removeAll() } else { spans[0].firstIndex = index.next }
        startIndex = index
        startTerm = term
    }

    mutating func reset(to index: LogIndex, term: Term) {
        self = RaftLog(startIndex: index, startTerm: term, spans: [], lastIndex: index)
    }

    /// Drops entries up to `limit` from memory, oldest first. Entries up to `matched` are always dropped; later ones
    /// only while the cache has more than `keepingBytes`.
    mutating func trimCache(upTo limit: LogIndex, freely matched: LogIndex, keepingBytes: Int) {
        while let first = cache.first, first.index <= limit, first.index <= matched || cacheBytes > keepingBytes {
            dropFirstCached()
        }
    }

    private mutating func dropFirstCached() { cacheBytes -= cache.removeFirst().payload.count }
    private mutating func dropLastCached() { cacheBytes -= cache.removeLast().payload.count }
}
