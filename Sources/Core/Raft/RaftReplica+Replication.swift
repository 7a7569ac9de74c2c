import SuanpanClearingModel
import SuanpanWire

// The leader's side of replication: Raft §5.3, §5.4.2. Entries leave before they are synced here (thesis §10.2.1).
extension RaftReplica {
    // MARK: - Leadership

    mutating func becomeLeader(_ effects: inout [RaftEffect]) {
        precondition(role == .candidate)
        role = .leader
        leader = me
        leaderSince = now
        hasRefusedOlderLog = false
        isElecting = false
        scheduleHeartbeat()
        sequence = 0
        transfer = nil
        clock = .unknown
        clockSeen = (now, wall)
        followers = []
        membershipChanged()
        announce(&effects)
        firstIndexOfTerm = log.lastIndex.next
        appendOwn(.noop, .empty, &effects)
        // The replies contain the voters' clocks. They arrive before the replies that commit the term's first entry.
        sendHeartbeats(&effects)
        checkClock()
    }

    mutating func leaveLeadership(_ effects: inout [RaftEffect]) {
        // Every leader has the first entry of its term. More than that is undecided work.
        if log.lastIndex > max(commit, firstIndexOfTerm) { RareEvent.steppedDownWithPipeline.happened() }
        followers = []
        transfer = nil
        clock = .unknown
        matched = commit
        lastAcknowledged = .zero
        for token in reads.drain() { effects.append(.readFailed(token: token)) }
    }

    mutating func tickLeader(_ effects: inout [RaftEffect]) {
        guard hasQuorumContact else {
            RareEvent.steppedDownWithoutQuorum.happened()
            cause = .noQuorum
            becomeFollower(term: term, leader: nil, &effects)
            return
        }
        tickTransfer(&effects)
        if now >= heartbeatDue {
            scheduleHeartbeat()
            checkClock()
            advanceRecoveries(&effects)
            sendHeartbeats(&effects)
            requestSnapshots(&effects)
        }
        for position in followers.indices.reversed() where followers[position].departing != nil {
            if now >= followers[position].departBy { followers.remove(at: position) }
        }
    }

    /// Heartbeats leave at multiples of the interval, so that the heartbeats of all groups of a node leave together.
    private mutating func scheduleHeartbeat() { heartbeatDue = now.next(multipleOf: Limits.heartbeatInterval) }

    /// CheckQuorum: a leader that does not hear from a quorum may have been replaced long ago. Even a recovering
    /// replica may have helped: it may have forgotten its vote for the new leader. So recovering replicas do not count
    /// here.
    private var hasQuorumContact: Bool { hasContact(withQuorumOf: memberships.current) }

    func hasContact(withQuorumOf members: Membership) -> Bool {
        guard now >= suspectAfter else { return true }
        let heard = Quorum.reached(by: members) { voter in
            if voter == me { return now }
            guard let position = follower(voter), !followers[position].isRecovering else { return MonotonicTime(0) }
            return followers[position].lastHeard + delay(of: voter)
        }
        return heard.map { now - $0 <= Limits.electionTimeoutMaximum } ?? false
    }

    func follower(_ replica: ReplicaID) -> Int? { followers.firstIndex { $0.replica == replica } }

    // MARK: - Proposals

    /// Appends an entry of the shard's ledger to the log, sends it and requests the write.
    package mutating func propose(_ payload: Slab, _ effects: inout [RaftEffect]) -> Proposal {
        precondition(payload.count <= Limits.maximumEntryBytes, "an entry above the limit")
        guard role == .leader, halted == nil else { return .notLeader(leader) }
        if transfer != nil { return .transferring }
        guard case .agreed = clock else { return .clockUnverified }
        if isFull { return .backpressure }
        return .accepted(appendOwn(.data, payload, &effects), term)
    }

    /// Whether the log has as many uncommitted entries as allowed.
    package var isFull: Bool { log.lastIndex - commit >= Limits.maximumUncommittedEntries }

    /// Appends an empty entry to the log. With it the checkpoints of an idle group can move on. Otherwise they would
    /// hold back the start of the log, which all groups of a node share.
    /// - Returns: false if this leader has not committed in its term, transfers leadership, or has too many uncommitted
    ///   entries.
    @discardableResult
    package mutating func proposeEmptyEntry(_ effects: inout [RaftEffect]) -> Bool {
        guard hasCommittedInTerm, halted == nil, transfer == nil, !isFull else { return false }
        appendOwn(.noop, .empty, &effects)
        return true
    }

    @discardableResult
    mutating func appendOwn(_ kind: EntryKind, _ payload: Slab, _ effects: inout [RaftEffect]) -> LogIndex {
        let entry = RaftEntry(index: log.lastIndex.next, term: term, kind: kind, payload: payload)
        guard append([entry], &effects) else { preconditionFailure("this replica cannot read its own entry") }
        for position in followers.indices { sendAppends(position, &effects) }
        return entry.index
    }

    // MARK: - Sending

