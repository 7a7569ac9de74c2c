import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// A membership record in the log. `payload` is `nil` if log replay still has to read the membership.
struct FoundMembership {
    var segment: UInt64
    var header: RecordHeader
    var payload: Slab?
    var index: LogIndex { header.index }
    /// Whether the membership belongs to the log's start. Otherwise it belongs to an entry.
    var isStart: Bool { header.kind == .logStart }
}

/// Replays the log records of one shard in log order, and rebuilds the shard's log.
///
/// Each entry contains the term of the entry before it. Each segment and each generation begins with a record that
/// names the shard's last entry. So the next record behind damage shows what was lost: entries are missing, or a term
/// does not fit. If no such record follows, the end of the shard's log stays suspect. If the damage may have destroyed
/// a hard state, and no newer hard state follows, the hard state stays suspect too.
struct ShardReplay {
    let shard: ShardID
    var checkpoints: ShardCheckpoints
    private(set) var tail = ShardTail()
    private(set) var index = ShardIndex()
    /// The state that the next segment and the next generation open with. Its commit hint comes from the log only,
    /// never from a checkpoint.
    private(set) var written = ShardWritten()

    private var isEndSuspect = false
    private var isHardStateSuspect = false
    /// The last commit hint before the damage, as long as the damage leaves the log's end suspect. Later commit hints
    /// prove nothing about the entries before the damage.
    private var trusted: LogIndex?
    private var start: FoundMembership?
    /// Membership entries above the log's start.
    private var configurations: [FoundMembership] = []
    /// The address of the last damage that the replay found.
    private var damage = LogAddress.zero

    init(_ shard: ShardID, cluster: ClusterID) {
        self.shard = shard
        checkpoints = ShardCheckpoints(shard, cluster: cluster)
    }

    /// Log records of the shard were lost at `address`. `withHardState` says whether a hard state may be among them.
    mutating func lost(at address: LogAddress, withHardState: Bool) {
        isEndSuspect = true
        if trusted == nil { trusted = tail.hard.commit }
        if withHardState { isHardStateSuspect = true }
        damage = address
    }

    /// Replays the next log record.
    mutating func take(_ record: ScannedRecord, segment: UInt64) {
        let header = record.header
        let address = LogAddress(segment: segment, offset: Int(header.payloadOffset))
        if !record.isIntact { damage = address }
        switch header.kind {
        case .entry: takeEntry(record, segment)
        case .repair: takeRepair(record, segment)
        case .truncation:
            guard header.index > tail.start.index else { return }
            extend(to: header.index.previous, Term(header.previousTerm))
            truncate(from: header.index)
            agree(at: header.index.previous, Term(header.previousTerm))
            trust()
        case .hardState:
            tail.hard = HardState(header)
            tail.fenceTerm = Term(header.previousTerm)
            isHardStateSuspect = false
        case .logStart: takeStart(record, segment)
        case .lost: lost(at: address, withHardState: header.detail != 0)
        }
    }

    /// Replays a row of a summary, and the later entries of its stretch.
    mutating func take(stretch row: RecordHeader, segment: UInt64) {
        take(ScannedRecord(header: row, isIntact: !row.isUnreadable), segment: segment)
        let last = row.lastOfStretch
        guard last > row.index else { return }
        // The later entries of a stretch only extend the log. Repairs below the start only make entries readable.
        if row.kind == .entry ? row.index > tail.start.index : last <= tail.start.index {
            tail.extend(to: last, row.term)
            index.place(after: row.index, through: last)
            return configurations.removeAll { $0.index > row.index && $0.index <= last }
        }
        var follower = row
        follower.previousTerm = row.term.rawValue
        while follower.index < last {
            follower.index = follower.index.next
            take(ScannedRecord(header: follower, isIntact: true), segment: segment)
        }
    }

    private mutating func takeEntry(_ record: ScannedRecord, _ segment: UInt64) {
        let header = record.header
        guard header.index > tail.start.index else { return }
        let previous = Term(header.previousTerm)
        // The log already has an entry at this index. So a truncation was lost, and the old entries are obsolete.
        if header.index <= tail.last { truncate(from: header.index) }
        extend(to: header.index.previous, previous)
        agree(at: header.index.previous, previous)
        tail.extend(to: header.index, header.term)
        index.cut(from: header.index)
        if record.isIntact {
            index.place(EntryRef(header), segment: segment)
            noteMembership(record, segment)
        }
        trust()
    }

    private mutating func takeRepair(_ record: ScannedRecord, _ segment: UInt64) {
        let header = record.header
        guard header.index <= tail.last else { return }
        // The record header gives the terms of this entry and of the entry before it. Both terms are right even if this
        // payload is damaged, or if the repair of the entry before was lost.
        if header.previousTerm > 0 { correct(header.index.previous, Term(header.previousTerm)) }
        correct(header.index, header.term)
        guard record.isIntact else { return }
        index.place(EntryRef(header), segment: segment)
        configurations.removeAll { $0.index == header.index }
        noteMembership(record, segment)
    }

