import SuanpanClearingModel
import SuanpanRaft

/// The start of a shard's log. The log begins after the entry at `index`. `membership` is the membership after this
/// entry.
struct LogStart {
    var index = LogIndex.zero
    var term = Term.zero
    var membership = Membership.empty
}

/// The state of a shard's log after all appends. Some of them may not be written yet.
struct ShardTail {
    var start = LogStart()
    /// The terms of the entries above the start.
    var spans: [TermSpan] = []
    var last = LogIndex.zero
    /// The memberships above the start, in ascending order.
    var configurations: [(index: LogIndex, membership: Membership)] = []
    var hard = HardState.initial
    /// The term in which the last recovery began. The node does not use this term. It helps people who examine the log.
    var fenceTerm = Term.zero

    var lastTerm: Term { spans.last?.term ?? start.term }

    /// The term of the entry at `index`, or `nil` if the log does not reach this index.
    func term(at index: LogIndex) -> Term? {
        if index == start.index { return start.term }
        guard index > start.index, index <= last else { return nil }
        let next = spans.partitionPoint { $0.firstIndex <= index }
        return next > 0 ? spans[next - 1].term : start.term
    }

    /// Extends the log up to the entry at `index`. If entries before it are missing, they were lost, and only the term
    /// of the last entry is known.
    mutating func extend(to index: LogIndex, _ term: Term) {
        guard index > last else { return }
        if lastTerm != term || spans.isEmpty { spans.append(TermSpan(firstIndex: index, term: term)) }
        last = index
    }

    mutating func truncate(from index: LogIndex) {
        guard index <= last else { return }
        while let span = spans.last, span.firstIndex >= index { spans.removeLast() }
        while let newest = configurations.last, newest.index >= index { configurations.removeLast() }
        last = max(index.previous, start.index)
    }

    /// Moves the start up to `new`. If `keep` is true, the entries above the new start stay. This is allowed only if
    /// the log and the new start agree about the entry there (Raft §7). If `keep` is false, all entries are dropped.
    mutating func move(to new: LogStart, keepingSuffix keep: Bool) {
        if keep {
            while spans.count > 1, spans[1].firstIndex <= new.index + 1 { spans.removeFirst() }
            if let first = spans.first, first.firstIndex <= new.index { spans[0].firstIndex = new.index.next }
            if last == new.index { spans = [] }
            configurations.removeAll { $0.index <= new.index }
        } else {
            spans = []
            configurations = []
            last = new.index
        }
        start = new
    }

    /// Changes the term of one entry. All other entries keep their terms.
    mutating func setTerm(_ index: LogIndex, _ term: Term) {
        guard index > start.index, index <= last, self.term(at: index) != term else { return }
        let before = index.previous == start.index ? nil : self.term(at: index.previous)
        let after = index == last ? nil : self.term(at: index.next)
        spans.removeAll { $0.firstIndex == index || $0.firstIndex == index.next }
        if before != term { spans.append(TermSpan(firstIndex: index, term: term)) }
        if let after, after != term { spans.append(TermSpan(firstIndex: index.next, term: after)) }
        spans.sort { $0.firstIndex < $1.firstIndex }
    }

    /// Sets the membership that the entry at `index` contains.
    mutating func setConfiguration(_ index: LogIndex, _ membership: Membership) {
        configurations.removeAll { $0.index == index }
        let at = configurations.firstIndex { $0.index > index } ?? configurations.count
        configurations.insert((index, membership), at: at)
    }

    /// Returns the entries of these holes whose terms are guesses. The term of the first entry behind a hole is exact.
    /// If the log ends with a hole, the term of the log's last entry is exact.
    private func guesses(_ holes: [IndexRange]) -> [Range<LogIndex>] {
        holes.compactMap { hole in
            let end = hole.through < last ? hole.through.next : last
            return hole.from < end ? hole.from..<end : nil
        }
    }

    /// What a replica learns from this log, which has these holes.
    func recovered(_ holes: [IndexRange]) -> RecoveredState {
        let fence: Fence = hard.isRecovering ? .noVote : []
        return RecoveredState(
            hardState: hard, membership: start.membership, snapshotIndex: start.index, snapshotTerm: start.term,
            termSpans: spans, lastIndex: last, configurationEntries: configurations.map { ($0.index, $0.membership) },
            fence: holes.isEmpty ? fence : fence.union(.noCampaign), holeIndex: holes.first?.from,
            guessed: guesses(holes))
    }

    /// The membership after the entry at `index`, which must not be below the start.
    func membership(at index: LogIndex) -> Membership {
        configurations.last { $0.index <= index }?.membership ?? start.membership
    }
}

/// The state of a shard according to the log records in batches. The next segment opens with this state.
struct ShardWritten {
    var start = LogStart()
    var hard = HardState.initial
    var fenceTerm = Term.zero
    var last = LogIndex.zero
    var lastTerm = Term.zero
}
