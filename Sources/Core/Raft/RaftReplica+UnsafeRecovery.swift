import ClearingModel

// Unsafe recovery lets a group continue when its quorum is lost for ever. This breaks a guarantee of Raft: entries that
// only the lost replicas had are gone, although they may have been acknowledged. Only an operator can decide that.
extension RaftReplica {
    package enum RecoveryRefusal: String, Error, Sendable {
        case hasLeader = "the shard has a leader"
        case halted = "this replica is halted: its log contradicts what was committed"
        case damaged = "this replica's log or state is damaged"
        case empty = "this replica has no entries"
        case notMember = "this replica does not belong to the shard"
    }

    /// Makes this replica the only voter and the leader, without any other vote. `learners` are the new replicas of the
    /// lost nodes: each node has to come back with exactly this incarnation. Older ones are ignored for ever.
    ///
    /// The new membership is an ordinary log entry in a new term, so it is still in force after a restart.
    package mutating func recoverUnsafely(learners: [ReplicaID], _ effects: inout [RaftEffect]) -> RecoveryRefusal? {
        if halted != nil { return .halted }
        if leaderIsLive { return .hasLeader }
        // `.noVote` protects only promises to replicas that are lost now.
        if !fence.subtracting(.noVote).isEmpty { return .damaged }
        // An empty log is complete if the group never decided anything. With `.noVote`, the disk may replace a lost
        // one.
        if log.lastIndex == .zero, fence.contains(.noVote) { return .empty }
        // A learner is enough: it may be the only replica left, and may have the whole log.
        guard memberships.current.contains(me) else { return .notMember }
        fence.remove(.noVote)
        becomeCandidate(transfer: false, &effects)
        appendOwn(.configuration, Membership(voters: [me], learners: learners).encoded(), &effects)
        finish(&effects)
        return nil
    }
}