    /// Sets the term of `entry`. If the log has another term there, it has the wrong entry, because the log record that
    /// replaced this entry was lost. The entry then becomes a hole.
    private mutating func correct(_ entry: LogIndex, _ term: Term) {
        guard entry > tail.start.index, tail.term(at: entry) != term else { return }
        tail.setTerm(entry, term)
        index.remove(IndexRange(from: entry, through: entry))
        configurations.removeAll { $0.index == entry }
    }

    private mutating func takeStart(_ record: ScannedRecord, _ segment: UInt64) {
        let header = record.header
        let last = LogIndex(header.extra)
        let lastTerm = Term(header.previousTerm)
        if header.index >= tail.start.index {
            let start = LogStart(index: header.index, term: header.term)
            // The log record names the last entry of the log. This shows whether the writer kept the entries above the
            // start.
            let agrees = tail.last >= header.index && tail.term(at: header.index) == header.term
            if last > header.index || agrees {
                // The entry at the new start cannot be read. So nobody knows whether the entries before it are the
                // right ones. Keep only the entries up to the commit hint, because they were committed.
                if header.index > tail.start.index, index.find(header.index) == nil {
                    index.remove(IndexRange(from: committed.next, through: header.index))
                }
                extend(to: header.index, header.term)
                tail.move(to: start, keepingSuffix: true)
            } else {
                tail.move(to: start, keepingSuffix: false)
                index.cut(from: committed.next)
            }
            configurations.removeAll { $0.index <= header.index || $0.index > tail.last }
            self.start = FoundMembership(segment: segment, header: header, payload: record.payload)
        }
        extend(to: last, lastTerm)
        truncate(from: last.next)
        agree(at: last, lastTerm)
        trust()
    }

    private mutating func noteMembership(_ record: ScannedRecord, _ segment: UInt64) {
        guard record.header.wantsPayload else { return }
        configurations.append(FoundMembership(segment: segment, header: record.header, payload: record.payload))
    }

    /// Extends the log up to `entry`, which has the term `term`. The new entries were lost, so they are a hole.
    ///
    /// If the log's last entry has the same term, the existing entries are right: they and the lost entries come from
    /// the log of the same leader. If the term is different, the lost records may include a truncation of the existing
    /// entries.
    private mutating func extend(to entry: LogIndex, _ term: Term) {
        guard entry > tail.last else { return }
        if tail.lastTerm != term { distrust(through: tail.last) }
        tail.extend(to: entry, term)
    }

    /// Every entry of the log up to this index was committed.
    private var committed: LogIndex { trusted ?? tail.hard.commit }

    /// The log is known up to its end again, so its end is no longer suspect.
    private mutating func trust() {
        isEndSuspect = false
        trusted = nil
    }

    /// Makes holes of the entries up to `entry`, except those that are known to be committed.
    private mutating func distrust(through entry: LogIndex) {
        // A truncation never removes committed entries, so these are right.
        let committed = max(tail.start.index, committed)
        guard committed < entry else { return }
        index.remove(IndexRange(from: committed.next, through: entry))
        configurations.removeAll { $0.index > committed && $0.index <= entry }
    }

    private mutating func truncate(from entry: LogIndex) {
        tail.truncate(from: entry)
        index.cut(from: entry)
        configurations.removeAll { $0.index >= entry }
    }

    /// The next log record says that `entry` has the term `term`. If the log has another term there, a truncation and
    /// the new entries after it were lost. Then every entry that is not known to be committed may be wrong. These
    /// entries become holes, and the replica fetches them from a peer.
    private mutating func agree(at entry: LogIndex, _ term: Term) {
        guard entry > tail.start.index, tail.term(at: entry) != term else { return }
        distrust(through: entry)
        index.cut(from: entry)
        tail.truncate(from: entry)
        tail.extend(to: entry, term)
    }

    // MARK: - Memberships

    /// Uses the memberships whose payloads are in memory. Returns the memberships that log replay still has to read.
    mutating func takeMemberships() -> [FoundMembership] {
        let found = (start.map { [$0] } ?? []) + configurations
        for membership in found { if let payload = membership.payload { take(membership, payload) } }
        return found.filter { $0.payload == nil }
    }

    /// Uses a membership that log replay has read. `payload` is `nil` if the payload is damaged.
    mutating func take(_ found: FoundMembership, _ payload: Slab?) {
        guard let payload else {
            damage = LogAddress(segment: found.segment, offset: Int(found.header.payloadOffset))
            if !found.isStart { index.remove(IndexRange(from: found.index, through: found.index)) }
            return
        }
        guard let membership = try? Membership(decoding: payload) else { return }
        if found.isStart {
            if tail.start.index == found.index { tail.start.membership = membership }
        } else if found.index > tail.start.index, found.index <= tail.last {
            tail.setConfiguration(found.index, membership)
        }
    }

    // MARK: - The end of replay

