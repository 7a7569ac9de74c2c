import SuanpanClearingModel

// Linearizable reads without a write to the log, by ReadIndex (Raft thesis §6.4). One round of heartbeats confirms the
// leadership for all reads that arrived before the round. Later reads wait for the next one. No clock is needed.

/// Reads that wait until the leadership is confirmed.
struct ReadRounds: Sendable {
    var waiting: [UInt64] = []
    var running: [UInt64] = []
    /// The commit index at the start of the round, and the sequence of the round's heartbeats.
    var index = LogIndex.zero
    var sequence: UInt64 = 0

    /// Removes and returns all tokens, oldest first.
    mutating func drain() -> [UInt64] {
        defer { self = ReadRounds() }
        return running + waiting
    }
}

extension RaftReplica {
    /// Requests the read index: how far a replica must apply, so that a read shows everything that was acknowledged
    /// before.
    ///
    /// The result is `readReady` or, if this replica does not lead, `readFailed`. It has the same token.
    package mutating func read(token: UInt64, now: MonotonicTime, _ effects: inout [RaftEffect]) {
        guard role == .leader, halted == nil else {
            effects.append(.readFailed(token: token))
            return
        }
        observe(now, wall)
        reads.waiting.append(token)
        startReadRound(&effects)
        finish(&effects)
    }

    /// Starts the next round if reads wait and no round is running.
    ///
    /// A new leader first has to commit an entry of its term. Before that it does not know which entries are committed.
    mutating func startReadRound(_ effects: inout [RaftEffect]) {
        guard hasCommittedInTerm, reads.running.isEmpty, !reads.waiting.isEmpty else { return }
        swap(&reads.running, &reads.waiting)
        reads.index = commit
        sendHeartbeats(&effects)
        reads.sequence = sequence
        confirmReads(&effects)
    }

    /// Ends the round when a quorum has replied to one of its heartbeats or a later message.
    mutating func confirmReads(_ effects: inout [RaftEffect]) {
        guard role == .leader, !reads.running.isEmpty else { return }
        let repliedSequence = Quorum.reached(by: memberships.current) { voter in
            voter == me ? UInt64.max : follower(voter).map { followers[$0].repliedSequence } ?? 0
        }
        guard let repliedSequence, repliedSequence >= reads.sequence else { return }
        for token in reads.running { effects.append(.readReady(token: token, index: reads.index)) }
        reads.running.removeAll(keepingCapacity: true)
        startReadRound(&effects)
    }
}