    /// - Parameter used: the bytes of the follower's room that this call has already used.
    mutating func sendAppends(_ position: Int, used: Int = 0, _ effects: inout [RaftEffect]) {
        var room = followers[position].room - used
        followers[position].isHeldBack = false
        while !followers[position].loading, !followers[position].waitsForReply {
            let next = followers[position].next
            switch followers[position].state {
            case .quarantined, .snapshot: return
            case .probe: break
            case .replicate: if next > log.lastIndex || !followers[position].hasRoom { return }
            }
            guard let previousTerm = log.term(at: next.previous) else {
                followers[position].become(.snapshot, next: next)
                followers[position].snapshotRequestedAt = now
                effects.append(.needsSnapshot(for: followers[position].replica))
                return
            }
            guard room > 0 else { return followers[position].isHeldBack = true }
            if next < log.cacheFirst, next <= log.lastIndex {
                if let failed = followers[position].loadFailedAt, now - failed < Limits.heartbeatInterval { return }
                followers[position].loading = true
                let replica = followers[position].replica
                effects.append(.loadEntries(for: replica, from: next, maxBytes: min(room, Limits.maximumEntryBytes)))
                return
            }
            let entries = oneMessage(of: log.entries(from: next), room: room)
            room -= sendAppend(position, previousTerm, entries, &effects)
        }
    }

    /// The first of these entries: at least one, and as many as fit into one message and into `room` bytes.
    private func oneMessage(of entries: some Sequence<RaftEntry>, room: Int) -> [RaftEntry] {
        var message: [RaftEntry] = []
        var bytes = 0
        for entry in entries.prefix(Limits.maximumAppendEntries) {
            bytes += entry.payload.count
            if !message.isEmpty, bytes > min(room, Limits.maximumEntryBytes) { break }
            message.append(entry)
        }
        return message
    }

    /// Returns the bytes of the entries.
    private mutating func sendAppend(
        _ position: Int, _ previousTerm: Term, _ entries: [RaftEntry], _ effects: inout [RaftEffect]
    ) -> Int {
        sequence += 1
        let bytes = entries.reduce(0) { $0 + $1.payload.count }
        let probe = followers[position].state == .probe
        let append = RaftMessage.Append(
            sequence: sequence, previousIndex: followers[position].next.previous, previousTerm: previousTerm,
            commit: commit, probe: probe, entries: entries)
        followers[position].appendSequence = sequence
        if probe {
            followers[position].waitsForReply = true
        } else if let last = entries.last {
            followers[position].sent(through: last.index, bytes: bytes)
        }
        send(.append(append), to: followers[position].replica, &effects)
        return bytes
    }

    /// The result of `RaftEffect.loadEntries`: consecutive entries from the requested index, or none after an error.
    package mutating func entriesLoaded(
        for replica: ReplicaID, _ entries: [RaftEntry], now: MonotonicTime, _ effects: inout [RaftEffect]
    ) {
        guard halted == nil else { return }
        observe(now, wall)
        guard role == .leader, let position = follower(replica), followers[position].loading else { return }
        followers[position].loading = false
        let state = followers[position].state
        let next = followers[position].next
        let usable = state == .probe || state == .replicate
        var used = 0
        if usable, let first = entries.first, first.index == next,
            let previousTerm = log.term(at: first.index.previous), areOurs(entries)
        {
            followers[position].loadFailedAt = nil
            used = sendLoaded(position, previousTerm, entries, &effects)
        } else if usable, entries.isEmpty || entries[0].index == next {
            followers[position].loadFailedAt = self.now
        }
        sendAppends(position, used: used, &effects)
        finish(&effects)
    }

    /// Sends all entries of a read from disk, even beyond `Limits.maximumInflightAppends`. A light load leaves
    /// hundreds of small entries in one read, and those that are not sent now would have to be read again. A probe is
    /// a single message. If other groups have filled the link during the read, one entry still passes.
    ///
    /// - Returns: the bytes of the entries that were sent.
    private mutating func sendLoaded(
        _ position: Int, _ previousTerm: Term, _ entries: [RaftEntry], _ effects: inout [RaftEffect]
    ) -> Int {
        let room = followers[position].room
        var used = 0
        var rest = entries[...]
        var previousTerm = previousTerm
        repeat {
            let message = oneMessage(of: rest, room: room - used)
            used += sendAppend(position, previousTerm, message, &effects)
            previousTerm = message[message.count - 1].term
            rest.removeFirst(message.count)
        } while !rest.isEmpty && followers[position].state == .replicate && used < room
        return used
    }

    /// Whether entries from disk belong to this log: they must be consecutive and have the terms that the log has.
    private func areOurs(_ entries: [RaftEntry]) -> Bool {
        var index = entries[0].index
        for entry in entries {
            guard entry.index == index, log.term(at: index) == entry.term else { return false }
            index = index.next
        }
        return true
    }

    /// Sends the commit index to the followers, if no later entry will carry it. Without this they, and their
    /// subscribers, would have to wait for the next heartbeat. Call this after `tick`.
    package mutating func broadcastCommit(_ effects: inout [RaftEffect]) {
        if role == .leader, commit > broadcastCommitIndex, commit == log.lastIndex { sendHeartbeats(&effects) }
    }

    mutating func sendHeartbeats(_ effects: inout [RaftEffect]) {
        broadcastCommitIndex = commit
        sequence += 1
        for position in followers.indices {
            let follower = followers[position]
            followers[position].noteClockProbe(sequence, at: now, roundTrip: pace(of: follower.replica).roundTrip)
            if let departing = follower.departing, follower.departSequence == nil,
                min(commit, follower.match) >= departing
            {
                followers[position].departSequence = sequence
            }
            let heartbeat = RaftMessage.Heartbeat(
                sequence: sequence, commit: commit, match: follower.match, quarantined: follower.state == .quarantined,
                grant: grant(for: follower))
            send(.heartbeat(heartbeat), to: follower.replica, &effects)
        }
    }
}
