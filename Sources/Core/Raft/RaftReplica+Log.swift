import SuanpanClearingModel

// Used in both roles: adding entries to the log, commits, and a follower's acknowledgements.
extension RaftReplica {
    // MARK: - Appending and truncating

    /// Appends entries to the log and requests the write. Halts and returns false if an entry cannot be read.
    mutating func append(_ entries: [RaftEntry], _ effects: inout [RaftEffect]) -> Bool {
        persistHardState(&effects)
        if let from = staleTailFrom {
            staleTailFrom = nil
            effects.append(.persistTruncate(from: from, term: term, durability.request()))
        }
        for entry in entries {
            log.append(entry)
            guard entry.kind == .configuration else { continue }
            guard let membership = try? Membership(decoding: entry.payload) else {
                halt(.unreadableMembership(entry.index), &effects)
                return false
            }
            memberships.append(membership, at: entry.index)
            membershipChanged()
        }
        effects.append(.persistEntries(entries, durability.request(through: log.lastIndex)))
        return true
    }

    /// Removes the log from `index` on. On disk a log record says so, before the entries that replace the removed ones.
    mutating func truncate(from index: LogIndex, _ effects: inout [RaftEffect]) {
        precondition(index > commit, "a committed entry would be removed")
        persistHardState(&effects)
        log.truncate(from: index)
        // The exact entry after each of these ranges was removed too, so nothing can prove these guesses any more.
        guessed.removeAll { $0.upperBound >= index }
        durability.truncate(from: index)
        RareEvent.conflictTruncated.happened()
        if memberships.truncate(from: index) {
            RareEvent.membershipTruncated.happened()
            membershipChanged()
        }
        effects.append(.persistTruncate(from: index, term: term, durability.request()))
    }

    // MARK: - Commit

    /// Moves the commit index forward to `index`, which must be in the log.
    mutating func commit(through index: LogIndex, _ effects: inout [RaftEffect]) {
        var index = min(index, log.lastIndex)
        // Nothing after a hole can be applied, so nothing after it is reported as committed.
        if let holeIndex { index = min(index, holeIndex.previous) }
        guard index > commit else { return }
        commit = index
        matched = max(matched, commit)
        effects.append(.committed(commit))
        if let membership = memberships.commit(through: commit) { effects.append(.membershipCommitted(membership)) }
        trimCache()
    }

    // MARK: - A follower's side of replication

    mutating func handleAppend(_ from: ReplicaID, _ message: RaftMessage.Append, _ effects: inout [RaftEffect]) {
        guard heardLeader(from, &effects) else { return }
        leaderSequence = max(leaderSequence, message.sequence)
        var entries = message.entries[...]
        var previousIndex = message.previousIndex
        var previousTerm = message.previousTerm
        // Entries that are committed here are the same in the leader's log. Only check that, and skip them.
        if previousIndex <= commit, contradictsCommitted(previousIndex, previousTerm, &effects) { return }
        while previousIndex < commit, let first = entries.first {
            if contradictsCommitted(first.index, first.term, &effects) { return }
            previousIndex = first.index
            previousTerm = first.term
            entries = entries.dropFirst()
        }
        if previousIndex > commit, !matches(previousIndex, previousTerm) { return reject(from, message, &effects) }
        while let first = entries.first, let known = log.term(at: first.index) {
            if let obsolete = guesses(contradictedBy: first.index, first.term) {
                discardGuesses(obsolete, &effects)
                return reject(from, message, &effects)
            }
            guard known == first.term || guesses(around: first.index) != nil else { break }
            entries = entries.dropFirst()
        }
        if let first = entries.first {
            if first.index <= log.lastIndex { truncate(from: first.index, &effects) }
            let new: [RaftEntry] = entries.count == message.entries.count ? message.entries : Array(entries)
            guard append(new, &effects) else { return }
        }
        matched = max(matched, message.previousIndex + message.entries.count)
        commit(through: min(message.commit, matched), &effects)
        if message.probe || acknowledgeable >= message.previousIndex + message.entries.count { acknowledge(&effects) }
    }

