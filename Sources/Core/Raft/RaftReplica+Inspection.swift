import SuanpanClearingModel

/// The values that an outside check compares after every step of a replica. They are copied without an allocation.
package struct RaftInspection: Equatable, Sendable {
    package var role: RaftRole
    package var fence: Fence
    package var isHalted: Bool
    package var term: Term
    /// The candidate that the replica voted for in `term`, durable or not.
    package var vote: ReplicaID?
    package var leader: ReplicaID?
    package var commit: LogIndex
    package var applied: LogIndex
    /// The last entry before the log's start. A snapshot covers it.
    package var start: LogIndex
    package var lastIndex: LogIndex
    package var lastTerm: Term
    package var durableIndex: LogIndex
    package var hole: LogIndex?
    package var membershipIndex: LogIndex
}

extension RaftReplica {
    /// The current values of this replica, for checks from outside. O(1).
    ///
    /// It is `mutating` only to avoid a copy, like `termInPlace(at:)`.
    package mutating func inspect() -> RaftInspection {
        RaftInspection(
            role: role, fence: fence, isHalted: halted != nil, term: term, vote: vote, leader: leader, commit: commit,
            applied: applied, start: log.startIndex, lastIndex: log.lastIndex, lastTerm: log.lastTerm,
            durableIndex: durability.index, hole: holeIndex, membershipIndex: memberships.currentIndex)
    }

    /// Combines everything that `inspect` shows into 64 bits. They change whenever the inspection changes.
    package mutating func inspectStamp() -> UInt64 {
        var stamp = term.rawValue
        var factor = UInt64(1)
        // A polynomial of the values that may change. It is cheap, and changes of two values do not cancel out in
        // practice. The powers are constants, so the products do not wait for each other.
        func mix(_ word: UInt64) {
            factor = factor &* 0x9E37_79B9_7F4A_7C15
            stamp = stamp &+ word &* factor
        }
        func mix(_ replica: ReplicaID?) {
            mix(replica.map { UInt64($0.node.rawValue) | UInt64($0.incarnation.rawValue) << 32 } ?? 0)
        }
        let role: UInt64 = self.role == .leader ? 1 : self.role == .follower ? 0 : self.role == .candidate ? 2 : 3
        mix(role | UInt64(fence.rawValue) << 8 | (halted == nil ? 0 : 1 << 16))
        mix(commit.rawValue)
        mix(applied.rawValue)
        mix(log.lastIndex.rawValue)
        mix(log.lastTerm.rawValue)
        mix(log.startIndex.rawValue)
        mix(durability.index.rawValue)
        mix(memberships.currentIndex.rawValue)
        mix(holeIndex?.rawValue ?? 0)
        mix(vote)
        mix(leader)
        return stamp
    }

    /// The same as `membership`, without a copy.
    package mutating func inspectMembership() -> Membership { memberships.current }

    /// Number of entries that this leader proposed in its term and that are not committed yet; 0 on other replicas.
    /// Uncommitted entries of earlier leaders are not counted, because no limit applies to them.
    package mutating func inspectProposals() -> Int {
        role == .leader ? log.lastIndex - min(log.lastIndex, max(commit, firstIndexOfTerm.previous)) : 0
    }
}