    /// Finishes the replay after the last log record. Sets the fence if damage remains, and uses what the newest
    /// checkpoint proves.
    mutating func finishReplay() {
        // If the membership of the log's start could not be read, use the membership in a checkpoint of the same entry.
        if tail.start.membership == .empty,
            let same = checkpoints.infos.first(where: { $0.index == tail.start.index })
        {
            tail.start.membership = same.membership
        }
        // A log without a term and without entries counts as a new disk, and replicas on new disks found their shard
        // anew. The lost log records may have had both, so such a log enters the first term. Entering a term promises
        // nothing, and the opening of the next segment or generation makes it durable together with the fence.
        if isHardStateSuspect, tail.hard.term == .zero { tail.hard.term = Term(1) }
        // A vote depends on the hard state and on the end of the log. If one of them is suspect, the replica must not
        // vote.
        if isEndSuspect || isHardStateSuspect {
            RareEvent.voteFenced.happened()
            tail.hard.isRecovering = true
            tail.fenceTerm = max(tail.hard.term, tail.lastTerm)
        }
        // A commit hint behind the damage may speak of entries that replaced the entries here. So use the hint before
        // the damage.
        if let trusted { tail.hard.commit = min(tail.hard.commit, trusted) }
        let hint = tail.hard.commit
        if let checkpoint = checkpoints.infos.first {
            tail.hard.commit = max(hint, checkpoint.index)
            if checkpoint.index > tail.start.index { start(behind: checkpoint, hint) }
        }
        tail.hard.commit = min(tail.hard.commit, tail.last)
        // Write the commit hint of the log, not the index of the checkpoint. With the higher index, the next start
        // would trust entries that this start distrusts.
        var hard = tail.hard
        hard.commit = min(hint, tail.last)
        written = ShardWritten(
            start: tail.start, hard: hard, fenceTerm: tail.fenceTerm, last: tail.last, lastTerm: tail.lastTerm)
    }

    /// Moves the log's start to the checkpoint if the log has a hole before it, or does not have the checkpoint's
    /// entry. A leader does not need the entries that a checkpoint covers.
    private mutating func start(behind checkpoint: CheckpointInfo, _ hint: LogIndex) {
        let start = LogStart(index: checkpoint.index, term: checkpoint.term, membership: checkpoint.membership)
        let gaps = index.gaps(after: tail.start.index, through: tail.last)
        // Inside a hole, only the term of the last entry is known. Terms never fall along the log. So the checkpoint's
        // entry can belong to the hole only if its term is not higher than that last term.
        let isGuess = gaps.contains { gap in
            gap.from <= start.index && start.index < gap.through
                && tail.term(at: gap.through).map { $0 >= start.term } ?? true
        }
        guard isGuess || tail.term(at: start.index) == start.term else {
            // The log ends before the checkpoint's entry, or has another entry there. So the checkpoint replaces the
            // log.
            if tail.last < start.index { RareEvent.checkpointAheadOfLog.happened() }
            // A snapshot may come from a leader in a term that is new to this replica. The replica promised nothing in
            // that term before the snapshot was durable. So it enters the term, and has no vote in it yet.
            //
            // The replica wrote its own checkpoints only after the log had these entries on disk. If the log does not
            // have these entries now, votes may be lost too. So the hard state keeps its lower term. Raft sees that the
            // checkpoint has a later term, and the replica does not vote.
            if checkpoint.isSnapshot, checkpoint.term > tail.hard.term {
                // A snapshot is installed only after the hard state is durable. So a log without a term was lost.
                if tail.hard.term == .zero { tail.hard.isRecovering = true }
                tail.hard.term = checkpoint.term
                tail.hard.vote = nil
            }
            tail.move(to: start, keepingSuffix: false)
            // The committed entries of the old log may still be read.
            index.cut(from: hint.next)
            return
        }
        guard let first = gaps.first, first.from <= start.index else { return }
        // Nobody knows whether the entries between the commit hint and the checkpoint are the committed ones. So no
        // peer may get these entries.
        if isGuess { index.remove(IndexRange(from: hint.next, through: start.index)) }
        tail.setTerm(start.index, start.term)
        tail.move(to: start, keepingSuffix: true)
    }

    // MARK: - The result

    var recovered: RecoveredShard {
        let holes = index.gaps(after: tail.start.index, through: tail.last)
        var raft = tail.recovered(holes)
        if tail.last > tail.start.index, raft.termSpans.first?.firstIndex != tail.start.index.next {
            // The log begins with a hole. Guess that the first entries of the hole have the same term as the log's
            // start.
            raft.termSpans.insert(TermSpan(firstIndex: tail.start.index.next, term: tail.start.term), at: 0)
        }
        return RecoveredShard(shard: shard, raft: raft, checkpoints: checkpoints.infos, holes: holes)
    }

    /// Returns an event for each range of lost entries. If there is no hole, but the log's end or the hard state is
    /// suspect, returns one event with an empty range.
    func damages(_ holes: [IndexRange]) -> [LogEvent] {
        var ranges = holes
        if holes.isEmpty, isEndSuspect || isHardStateSuspect {
            ranges = [IndexRange(from: tail.last.next, through: tail.last)]
        }
        return ranges.map {
            .damaged(shard, from: $0.from, through: $0.through, file: .segment(damage.segment), offset: damage.offset)
        }
    }
}