    /// Log matching: whether the log has the entry that precedes the message's entries (Raft §5.3).
    private func matches(_ index: LogIndex, _ term: Term) -> Bool {
        // The term of an entry in a hole is unknown. It matches if the leader has already sent the entry in this term.
        guesses(around: index) != nil ? index <= matched : log.term(at: index) == term
    }

    private mutating func contradictsCommitted(_ index: LogIndex, _ term: Term, _ effects: inout [RaftEffect]) -> Bool {
        // Terms never fall along a log. This also finds a contradiction before the log's start.
        guard log.term(at: index).map({ $0 != term }) ?? (term > log.startTerm) else { return false }
        halt(.committedConflict(index), &effects)
        return true
    }

    private mutating func reject(_ leader: ReplicaID, _ message: RaftMessage.Append, _ effects: inout [RaftEffect]) {
        var hint = max(commit, log.lastIndex(upTo: message.previousIndex, termAtMost: message.previousTerm))
        if let range = guesses(around: hint) { hint = range.lowerBound.previous }
        let reject = RaftMessage.AppendReject(
            previousIndex: message.previousIndex, hintIndex: hint, hintTerm: log.term(at: hint) ?? .zero)
        send(.appendReject(reject, report), to: leader, &effects)
    }

    mutating func handleHeartbeat(_ from: ReplicaID, _ message: RaftMessage.Heartbeat, _ effects: inout [RaftEffect]) {
        guard heardLeader(from, &effects) else { return }
        leaderSequence = max(leaderSequence, message.sequence)
        if message.quarantined, !fence.contains(.noVote) { beginRecovery() }
        // What this replica acknowledged in this term is durable and agrees with the leader's log, also after a
        // restart, unless the log is now shorter. A recovering replica may have lost a truncation: compare its log
        // again.
        if !fence.contains(.noVote), message.match <= durability.index { matched = max(matched, message.match) }
        commit(through: min(message.commit, matched), &effects)
        if let grant = message.grant { acceptGrant(grant, from) }
        send(.heartbeatReply(match: acknowledgeable, wall: wall, report), to: from, &effects)
    }

    private var report: RaftMessage.FollowerReport {
        RaftMessage.FollowerReport(
            sequence: leaderSequence, matched: matched, lastIndex: log.lastIndex,
            nonce: fence.contains(.noVote) ? nonce : nil)
    }

    /// Up to here the log agrees with the leader's, is durable and has no hole, so this replica may acknowledge it.
    private var acknowledgeable: LogIndex {
        guard hardStateIsDurable, !fence.contains(.noVote) else { return .zero }
        let index = min(matched, durability.index)
        return holeIndex.map { min(index, $0.previous) } ?? index
    }

    mutating func acknowledge(_ effects: inout [RaftEffect]) {
        guard let leader, leader != me else { return }
        lastAcknowledged = acknowledgeable
        send(.appendReply(match: lastAcknowledged, report), to: leader, &effects)
    }

    mutating func acknowledgeDurable(_ effects: inout [RaftEffect]) {
        if role == .follower, acknowledgeable > lastAcknowledged { acknowledge(&effects) }
        if holeIndex != nil { trimCache() }
    }

    // MARK: - Memory

    /// Drops entries from memory that are applied and durable, except those that a follower may need soon.
    mutating func trimCache() {
        var matchedByAll = applied
        for follower in followers where follower.state == .probe || follower.state == .replicate {
            matchedByAll = min(matchedByAll, follower.match)
        }
        // With a hole or without a state, nothing is applied until the repair is done. A follower may also pause. The
        // disk has durable entries.
        let isPaused = role != .leader && log.cacheBytes > Limits.entryCacheBytes
        let isStuck = holeIndex != nil || fence.contains(.noState) || isPaused
        let limit = isStuck ? durability.index : min(applied, durability.index)
        log.trimCache(
            upTo: limit, freely: role == .leader ? matchedByAll : .zero,
            keepingBytes: role == .leader ? Limits.entryCacheBytes : Limits.entryCacheBytes / 8)
    }
}
